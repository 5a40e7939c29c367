// What people see: golden files, and the texts between them.
#include "platform/local/view.h"

#include <cstdlib>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>

#include "cluster/patroni/records.h"

namespace pgherd::local {
namespace {

// Compares with testdata/<name>.txt; REWRITE=1 writes the file instead.
void expect_golden(const std::string& name, const std::string& text) {
    std::string path = std::string(PGHERD_TESTDATA) + "/" + name + ".txt";
    if (std::getenv("REWRITE")) {
        std::ofstream(path) << text;
        return;
    }
    std::ostringstream expected;
    expected << std::ifstream(path).rdbuf();
    EXPECT_EQ(text, expected.str()) << "REWRITE=1 accepts the new text into " << path;
}

Description three() {
    return {
        "local", "service", {{"member-1", 5432, 8008}, {"member-2", 5433, 8009}, {"member-3", 5434, 8010}}};
}

ClusterView cluster(std::map<std::string, std::string> records) {
    std::map<std::string, StoredRecord> stored;
    for (auto& [key, value] : records) stored[key] = {std::move(value), Revision(1), {}};
    return parse_cluster(Revision(1), stored);
}

ClusterView healthy_cluster() {
    return cluster({
        {"leader", "member-1"},
        {"status", R"({"optime":50332000})"},
        {"members/member-1",
         R"({"conn_url":"postgres://127.0.0.1:5432/postgres","state":"running","role":"primary","timeline":1,"xlog_location":50332000})"},
        {"members/member-2",
         R"({"conn_url":"postgres://127.0.0.1:5433/postgres","state":"running","role":"replica","timeline":1,"replication_state":"streaming","xlog_location":50332000,"receive_lsn":50332000,"replay_lsn":50332000})"},
        {"members/member-3",
         R"({"conn_url":"postgres://127.0.0.1:5434/postgres","state":"running","role":"replica","timeline":1,"replication_state":"streaming","xlog_location":50331904,"receive_lsn":50331904,"replay_lsn":50330000})"},
    });
}

View view(std::vector<MemberView> members, std::string status) {
    View view{"pgherd: cluster \"local\" in /srv/herd", std::move(status), std::move(members), {}, {}};
    view.events = {"12:00:01 starting 3 members in /srv/herd", "12:00:03 healthy after 2.4 s"};
    view.hints = {{"connect:  " + psql_line(Directory("/srv/herd"), three()), "connect:  pgherd ctl psql"},
                  {"stop:     Ctrl-C"}};
    return view;
}

TEST(LocalView, TheLoginToTryIsAUserOfTheDocumentWithAPassword) {
    Care care;
    const Passwords passwords{{"shop", "x"}, {"report", "y"}, {"gone", "z"}};
    EXPECT_EQ(usual_login(care, passwords), Login{});
    care.users = {
        {"report", {.reads = {"shop"}}}, {"secret", {.writes = {"shop"}}}, {"gone", {.absent = true}}};
    EXPECT_EQ(usual_login(care, passwords), (Login{"report", "shop"}));
    care.users["shop"].writes = {"orders", "shop"};
    EXPECT_EQ(usual_login(care, passwords), (Login{"shop", "orders"}));
    care.databases = {{"a", {.owner = "gone"}}, {"shop", {.owner = "shop"}}};
    EXPECT_EQ(usual_login(care, passwords), (Login{"shop", "shop"}));
}

TEST(LocalView, AHealthyClusterLooksLikeThis) {
    auto members = describe_members(three(), healthy_cluster(), {});
    EXPECT_TRUE(is_healthy(members));
    expect_golden("healthy", render(view(members, "healthy"), {100, 50}));
}

TEST(LocalView, AClusterThatStartsLooksLikeThis) {
    auto members = describe_members(
        three(),
        cluster({{"members/member-1", R"({"state":"initializing new cluster","role":"replica"})"},
                 {"members/member-2", R"({"state":"stopped","role":"uninitialized"})"}}),
        {{"member-3", "its agent ended with exit code 1"}});
    EXPECT_EQ(what_is_missing(members), "there is no leader");
    expect_golden("starting", render(view(members, "starting: there is no leader"), {100, 50}));
}

TEST(LocalView, AReplicaSiteIsHealthyWithAStandbyLeader) {
    std::vector<MemberView> members{{"member-1", 5432, "standby leader", "streaming"},
                                    {"member-2", 5433, "replica", "streaming"}};
    EXPECT_EQ(what_is_missing(members), "");
    members[0].state = "starting";
    EXPECT_EQ(what_is_missing(members), "member-1, the leader, is starting");
}

TEST(LocalView, LinesAreCutToTheTerminalButWhatIsCopiedIsNot) {
    expect_golden("narrow",
                  render(view(describe_members(three(), healthy_cluster(), {}), "healthy"), {40, 50}));
}

TEST(LocalView, ThePictureFitsTheScreenAndKeepsTheStatusAndTheLatestEvent) {
    View crowded = view(std::vector<MemberView>(9, {"member-1", 5432, "leader", "running"}), "healthy");
    crowded.title += std::string(100, 'x');
    crowded.events.insert(crowded.events.begin(), 6, "12:00:00 long ago");
    crowded.hints.insert(crowded.hints.end(), 3, {"inspect:  pgherd ctl list"});
    for (std::size_t height = 4; height < 40; ++height)
        EXPECT_LT(rows_of(render(crowded, {80, height}), 80), height);
    const std::string picture = render(crowded, {80, 24});
    for (const char* part : {"… — healthy\n", "healthy after", "connect:  pgherd ctl psql\n", "stop:"})
        EXPECT_TRUE(picture.contains(part)) << part << " in\n" << picture;
    EXPECT_TRUE(render(crowded, {80, 40}).contains("psql \"host="));
}

TEST(LocalView, WaitsForASynchronousStandbyOnlyIfOneCanBeChosen) {
    ClusterView cluster = healthy_cluster();
    DynamicConfig& config = cluster.config.emplace();
    config.synchronous_mode = SynchronousMode::quorum;
    cluster.sync = {};
    EXPECT_TRUE(awaits_synchronous_standby(cluster));
    config.pause = true;
    EXPECT_FALSE(awaits_synchronous_standby(cluster));
    config.pause = false;
    for (auto& [name, member] : cluster.members) member.tags.nosync = !cluster.led_by(name);
    EXPECT_FALSE(awaits_synchronous_standby(cluster));
}

TEST(LocalView, TellsWhatIsMissing) {
    auto members = describe_members(three(), healthy_cluster(), {});
    members[2].state = "creating replica";
    EXPECT_EQ(what_is_missing(members), "member-3 is creating replica");
    members[2] = members[1];
    members[2].timeline = "2";
    EXPECT_EQ(what_is_missing(members), "member-2 is on timeline 2");
    members[0].state = "being promoted";
    EXPECT_EQ(what_is_missing(members), "member-1, the leader, is being promoted");
}

TEST(LocalView, ALeaderThatIsNotYetAPrimaryIsBeingPromoted) {
    auto members = describe_members(
        three(),
        cluster({{"leader", "member-2"},
                 {"members/member-2",
                  R"({"state":"running","role":"replica","replication_state":"streaming"})"}}),
        {});
    EXPECT_EQ(members[1].state, "being promoted");
    members = describe_members(
        three(),
        cluster({{"leader", "member-2"},
                 {"members/member-2", R"({"state":"running","role":"primary","replay_lsn":50332000})"}}),
        {});
    EXPECT_EQ(members[1].state, "being promoted");
}

TEST(LocalView, EveryChangeButTheLagIsALine) {
    auto before = describe_members(three(), healthy_cluster(), {});
    auto after = before;
    after[1].lag = "1.0 MB";
    EXPECT_TRUE(changes(before, after).empty());
    after[0].role = "replica";
    after[0].state = "starting";
    after[1].timeline = "2";
    EXPECT_EQ(changes(before, after), (std::vector<std::string>{"member-1: replica, starting, timeline 1",
                                                                "member-2: replica, streaming, timeline 2"}));
}

TEST(LocalView, BytesAreForPeople) {
    EXPECT_EQ(human_bytes(0), "0");
    EXPECT_EQ(human_bytes(1000), "1000 B");
    EXPECT_EQ(human_bytes(1536), "1.5 kB");
    EXPECT_EQ(human_bytes(std::uint64_t(5) << 30), "5.0 GB");
}

TEST(LocalView, ThePasteableLineQuotesWhatNeedsIt) {
    EXPECT_EQ(psql_line(Directory("/srv/my herd"), {"local", "service", {{"member-1", 5432, 8008}}}),
              "psql \"host=127.0.0.1 port=5432 user=postgres dbname=postgres target_session_attrs=read-write "
              "connect_timeout=2 keepalives_idle=1 keepalives_interval=1 keepalives_count=3 "
              "passfile='/srv/my herd/pgpass' sslmode=verify-full sslrootcert='/srv/my herd/tls/ca.crt'\"");
}

TEST(LocalView, TheUriNamesTheFirstGatewayAndEncodesEveryPart) {
    const Description two{
        .members = {{.name = "a", .gateway_port = 7432}, {.name = "b", .gateway_port = 7434}}};
    EXPECT_EQ(gateway_uri(Directory("/my h&"), two, {.user = "a@b", .database = "c/ü"}),
              "postgresql://a%40b@127.0.0.1:7432/c%2F%C3%BC?passfile=/my%20h%26/pgpass&sslmode=verify-full"
              "&sslrootcert=/my%20h%26/tls/ca.crt");
    EXPECT_EQ(
        gateway_line(Directory("/h"), two, {.tls = ClientTls::none}),
        "psql \"host=127.0.0.1,127.0.0.1 port=7432,7434 user=postgres dbname=postgres passfile=/h/pgpass\"");
}

TEST(LocalView, TheCommandToConnectLeavesTheShellNothingToExpand) {
    const Login login{.user = "a\tb", .database = "$(date)", .tls = ClientTls::none};
    EXPECT_EQ(pooler_line(Directory("/h"), {"local", "service", {{"member-1", 5432, 8008, 6432}}}, login),
              "psql 'host=127.0.0.1 port=6432 user='\"'\"'a\tb'\"'\"' dbname=$(date) passfile=/h/pgpass'");
}

}  // namespace
}  // namespace pgherd::local
