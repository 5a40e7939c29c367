// From the notes of several members to who took over from whom, and why. The true causes of real faults are
// in tests/real/test_why.py.
#include <gtest/gtest.h>

#include "cluster/history/change.h"
#include "cluster/history/sessions.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::story {
namespace {

// "3.5 a decision leading", one note a line: the second of a minute, the member, the kind, and its value.
std::vector<Note> notes(std::string_view text) {
    std::string lines;
    for (const std::string& line : split(text, '\n')) {
        const auto words = split(trim(line), ' ');
        if (words.size() < 3) continue;
        const std::string value = words.size() > 3 ? words[3] : "";
        JsonObject note{{"time", fmt::format("2026-01-01T00:00:{:0>4}Z", words[0])},
                        {"member", words[1]},
                        {"what", words[2]}};
        const std::string& what = words[2];
        if (what == kDecision) note["rule"] = value;
        if (what == kLeader) {
            note["leader"] = value == "-" ? Json(nullptr) : Json(value);
            note["revision"] = value == "-" ? "0" : words.at(4);
            if (words.size() > 5) note["last_sign"] = "2026-01-01T00:00:" + words[5] + "Z";
        }
        if (what == kServes) {
            note["serves"] = value != "-";
            note["postmaster"] = value;
            const std::string more = words.size() > 4 ? words[4] : "";
            if (more == "restored") note["restored"] = true;
            if (!more.empty() && more != "restored") {
                note["after_crash"] = true;
                note["sessions"] = "2026-01-01T00:00:" + more + "Z";
            }
        }
        if (what == kStreams) note["from"] = value == "-" ? Json(nullptr) : Json(value);
        if (what == kPostgres) note["crashed"] = value == "crashed";
        if (what == kStore) note["answers"] = value != "-";
        if (what == kPlanned) {
            note["leader"] = value;
            note["why"] = words.at(4);
        }
        if (what == kAwoke) note["seconds"] = value;
        if (what == kStarted) note["first"] = value == "first";
        lines += to_text(note) + "\n";
    }
    return read_notes(lines);
}

constexpr std::string_view kBegin = R"(
    01.0 a leader a 5
    01.0 b leader a 5
    01.1 a serves p1
    01.1 a decision leading
    02.0 b streams a
)";
constexpr std::string_view kTakeover = R"(
    10.0 b leader -
    10.1 b decision take-the-lock
    10.2 b leader b 9
    10.3 b decision promote
    10.5 b serves p2
    10.6 b known
    10.5 b decision leading
)";

std::vector<std::string> told(std::string_view more, std::string_view begin = kBegin,
                              std::string_view end = kTakeover) {
    std::vector<std::string> all;
    for (const Change& change : tell(notes(fmt::format("{}\n{}\n{}", begin, more, end))))
        all.push_back(fmt::format("{}->{} {}", change.from, change.to, change.cause));
    return all;
}
using Told = std::vector<std::string>;

std::string phases(const Change& change) {
    std::string all;
    for (const Phase& phase : change.phases)
        all += fmt::format("{} {} ", phase.name, phase.took / std::chrono::milliseconds(1));
    return all;
}

TEST(Story, BeginsWithWhoMadeTheCluster) {
    EXPECT_EQ(told("", "00.5 a decision new-cluster-takes-the-lock\n01.0 a leader a 5\n01.1 a serves p1", ""),
              Told{"->a new-cluster"});
    EXPECT_EQ(told("", kBegin, ""), Told{}) << "the notes begin in the middle of its life";
}

TEST(Story, NamesWhatTheFormerPrimaryDecided) {
    EXPECT_EQ(told("05.0 a decision switchover\n05.1 a serves -"), Told{"a->b switchover"});
    EXPECT_EQ(told("05.0 a decision full-disk-hands-over"), Told{"a->b disk-full"});
    EXPECT_EQ(told("05.0 a store -\n08.0 a decision demote-before-the-lease-ends"), Told{"a->b cut-off"});
    EXPECT_EQ(told("05.0 a store -\n05.0 b store -\n08.0 a decision demote-before-the-lease-ends"),
              Told{"a->b store-away"});
    EXPECT_EQ(told("05.0 a postgres crashed\n05.1 a decision failover-after-a-crash"),
              Told{"a->b postgres-crashed"});
}

TEST(Story, LearnsTheRestWhenTheFormerPrimaryIsBack) {
    EXPECT_EQ(told(""), Told{"a->b gone"});
    EXPECT_EQ(told("20.0 a started"), Told{"a->b killed"});
    EXPECT_EQ(told("20.0 a started\n20.0 a postgres crashed\n25.0 a decision restart-requested"),
              Told{"a->b killed"})
        << "what happens there later has nothing to do with it";
    EXPECT_EQ(told("20.0 a awoke 12"), Told{"a->b agent-hung"});
}

TEST(Story, TellsASlowStoreFromOneThatIsAway) {
    constexpr std::string_view back = "05.5 a serves -\n06.0 a serves p2";
    constexpr std::string_view late = "05.0 a decision demote-before-the-lease-ends\n";
    EXPECT_EQ(told(fmt::format("{}{}", late, back), kBegin, ""), Told{"a->a store-slow"});
    EXPECT_EQ(told(fmt::format("04.0 a store -\n04.0 b store -\n{}{}", late, back), kBegin, ""),
              Told{"a->a store-away"});
}

TEST(Story, DoesNotTakeANewDiskForARestart) {
    constexpr std::string_view others = "01.0 b leader a 5\n02.0 b streams a";
    EXPECT_EQ(told("20.0 a started first", others), Told{"a->b gone"});
    EXPECT_EQ(told("05.0 b planned a request\n20.0 a started first", others), Told{"a->b switchover"});
}

TEST(Story, DoesNotBlameWhatWasOverLongBefore) {
    EXPECT_EQ(told("03.0 a store -\n03.1 a decision demote-before-the-lease-ends\n04.0 a store ok\n"
                   "04.1 a decision leading\n20.0 a started"),
              Told{"a->b killed"});
}

TEST(Story, KnowsAHandoverAlsoWithoutTheNotesOfWhoHandedOver) {
    constexpr std::string_view others = "01.0 b leader a 5\n02.0 b streams a";
    EXPECT_EQ(told("", others), Told{"a->b gone"});
    EXPECT_EQ(told("05.0 b planned a request", others), Told{"a->b switchover"});
    EXPECT_EQ(told("05.0 b planned a itself", others), Told{"a->b stopped-in-order"});
}

TEST(Story, TellsThatAPrimaryCameBackButNotThatItsAgentDid) {
    EXPECT_EQ(
        told("05.0 a postgres crashed\n05.0 a serves -\n05.1 a decision start-in-place\n06.0 a serves p2",
             kBegin, ""),
        Told{"a->a postgres-crashed"});
    EXPECT_EQ(told("05.0 a started\n05.0 a serves p1", kBegin, ""), Told{});
}

TEST(Story, MeasuresFromTheLastWalToTheNewPrimary) {
    const auto changes = tell(notes(fmt::format("{}\n05.5 b streams -\n{}", kBegin, kTakeover)));
    ASSERT_EQ(changes.size(), 1u);
    EXPECT_EQ(changes[0].without_primary, std::chrono::seconds(5));
    EXPECT_EQ(phases(changes[0]), "notice 4500 choose 200 fence 100 promote 200 route 100 ");
}

TEST(Story, DoesNotCountWhatOneStandbyHasMissedAsAnOutage) {
    const auto outage = [](std::string_view more) {
        return tell(notes(fmt::format("{}\n{}\n{}", kBegin, more, kTakeover))).at(0).without_primary;
    };
    constexpr std::chrono::seconds kSecond(1);
    EXPECT_EQ(outage("02.0 c streams a\n03.0 c streams -\n09.5 b streams -"), kSecond);
    EXPECT_EQ(outage("03.0 b streams -\n09.4 a decision switchover\n09.5 a serves -"), kSecond);
    EXPECT_EQ(outage("09.9 b leader - 0 08.5"), 2 * kSecond) << "the leader's last sign of life counts";
}

TEST(Story, DoesNotMeasureFromTheChangeBeforeWhenTheFormerPrimaryIsUnreachable) {
    const auto changes = tell(notes(fmt::format("{}\n{}", R"(
        01.0 b leader b 3
        01.1 b serves p1
        01.1 b decision leading
        02.0 b serves -
        02.1 b leader -
        02.2 b leader a 5 02.0
        03.0 b streams a
        09.5 b streams -)",
                                                kTakeover)));
    EXPECT_EQ(changes.back().from, "a");
    EXPECT_EQ(changes.back().without_primary, std::chrono::seconds(1));
}

TEST(Story, KnowsThePhasesAlsoWhenTheLockWasNeverFree) {
    const auto changes = tell(notes(fmt::format("{}\n{}", kBegin, R"(
        05.0 b streams -
        05.7 b decision take-over-from-a-silent-leader
        05.8 b leader b 9
        05.9 b decision recruit-before-promotion
        06.0 b decision promote
        06.2 b serves p2)")));
    ASSERT_EQ(changes.size(), 1u);
    EXPECT_EQ(phases(changes[0]), "notice 700 choose 100 fence 200 promote 200 ");
}

TEST(Story, TellsThatASingleSessionHasCrashed) {
    EXPECT_EQ(told("05.0 a serves p1 04.7", kBegin, ""), Told{"a->a session-crashed"});
    const auto changes = tell(notes(fmt::format("{}\n05.0 a serves p1 04.7", kBegin)));
    EXPECT_TRUE(changes.at(0).text.contains("at 00:00:04")) << changes[0].text;
    EXPECT_EQ(changes[0].without_primary, std::chrono::milliseconds(300));
}

TEST(Story, TellsARestoreFromARestart) {
    constexpr std::string_view stop = "05.0 a decision restart-requested\n05.0 a serves -\n06.0 a serves p2";
    EXPECT_EQ(told(stop, kBegin, ""), Told{"a->a restart"});
    EXPECT_EQ(told(std::string(stop) + " restored", kBegin, ""), Told{"a->a restore"});
}

TEST(Story, TellsAMajorUpgrade) {
    EXPECT_EQ(
        told("05.0 a decision upgrade-stops-the-primary\n05.0 a serves -\n06.0 a serves p2", kBegin, ""),
        Told{"a->a upgrade"});
}

TEST(Story, LeavesOutLinesThatWereCutOff) {
    EXPECT_EQ(read_notes("{\"time\":\"2026-01-01T00:00:01Z\",\"mem\n{}\n\nx").size(), 0u);
}

TEST(Story, SaysWhatAnAsynchronousFailoverHasLost) {
    std::vector<Note> all = notes(fmt::format("{}\n{}", kBegin, kTakeover));
    EXPECT_FALSE(tell(all).back().text.contains("asynchronous"));
    for (Note& note : all)
        if (text_in(note.fields, "rule") == "take-the-lock") note.fields["asynchronous_lag"] = 800;
    EXPECT_TRUE(tell(all).back().text.ends_with("b had not received are lost (at least 800 bytes of WAL)."));
}

Note move_note(const std::string& gateway, const std::string& second, const std::string& to,
               api::SessionCounts sessions) {
    JsonObject fields =
        to_object(api::GatewayMove{"2026-01-01T00:00:" + second + "Z", "a", to, std::move(sessions)});
    fields["gateway"] = gateway;
    return {*parse_iso("2026-01-01T00:00:59Z"), to, std::string(kSessions), std::move(fields)};
}

TEST(Story, SumsTheSessionsOfEachChangeOverTheGateways) {
    std::vector<Note> all = notes(std::string(kBegin) + std::string(kTakeover) +
                                  "20.0 b serves -\n21.0 b serves p3\n"
                                  "40.0 b serves -\n41.0 b serves p4");
    all.push_back(move_note("g1", "10.7", "b", {40, {{"advisory_lock", 1}}}));
    all.push_back(
        move_note("g1", "10.7", "b", {40, {{"advisory_lock", 1}}}));  // after a restart of the agent
    all.push_back(move_note("g2", "09.9", "b", {8, {{"temporary_object", 1}}}));  // its clock is slow
    all.push_back(move_note("g1", "21.1", "b", {1, {}}));
    all.push_back(move_note("g1", "41.1", "c", {5, {}}));  // that change is not in the notes
    const std::vector<Change> changes = tell(std::move(all));
    ASSERT_EQ(changes.size(), 3U);
    EXPECT_EQ(to_text(to_json(changes[0]).at("sessions")),
              R"({"moved":48,"ended":{"advisory_lock":1,"temporary_object":1},"text":"48 sessions moved; )"
              R"(2 were ended: 1 held an advisory lock, 1 had a temporary object"})");
    EXPECT_EQ(to_json(changes[1]).at("sessions").at("text"), "1 session moved");
    EXPECT_TRUE(to_json(changes[2]).at("sessions").is_null());
}

TEST(Story, ShowsWhyASessionEndedAlsoForAReasonOfALaterRelease) {
    EXPECT_EQ(describe(api::SessionCounts{0, {{"large_object", 1}}}),
              "0 sessions moved; 1 was ended: 1 for the reason \"large_object\"");
}

}  // namespace
}  // namespace pgherd::story
