#include "gateway/protocol/relay.h"

#include <gtest/gtest.h>

namespace pgherd::gateway {
namespace {

using Cause = Relay::Ending::Cause;

// One message for each letter. In a response, "T" after "Z" is the status of an open transaction.
std::string requests(std::string_view types) {
    std::string bytes;
    for (const char type : types) bytes += Body().text("name").text("").message(type);
    return bytes;
}

std::string responses(std::string_view types, char status = 'I') {
    std::string bytes;
    for (const char type : types) bytes += Body().byte(type == 'Z' ? status : '\0').message(type);
    return bytes;
}

std::string notice(char type, std::string_view sqlstate, std::string_view routine = "") {
    return Body().byte('V').text("ERROR").byte('C').text(sqlstate).byte('R').text(routine).byte(0).message(
        type);
}

std::string unnamed_parse(std::string_view sql) {
    return Body().text("").text(sql).int16(0).message('P');
}

struct RelayTest : ::testing::Test {
    RelayTest() { relay.attach(1); }

    // Gives what was held back.
    std::string client(std::string_view bytes) {
        relay.from_client(bytes, to_server);
        return std::string(bytes);
    }
    void server(std::string_view bytes) { relay.from_server(bytes, to_client); }

    Relay relay;
    std::string to_server, to_client;
};

TEST_F(RelayTest, CopiesBothStreamsHoweverTheyAreCut) {
    const std::string sent = requests("PBDES") + Body().text(std::string(100'000, 'x')).message('Q');
    const std::string answered =
        responses("12TDCZ") + Body().text(std::string(100'000, 'y')).message('N') + responses("CZ");
    for (const char byte : sent) client({&byte, 1});
    for (const char byte : answered) {
        EXPECT_FALSE(relay.idle());
        server({&byte, 1});
    }
    EXPECT_EQ(to_server, sent);
    EXPECT_EQ(to_client, answered);
    EXPECT_TRUE(relay.idle());
}

TEST_F(RelayTest, HoldsAPipelineAtItsNextSyncAndLetsAnOpenTransactionFinish) {
    client(requests("BE"));
    relay.hold(true);
    std::string held = client(requests("SQQ"));
    EXPECT_EQ(held, requests("QQ"));
    server(responses("2CZ", 'T'));
    held = client(held);
    EXPECT_EQ(held, requests("Q"));
    server(responses("CZ"));
    EXPECT_TRUE(relay.idle());
    EXPECT_EQ(client(held), held);
    relay.let_pass();
    EXPECT_EQ(client(held + held), held);
}

TEST_F(RelayTest, IsNotIdleBeforeASyncEvenIfAllIsAnswered) {
    client(requests("PBEH"));
    server(responses("12C"));
    EXPECT_FALSE(relay.idle());
}

TEST_F(RelayTest, KnowsThatAnErrorSkipsEvenAQuery) {
    client(requests("PBEQ"));
    server(notice('E', "42601"));
    client(requests("Q"));
    EXPECT_FALSE(relay.idle());
    client(requests("S"));
    server(responses("Z"));
    EXPECT_TRUE(relay.idle());
}

TEST_F(RelayTest, KnowsThatCopyIgnoresASync) {
    client(requests("PBES"));
    relay.hold(true);
    server(responses("12G"));
    EXPECT_EQ(client(requests("ddcSQ")), requests("Q"));
    server(responses("CZ"));
    EXPECT_TRUE(relay.idle());
}

TEST_F(RelayTest, FollowsCopyDataThatCameBeforeTheServerAsked) {
    client(requests("QdcQ"));
    server(responses("GCZ"));
    EXPECT_FALSE(relay.idle());
    server(responses("CZ"));
    EXPECT_TRUE(relay.idle());
}

TEST_F(RelayTest, GivesUpWhenACopyFailsThatMayHaveSwallowedASync) {
    client(requests("PBESdcS"));
    server(responses("12G") + notice('E', "22P02") + responses("Z"));
    relay.hold(true);
    EXPECT_TRUE(relay.lost_track());
    EXPECT_FALSE(relay.idle());
    EXPECT_EQ(client(requests("Q")), "");
}

TEST_F(RelayTest, RemembersTheUnnamedStatementAsTheServerHasIt) {
    using State = UnnamedStatement::State;
    client(unnamed_parse("first") + requests("S") + requests("B") + unnamed_parse("skipped") + requests("S"));
    server(responses("1Z"));
    server(notice('E', "26000") + responses("Z"));
    EXPECT_EQ(relay.unnamed().text, "first");
    client(unnamed_parse("second") + requests("S"));
    server(responses("1Z"));
    EXPECT_EQ(relay.unnamed().text, "second");
    client(requests("Q"));
    server(responses("CZ"));
    EXPECT_EQ(relay.unnamed().state, State::absent);
}

TEST_F(RelayTest, LearnsANameFromTheValueOfAParameter) {
    const auto bind = [](std::string_view statement, std::string_view value) {
        return Body()
            .text("")
            .text(statement)
            .int16(0)
            .int16(1)
            .int32(value.size())
            .bytes(value)
            .message('B');
    };
    client(Body().text("s").text("select set_config($1, '1', false)").int16(0).message('P'));
    client(bind("s", "App.Tenant") + bind("other", "john.doe"));
    EXPECT_EQ(relay.clues().names, std::set<std::string>{"app.tenant"});
    EXPECT_FALSE(relay.clues().computed_name);
}

TEST_F(RelayTest, EndsAtTheWarningOfACanceledWaitForTheStandbys) {
    client(requests("Q"));
    server(notice('N', "01000", "SyncRepWaitForLSN") + responses("CZ"));
    EXPECT_EQ(relay.ending().value().cause, Cause::canceled_commit);
    EXPECT_EQ(to_client, "");
}

TEST_F(RelayTest, DistrustsASuccessAfterACancelOnlyIfWarningsAreHidden) {
    for (const bool hidden : {false, true}) {
        relay.clues().hides_warnings = hidden;
        client(requests("Q"));
        relay.note_cancel();
        server(Body().text("COMMIT").message('C') + responses("Z"));
        EXPECT_EQ(relay.ending().has_value(), hidden);
    }
}

TEST_F(RelayTest, EndsWhenTheClientMissesWhatAMoveHasLost) {
    const std::string error = notice('E', "55000", "lastval") + responses("Z");
    client(requests("QQ"));
    server(error);
    EXPECT_FALSE(relay.ending());
    relay.attach(2);
    server(error);
    EXPECT_EQ(relay.ending().value().cause, Cause::missing_state);
}

TEST_F(RelayTest, ForgetsAnInsertWhoseSequenceValueAMoveHasLost) {
    client(requests("Q"));
    server(Body().text("INSERT 0 1").message('C') + responses("Z"));
    EXPECT_TRUE(relay.has_inserted());
    relay.attach(2);
    EXPECT_FALSE(relay.has_inserted());
}

TEST(MissingStatement, EndsTheSessionBeforeARequestWhoseAnswerWouldDiffer) {
    const auto passes = [](const std::string& sent) {
        Relay relay;
        relay.note_missing_statement("name");
        std::string_view input = sent;
        std::string to_server;
        relay.from_client(input, to_server);
        EXPECT_EQ(to_server == sent, !relay.ending());
        return !relay.ending();
    };
    const auto query = [](std::string_view sql) { return Body().text(sql).message('Q'); };
    EXPECT_FALSE(passes(requests("P")));
    EXPECT_FALSE(passes(query("PREPARE name AS SELECT")));
    EXPECT_FALSE(passes(query("table pg_prepared_statements")));
    EXPECT_TRUE(passes(unnamed_parse("select 1")));
    EXPECT_TRUE(passes(Body().byte('S').text("name").message('C') + requests("P")));
}

TEST_F(RelayTest, ShowsTheFirstProcessAsTheSenderOfOwnNotifications) {
    const auto from = [](std::uint32_t process) {
        return Body().int32(process).text("c").text("").message('A');
    };
    relay.attach(2);
    server(from(2) + from(3));
    EXPECT_EQ(to_client, from(1) + from(3));
}

TEST_F(RelayTest, EndsAtAnImpossibleLength) {
    client(std::string("Q\0\0\0\3", 5));
    EXPECT_EQ(relay.ending().value().cause, Cause::violation);
    EXPECT_EQ(to_server, "");
}

}  // namespace
}  // namespace pgherd::gateway
