// What etcd alone promises: several endpoints, restarts, silence, login, TLS.
#include "cluster/store_etcd/caretaker.h"
#include "etcd_testing.h"
#include "lib/base/files.h"
#include "lib/http/server.h"

namespace pgherd {
namespace {

class EtcdStoreTest : public ::testing::Test {
  protected:
    void SetUp() override {
        if (etcd_program().empty()) GTEST_SKIP() << "etcd is not installed";
    }
    std::unique_ptr<Store> open(const StoreConfig& config) {
        auto store = open_etcd_store(loop_, config, "/service/c1/");
        EXPECT_TRUE(store) << store.error().message;
        return std::move(*store);
    }
    // What the latest report of a watch says: "error", or the value of "config" ("-" if there is none).
    std::unique_ptr<Watch> follow(Store& store, std::string& seen) {
        return store.watch([&seen](Result<SnapshotPtr> result) {
            if (!result)
                seen = "error";
            else
                seen = (*result)->records.contains("config") ? (*result)->records.at("config").value : "-";
        });
    }
    bool run_until(const std::function<bool()>& condition) { return loop_.run_until(condition, kEtcdLimit); }
    std::string post(const EtcdServer& server, const std::string& path, const std::string& body) {
        const auto answer =
            etcd_request(loop_, fmt::format("http://127.0.0.1:{}{}", server.port(), path), body);
        EXPECT_TRUE(answer && answer->status == 200) << (answer ? answer->body : answer.error().message);
        return answer ? answer->body : "";
    }

    EventLoop loop_;
    StoreCaller caller_{loop_, kEtcdLimit};
};

TEST_F(EtcdStoreTest, OpensWithoutEtcdAndSaysWhoCannotBeReached) {
    StoreConfig config;
    config.endpoints = {{"127.0.0.1", free_port()}, {"127.0.0.1", free_port()}};
    const auto store = open(config);
    const auto read = caller_.load(*store);
    ASSERT_FALSE(read);
    EXPECT_EQ(read.error().code, ErrorCode::unavailable);
    EXPECT_EQ(read.error().message,
              fmt::format("cannot read the store: cannot reach 127.0.0.1:{}: connection refused; "
                          "cannot reach 127.0.0.1:{}: connection refused",
                          config.endpoints[0].port, config.endpoints[1].port));
    const auto written = caller_.put(*store, "config", "x");
    ASSERT_FALSE(written);
    EXPECT_FALSE(written.error().maybe_done());
    std::string seen;
    const auto watch = follow(*store, seen);
    EXPECT_TRUE(run_until([&] { return seen == "error"; }));
    EXPECT_FALSE(open_etcd_store(loop_, {}, "/service/c1/"));
}

TEST_F(EtcdStoreTest, GoesToTheEndpointThatWorks) {
    EtcdServer server;
    StoreConfig config = server.config();
    config.endpoints.insert(config.endpoints.begin(), {"127.0.0.1", free_port()});
    const auto store = open(config);
    ASSERT_TRUE(caller_.reachable(*store));
    EXPECT_TRUE(caller_.put(*store, "config", "x"));
    EXPECT_EQ((*caller_.load(*store))->records.at("config").value, "x");
}

// A caretaker that has reported the alarm NOSPACE. With so much room, its next look comes after ten minutes.
class EtcdAlarmTest : public EtcdStoreTest {
  protected:
    void SetUp() override {
        EtcdStoreTest::SetUp();
        if (IsSkipped()) return;
        const StoreConfig config = etcd_.emplace().config();
        ASSERT_TRUE(caller_.reachable(*open(config)));
        alarm("ACTIVATE");
        caretaker_.emplace(loop_, config, silence_);
        caretaker_->start([this] { return in_charge_; },
                          [this](std::string text) { warning_ = std::move(text); });
        ASSERT_TRUE(run_until([&] { return warning_.contains("NOSPACE"); }));
    }

    void alarm(std::string_view action) {
        post(*etcd_, "/v3/maintenance/alarm",
             fmt::format(R"({{"action":"{}","alarm":"NOSPACE","memberID":"1"}})", action));
    }

    struct : Log {
        void write(const LogEvent&) override {}
    } silence_;
    std::optional<EtcdServer> etcd_;
    bool in_charge_ = true;
    std::string warning_;
    std::optional<etcd::Caretaker> caretaker_;
};

TEST_F(EtcdAlarmTest, EndsSoonAfterItIsDisarmed) {
    alarm("DEACTIVATE");
    EXPECT_TRUE(run_until([&] { return warning_.empty(); }));
}

TEST_F(EtcdAlarmTest, IsLeftToTheNextLeader) {
    in_charge_ = false;
    EXPECT_TRUE(run_until([&] { return warning_.empty(); }));
}

TEST_F(EtcdAlarmTest, StandsWhileEtcdIsUnreachable) {
    etcd_->stop();
    EXPECT_FALSE(loop_.run_until([&] { return warning_.empty(); }, std::chrono::seconds(7)));
}

// The servers are separate clusters, so a value tells which of them is in use.
TEST_F(EtcdStoreTest, FollowsAHostsFileAndReturnsToItsFirstServer) {
    EtcdServer near, far;
    for (const auto& [server, name] : {std::pair{&near, "near"}, {&far, "far"}}) {
        const auto direct = open(server->config());
        ASSERT_TRUE(caller_.reachable(*direct) && caller_.put(*direct, "config", name));
    }
    const TempDir dir;
    StoreConfig config = far.config();
    config.hosts_file = dir.file("hosts");
    const auto store = open(config);
    std::string seen;
    const auto watch = follow(*store, seen);
    EXPECT_TRUE(run_until([&] { return seen == "far"; }));
    ASSERT_TRUE(write_file_atomically(
        config.hosts_file, fmt::format("127.0.0.1:{}\r\n\n127.0.0.1:{} # far", near.port(), far.port())));
    EXPECT_TRUE(run_until([&] { return seen == "near"; }));
    near.stop();
    EXPECT_TRUE(run_until([&] { return seen == "far"; }));
    near.start();
    EXPECT_TRUE(run_until([&] { return seen == "near"; }));
}

TEST_F(EtcdStoreTest, WithAHostsFileASilentServerIsNeverTried) {
    EtcdServer server, silent;
    for (const EtcdServer* each : {&server, &silent}) ASSERT_TRUE(caller_.reachable(*open(each->config())));
    silent.pause();
    const TempDir dir;
    StoreConfig config = server.config();
    config.hosts_file = dir.file("hosts");
    ASSERT_TRUE(write_file_atomically(
        config.hosts_file,
        fmt::format("127.0.0.1:{}\n127.0.0.1:{}\n127.0.0.1:{}", free_port(), silent.port(), server.port())));
    const auto store = open(config);
    // A write that the silent server had received could not be repeated elsewhere.
    auto written = caller_.put(*store, "config", "x");
    EXPECT_TRUE(written || !written.error().maybe_done());
    EXPECT_TRUE(caller_.reachable(*store));
    silent.resume();
}

TEST_F(EtcdStoreTest, SaysThatAnotherKindOfServerIsNoEtcd) {
    const HttpHandler web = [](const HttpRequest&, std::move_only_function<void(HttpResponse)> respond) {
        respond({.status = 404});
    };
    const auto server = HttpServer::listen(loop_, {.listen = {"127.0.0.1", 0}}, web).value();
    const auto written = caller_.put(*open({.endpoints = {{"127.0.0.1", server->port()}}}), "config", "x");
    ASSERT_FALSE(written);
    EXPECT_TRUE(written.error().message.contains("is not an etcd server")) << written.error().message;
    EXPECT_FALSE(written.error().maybe_done());
}

TEST_F(EtcdStoreTest, GivesUpAWriteFromBeforeAnElectionWithoutWaitingForItsDeadline) {
    int term = 2;
    std::vector<std::move_only_function<void(HttpResponse)>> dropped;
    const HttpHandler etcd = [&](const HttpRequest& request,
                                 std::move_only_function<void(HttpResponse)> respond) {
        if (is_etcd_write(request.path)) return dropped.push_back(std::move(respond));
        respond({.body = fmt::format(R"({{"header":{{"revision":"1","raft_term":"{}"}}}})", term)});
    };
    const auto server = HttpServer::listen(loop_, {.listen = {"127.0.0.1", 0}}, etcd).value();
    const auto store = open({.endpoints = {{"127.0.0.1", server->port()}}});
    std::optional<Result<Revision>> written;
    store->swap({.key = "config", .value = "x"}, loop_.clock().now() + std::chrono::hours(1),
                [&](Result<Revision> result) { written = std::move(result); });
    loop_.run_until([] { return false; }, std::chrono::milliseconds(300));
    ASSERT_TRUE(caller_.load(*store) && caller_.load(*store));
    EXPECT_FALSE(written);
    ++term;
    ASSERT_TRUE(caller_.load(*store));
    ASSERT_TRUE(written);
    EXPECT_TRUE(written->error().maybe_done());
}

TEST_F(EtcdStoreTest, ASilentEndpointCostsReadingOnlyPartOfItsTime) {
    EtcdServer server;
    EtcdServer silent;
    StoreConfig config = server.config();
    config.endpoints.insert(config.endpoints.begin(), silent.config().endpoints.front());
    const auto probe = open(silent.config());
    ASSERT_TRUE(caller_.reachable(*probe));
    const auto store = open(config);
    ASSERT_TRUE(caller_.load(*store));
    silent.pause();
    const auto read = caller_.load(*store, std::chrono::seconds(2));
    EXPECT_TRUE(read) << read.error().message;
    silent.resume();
}

TEST_F(EtcdStoreTest, AWriteToASilentEndpointIsMaybeDoneAndNotRepeatedElsewhere) {
    EtcdServer server;
    EtcdServer other;
    StoreConfig config = server.config();
    config.endpoints.push_back(other.config().endpoints.front());
    // The store stays with the endpoint that has answered last. That cannot be the other one.
    other.stop();
    const auto store = open(config);
    ASSERT_TRUE(caller_.reachable(*store));
    other.start();
    const auto direct = open(other.config());
    ASSERT_TRUE(caller_.reachable(*direct));
    server.pause();
    const auto written = caller_.put(*store, "config", "x", {}, std::chrono::milliseconds(500));
    ASSERT_FALSE(written);
    EXPECT_EQ(written.error().code, ErrorCode::timeout);
    EXPECT_TRUE(written.error().maybe_done());
    EXPECT_TRUE((*caller_.load(*direct))->records.empty());
    server.resume();
}

TEST_F(EtcdStoreTest, AWatchReportsAnOutageOnceAndGoesOnAfterARestart) {
    EtcdServer server;
    const auto store = open(server.config());
    ASSERT_TRUE(caller_.reachable(*store));
    ASSERT_TRUE(caller_.put(*store, "config", "1"));
    std::string seen;
    int errors = 0;
    const auto watch = store->watch([&](Result<SnapshotPtr> result) {
        if (!result) ++errors;
        seen = result ? (*result)->records.at("config").value : "error";
    });
    ASSERT_TRUE(run_until([&] { return seen == "1"; }));
    server.stop();
    ASSERT_TRUE(run_until([&] { return seen == "error"; }));
    loop_.run_until([] { return false; }, std::chrono::milliseconds(500));
    EXPECT_EQ(errors, 1);
    server.start();
    ASSERT_TRUE(run_until([&] { return seen == "1"; }));
    ASSERT_TRUE(run_until([&] { return caller_.put(*store, "config", "2").has_value(); }));
    EXPECT_TRUE(run_until([&] { return seen == "2"; }));
    EXPECT_EQ(errors, 1);
}

TEST_F(EtcdStoreTest, AWatchTellsThatEtcdHasLostItsData) {
    EtcdServer server;
    const auto store = open(server.config());
    ASSERT_TRUE(caller_.reachable(*store));
    ASSERT_TRUE(caller_.put(*store, "config", "1"));
    std::vector<std::string> told;
    const auto watch = store->watch([&](Result<SnapshotPtr> result) {
        if (result)
            told.push_back(fmt::format("{} records", (*result)->records.size()));
        else if (result.error().code == ErrorCode::conflict)
            told.push_back(result.error().message);
    });
    ASSERT_TRUE(run_until([&] { return told.size() == 1; }));
    server.stop();
    server.lose_data();
    server.start();
    ASSERT_TRUE(run_until([&] { return told.size() == 3; }));
    EXPECT_EQ(told, (std::vector<std::string>{"1 records", "etcd was rolled back from revision 2 to 1",
                                              "0 records"}));
}

TEST_F(EtcdStoreTest, AWatchTellsThatEtcdIsBehindWhatOnlyAReadHasShown) {
    EtcdServer server;
    const auto store = open(server.config());
    ASSERT_TRUE(caller_.reachable(*store));
    std::string told;
    const auto watch = store->watch([&](Result<SnapshotPtr> result) {
        if (result && told.empty()) told = "read";
        if (!result && result.error().code == ErrorCode::conflict) told = result.error().message;
    });
    ASSERT_TRUE(run_until([&] { return told == "read"; }));
    post(server, "/v3/kv/put", R"({"key":"b3RoZXI="})");  // not of this cluster
    ASSERT_TRUE(caller_.load(*store));
    server.stop();
    server.lose_data();
    server.start();
    ASSERT_TRUE(run_until([&] { return told != "read"; }));
    EXPECT_EQ(told, "etcd was rolled back from revision 2 to 1");
}

TEST_F(EtcdStoreTest, AWatchMovesAwayFromAnEndpointThatFailsAWrite) {
    EtcdServer server;
    Proxy working(loop_, server.port());
    Proxy breaking(loop_, server.port(), is_etcd_write);
    // While etcd is starting, a store tries all its endpoints, and either may be the first to answer.
    ASSERT_TRUE(caller_.reachable(*open(server.config())));
    StoreConfig config = server.config();
    config.endpoints = {{"127.0.0.1", breaking.port()}, {"127.0.0.1", working.port()}};
    const auto store = open(config);
    ASSERT_TRUE(caller_.reachable(*store));
    std::string seen;
    const auto watch = follow(*store, seen);
    ASSERT_TRUE(run_until([&] { return seen == "-"; }));
    const std::size_t before = working.accepted;
    breaking.lose_next_answer = true;
    EXPECT_FALSE(caller_.put(*store, "config", "1"));
    EXPECT_TRUE(run_until([&] { return seen == "1" && working.accepted > before; }));
}

TEST_F(EtcdStoreTest, LogsInAndAgainWhenTheTokenIsForgotten) {
    EtcdServer server({"--auth-token-ttl", "1"});
    {
        const auto probe = open(server.config());
        ASSERT_TRUE(caller_.reachable(*probe));
    }
    StoreConfig config = server.config();
    config.username = "root";
    config.password = "secret";
    const auto early = open(config);
    EXPECT_TRUE(caller_.put(*early, "config", "0"))
        << "while authentication is switched off, a login does no harm";
    post(server, "/v3/auth/user/add", R"({"name":"root","password":"secret"})");
    post(server, "/v3/auth/role/add", R"({"name":"root"})");
    post(server, "/v3/auth/user/grant", R"({"user":"root","role":"root"})");
    post(server, "/v3/auth/enable", "{}");

    const auto anonymous = open(server.config());
    const auto refused = caller_.load(*anonymous);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::denied) << refused.error().message;
    config.password = "wrong";
    const auto wrong = open(config);
    EXPECT_EQ(caller_.load(*wrong).error().code, ErrorCode::denied);
    config.password = "secret";
    const auto store = open(config);
    for (const auto* user : {&store, &early}) {
        const auto written = caller_.put(**user, "config", "1");
        ASSERT_TRUE(written) << written.error().message;
    }
    std::string seen;
    const auto watch = follow(*store, seen);
    ASSERT_TRUE(run_until([&] { return seen == "1"; }));
    server.stop();  // a restarted etcd knows no token
    server.start();
    ASSERT_TRUE(run_until([&] { return caller_.put(*store, "config", "2").has_value(); }));
    EXPECT_TRUE(run_until([&] { return seen == "2"; }));
}

TEST_F(EtcdStoreTest, SpeaksTlsWithAClientCertificate) {
    TempDir dir;
    const auto openssl = [&](const std::string& arguments) {
        ASSERT_EQ(
            std::system(("cd " + dir.file("") + " && openssl " + arguments + " >/dev/null 2>&1").c_str()), 0)
            << arguments;
    };
    ASSERT_EQ(std::system(("echo subjectAltName=IP:127.0.0.1 > " + dir.file("ext")).c_str()), 0);
    openssl(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout ca.key -out ca.crt -days "
        "2 -subj /CN=ca");
    for (const std::string name : {"server", "client"}) {
        openssl(
            fmt::format("req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout {0}.key -out "
                        "{0}.csr -subj /",
                        name));
        openssl(
            fmt::format("x509 -req -in {0}.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 2 -out {0}.crt "
                        "-extfile ext",
                        name));
    }
    EtcdServer server({"--cert-file", dir.file("server.crt"), "--key-file", dir.file("server.key"),
                       "--trusted-ca-file", dir.file("ca.crt"), "--client-cert-auth"},
                      "https");
    StoreConfig config = server.config();
    config.https = true;
    config.tls = {dir.file("ca.crt"), dir.file("client.crt"), dir.file("client.key"), {}, true};
    const auto store = open(config);
    ASSERT_TRUE(caller_.reachable(*store)) << caller_.load(*store).error().message;
    std::string seen;
    const auto watch = follow(*store, seen);
    ASSERT_TRUE(run_until([&] { return seen == "-"; }));
    EXPECT_TRUE(caller_.put(*store, "config", "x"));
    EXPECT_TRUE(run_until([&] { return seen == "x"; }));

    StoreConfig distrustful = config;
    distrustful.tls.ca_file = dir.file("client.crt");
    const auto refused = caller_.load(*open(distrustful));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::unavailable) << "etcd was not asked";

    config.tls.cert_file.clear();
    const auto without = open(config);
    EXPECT_FALSE(caller_.load(*without));
    config.tls.ca_file = dir.file("missing");
    const auto broken = open_etcd_store(loop_, config, "/service/c1/");
    ASSERT_FALSE(broken);
    EXPECT_NE(broken.error().message.find(dir.file("missing")), std::string::npos);
}

TEST_F(EtcdStoreTest, SaysThatSomethingElseListensThere) {
    EtcdServer server;
    StoreConfig config = server.config();
    const auto ready = open(config);
    ASSERT_TRUE(caller_.reachable(*ready));
    config.https = true;
    const auto store = open(config);
    const auto read = caller_.load(*store);
    ASSERT_FALSE(read);
    EXPECT_NE(read.error().message.find("TLS handshake failed"), std::string::npos) << read.error().message;
}

}  // namespace
}  // namespace pgherd
