// One member for tests: a real guard, the adapter, and PostgreSQL on a free port of the loopback, in a
// directory of its own.
#pragma once

#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "lib/base/process_info.h"
#include "lib/base/testing/program.h"
#include "lib/eventloop/log.h"
#include "lib/eventloop/loop.h"
#include "postgres/guard/tests/harness.h"
#include "postgres/host/binaries.h"
#include "postgres/host/identity.h"
#include "postgres/instance/local_postgres.h"

#define ASSERT_DONE(...)                                             \
    do {                                                             \
        const auto outcome = (__VA_ARGS__);                          \
        ASSERT_TRUE(outcome.has_value()) << outcome.error().message; \
    } while (false)

namespace pgherd::postgres::testing {

using namespace std::chrono_literals;
using guard::testing::alive;
using guard::testing::GuardProcess;

inline std::string content(const std::string& path) {
    std::stringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
}

// `words` as PostgreSQL's user.
inline std::vector<std::string> as_server_user(std::vector<std::string> words) {
    const auto identity = find_identity("");
    if (identity && identity->change)
        words.insert(words.begin(), {"/usr/bin/setpriv", "--reuid=" + identity->user, "--clear-groups"});
    return words;
}

// A directory that PostgreSQL's user owns; removed at the end.
class Directory {
  public:
    Directory() {
        char name[] = "/tmp/pgherd-postgres-XXXXXX";
        path_ = ::mkdtemp(name);
        const auto identity = find_identity("");
        if (identity && identity->change) [[maybe_unused]]
            const int done = ::chown(name, identity->uid, identity->gid);
        ::chmod(name, 0755);
    }
    ~Directory() {
        if (std::getenv("PGHERD_KEEP")) return;
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }
    const std::string& path() const { return path_; }

  private:
    std::string path_;
};

class Member {
  public:
    Member(EventLoop& loop, const std::string& root, const std::string& name)
        : loop_(loop), log_(name, LogLevel::warning), config_(settings(root, name)) {
        connect();
    }

    static AgentConfig settings(const std::string& root, const std::string& name) {
        AgentConfig config;
        config.scope = "test";
        config.name = MemberName(name);
        config.postgres.port = free_port();
        config.postgres.data_dir = root + "/" + name;
        config.postgres.socket_dir = root;
        config.postgres.superuser = {"postgres", "super-s3cret", {}};
        config.postgres.replication = {"replicator", "repl-s3cret", {}};
        config.postgres.rewind = {"rewinder", "rewind-s3cret", {}};
        config.postgres.parameters = {{"fsync", "off"}, {"shared_buffers", "16MB"}};
        config.log.dir = root;
        config.has_bootstrap = true;
        return config;
    }

    // A new brain takes over (the first one, or after restart_brain()).
    void connect() {
        const auto lent = guard_.brain();
        PGHERD_ASSERT(lent.pid > 0);
        brain_ = lent.pid;
        auto created = LocalPostgres::create(loop_, config_, guard::Client(lent.fd), log_);
        PGHERD_ASSERT(created, created.error().message);
        postgres_ = std::move(*created);
        postgres_->on_event([this](PostgresEvent event) { events_.push_back(event); });
        postgres_->configure(instance_);
        postgres_->ready();
    }
    void restart_brain() {
        postgres_.reset();
        ::kill(brain_, SIGKILL);
        connect();
    }

    template <class T>
    Result<T> get(const std::function<void(Done<T>)>& call, Duration patience = 30s) {
        auto answer = std::make_shared<std::optional<Result<T>>>();
        call([answer](Result<T> result) { answer->emplace(std::move(result)); });
        if (!loop_.run_until([&] { return answer->has_value(); }, patience))
            return fail(ErrorCode::timeout, "the test has lost patience");
        return std::move(**answer);
    }
    Status act(const std::function<void(Done<void>)>& call) { return get<void>(call); }

    PostgresState observe() {
        return get<PostgresState>([&](Done<PostgresState> done) {
                   postgres_->observe(boottime_now() + 5s, std::move(done));
               })
            .value_or(PostgresState{});
    }
    bool becomes(const std::function<bool(const PostgresState&)>& condition, Duration patience = 15s) {
        const Instant end = boottime_now() + patience;
        while (boottime_now() < end) {
            if (condition(observe())) return true;
            loop_.run_until([] { return false; }, 20ms);
        }
        return false;
    }
    Status arm(Duration time = 60s) {
        return act([&](Done<void> done) { postgres_->arm(boottime_now() + time, std::move(done)); });
    }
    Status bootstrap() {
        if (auto armed = arm(); !armed) return armed;
        return act([&](Done<void> done) { postgres_->bootstrap(nullptr, std::move(done)); });
    }
    Upstream upstream(const std::string& slot = "") const {
        return {config_.name, "127.0.0.1", config_.postgres.port, slot};
    }
    Status clone(const Upstream& source) {
        return act([&](Done<void> done) {
            postgres_->clone(
                source, [this](std::string text) { progress_.push_back(text); }, std::move(done));
        });
    }
    Status start_standby(const Upstream& source) {
        return act([&](Done<void> done) { postgres_->start({true, source}, 20s, std::move(done)); });
    }
    Status start_primary() {
        return act([&](Done<void> done) { postgres_->start({false, {}}, 20s, std::move(done)); });
    }
    Status stop(StopMode mode, Duration time = 10s) {
        return act(
            [&](Done<void> done) { postgres_->stop(mode, {}, boottime_now() + time, std::move(done)); });
    }
    Status promote(Timeline claimed = {}) {
        if (auto armed = arm(); !armed) return armed;
        return act([&](Done<void> done) { postgres_->promote(claimed, std::move(done)); });
    }
    Status quarantine() {
        return act([&](Done<void> done) { postgres_->quarantine(std::move(done)); });
    }
    Status reload() {
        return act([&](Done<void> done) { postgres_->reload(std::move(done)); });
    }
    Status restart(Duration time) {
        return act([&](Done<void> done) { postgres_->restart(time, std::move(done)); });
    }
    Status checkpoint(bool before_stop) {
        return act([&](Done<void> done) { postgres_->checkpoint(before_stop, std::move(done)); });
    }
    Status follow(const Upstream& source) {
        return act([&](Done<void> done) { postgres_->follow(source, std::move(done)); });
    }
    Status sync_slots(const std::map<std::string, Lsn>& wanted) {
        return act([&](Done<void> done) { postgres_->sync_slots(wanted, std::move(done)); });
    }
    Result<Lsn> set_synchronous_standby_names(const std::string& names) {
        return get<Lsn>(
            [&](Done<Lsn> done) { postgres_->set_synchronous_standby_names(names, std::move(done)); });
    }
    Status rewind(const Upstream& source) {
        return act([&](Done<void> done) { postgres_->rewind(source, nullptr, std::move(done)); });
    }

    // As a client would, through psql.
    std::string sql(const std::string& statement) const {
        // The one on Debian's PATH is a Perl script, which costs several times as much.
        static const std::string psql = find_binaries({}, std::nullopt).value().path("psql");
        const std::string command = "PGPASSWORD=super-s3cret " + psql + " -X -q -A -t -h 127.0.0.1 -p " +
                                    std::to_string(config_.postgres.port) + " -U postgres -d postgres -c \"" +
                                    statement + "\" 2>&1";
        std::string text;
        const std::unique_ptr<FILE, int (*)(FILE*)> pipe(::popen(command.c_str(), "re"), ::pclose);
        char buffer[1024];
        while (std::fgets(buffer, sizeof buffer, pipe.get())) text += buffer;
        while (text.ends_with('\n')) text.pop_back();
        return text;
    }
    pid_t postmaster() const {
        std::ifstream file(config_.postgres.data_dir + "/postmaster.pid");
        pid_t pid = 0;
        file >> pid;
        return pid;
    }
    std::vector<pid_t> server_processes() const {
        std::vector<pid_t> found;
        for (const auto& process : all_processes())
            if (process.parent == postmaster()) found.push_back(process.pid);
        return found;
    }
    // Those whose title contains this.
    std::vector<pid_t> processes(const std::string& title) const {
        std::vector<pid_t> found;
        for (const pid_t pid : server_processes())
            if (content("/proc/" + std::to_string(pid) + "/cmdline").contains(title)) found.push_back(pid);
        return found;
    }
    bool seen(PostgresEvent event) const { return std::ranges::contains(events_, event); }

    LocalPostgres& postgres() { return *postgres_; }
    EventLoop& loop() { return loop_; }
    GuardProcess& guard() { return guard_; }
    AgentConfig& config() { return config_; }
    InstanceConfig& instance() { return instance_; }
    std::vector<PostgresEvent>& events() { return events_; }
    const std::vector<std::string>& progress() const { return progress_; }
    const std::string& data_dir() const { return config_.postgres.data_dir; }

  private:
    EventLoop& loop_;
    LogWriter log_;
    AgentConfig config_;
    InstanceConfig instance_;
    GuardProcess guard_;
    pid_t brain_ = 0;
    std::shared_ptr<LocalPostgres> postgres_;
    std::vector<PostgresEvent> events_;
    std::vector<std::string> progress_;
};

class MembersTest : public ::testing::Test {
  protected:
    Directory root_;
    EventLoop loop_;
};

}  // namespace pgherd::postgres::testing
