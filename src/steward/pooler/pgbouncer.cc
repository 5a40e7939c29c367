#include "steward/pooler/pgbouncer.h"

#include <algorithm>

#include <fcntl.h>
#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/port_use.h"
#include "lib/base/text.h"
#include "steward/policy/render_pgbouncer.h"
#include "steward/pooler/console.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kReload = 10s;         // it reads all its certificates
constexpr Duration kFirstAnswer = 10s;    // until there is a console
constexpr Duration kLogins = 1s;          // for logins that are under way
constexpr Duration kFirstLogins = 300ms;  // until they are under way when it goes on
constexpr Duration kArrival = 100ms;      // until it has read what was sent to it
constexpr Duration kMoment = 2ms;
constexpr const char* kInForce = ".in-force";   // the stamp of the files that it has read
constexpr const char* kServers = ".servers";    // their version
constexpr const char* kRecovery = ".recovery";  // whether they are in recovery
constexpr const char* kDefaults = ".defaults";  // the digest of their session defaults

// The file is not synced. That would take as long as the checkpoint of a new primary on the same disk, and
// clients wait meanwhile. What a power failure has left of it is written anew.
Status write_quickly(const std::string& path, const std::string& text) {
    return write_file_atomically(path, text, 0600, std::nullopt, Sync::later);
}

// Whether a pool has server connections of this kind.
bool has_any(const sql::Table& pools, std::string_view kind) {
    for (std::size_t row = 0; row < pools.rows.size(); ++row)
        if (pools.at(row, kind) != "0") return true;
    return false;
}

// Whether clients wait in a pool without a connection to the server.
bool awaits_first_login(const sql::Table& pools) {
    for (std::size_t row = 0; row < pools.rows.size(); ++row) {
        const auto none = [&](std::string_view kind) { return pools.at(row, kind) == "0"; };
        if (!none("cl_waiting") && none("sv_active") && none("sv_idle") && none("sv_used") &&
            none("sv_tested"))
            return true;
    }
    return false;
}

bool is_whole(const std::string& text) {
    return text.starts_with(';') && text.ends_with('\n');
}

}  // namespace

std::string PgBouncer::file() const {
    return tools_.settings.directory + "/" + identity_.name + ".ini";
}

std::string PgBouncer::stamp() const {
    std::vector<std::string> files = files_;
    files.push_back(file());
    return file_stamp(files);
}

std::string PgBouncer::mode() const {
    return pgbouncer_setting(configuration_, "pool_mode");
}

Async<void> PgBouncer::run(Setup setup) {
    files_ = std::move(setup.files);
    if (std::exchange(version_, setup.version) != setup.version) console_.reset();
    if (std::exchange(must_reconnect_, false)) console_.reset();
    if (!console_ || !co_await tell("SHOW VERSION")) {
        const auto running = co_await sql::Connection::open(console_address(), after(kConsoleAnswer));
        PGHERD_CO_CHECK(find_configuration(setup.ini, running.has_value()));
        const std::string read = stamp();
        const supervise::Service service =
            pgbouncer_service(tools_.settings.pgbouncer, version_, file(), identity_.what);
        PGHERD_CO_TRY(const bool started, co_await services_.run(identity_.service, service));
        PGHERD_CO_TRY(console_, co_await open_console(after(kFirstAnswer)));
        state_ = State::unknown;
        if (started) drain_.forget();
        sockets_.start();
        // An earlier steward may have died while it ended sessions.
        PGHERD_CO_CHECK(started ? write_quickly(file() + kInForce, read)
                                : co_await restore_limits(*console_));
    }
    if (read_file(file() + kInForce).value_or("") == stamp()) co_return Status{};
    co_return co_await reload();
}

Async<void> PgBouncer::reload() {
    std::ignore = postgres::remove_file(file() + kInForce);
    const std::string read = stamp();
    if (state_ != State::paused) PGHERD_CO_CHECK(co_await await_end_of_logins());
    PGHERD_CO_CHECK(co_await tell("RELOAD"));
    co_return write_quickly(file() + kInForce, read);
}

// Together with its certificates PgBouncer renews its connections to servers. It breaks off a login that is
// under way, takes that for a failure of the server, and refuses clients until another login has succeeded.
// So it gets pools without room for another connection, and RELOAD when the last login has ended. With that
// it takes back the size that its file says.
Async<void> PgBouncer::await_end_of_logins() {
    PGHERD_CO_CHECK(co_await tell(version_.zero_is_unlimited ? "SET default_pool_size = 1"
                                                             : "SET default_pool_size = 0"));
    const Instant deadline = after(kLogins);
    while (console_ && boottime_now() < deadline) {
        PGHERD_CO_TRY(const sql::Table pools, co_await console_->query("SHOW POOLS", after(kConsoleAnswer)));
        if (!has_any(pools, "sv_login")) break;
        co_await pause_for(kMoment);
    }
    co_return Status{};
}

// What a PgBouncer that runs has read stays in force. One that is about to start might not do so with it: it
// may name certificates that are gone.
Status PgBouncer::find_configuration(const std::string& first, bool running) {
    if (auto text = read_file(file()); running && text && is_whole(*text)) {
        configuration_ = std::move(*text);
        return {};
    }
    PGHERD_CHECK(write_quickly(file(), first));
    configuration_ = first;
    return {};
}

Async<void> PgBouncer::stop() {
    console_.reset();
    pausing_.close();
    sockets_.stop();
    co_return co_await services_.stop(identity_.service);
}

Async<void> PgBouncer::claim_port(Setup setup) {
    if (process() == 0 || process() == listening_process_) co_return Status{};
    const PortUse use = examine_port(listens_at(), process());
    port_trouble_ = use.text;
    if (use.state == PortUse::State::own) listening_process_ = process();
    // If a restart has not helped, the cause is another one.
    const bool is_free = use.state == PortUse::State::free;
    if (std::exchange(restarted_for_port_, is_free) || !is_free) co_return Status{};
    if (const Status stopped = co_await stop(); !stopped) {
        restarted_for_port_ = false;
        co_return stopped;
    }
    co_return co_await run(std::move(setup));
}

Async<void> PgBouncer::configure(std::string ini) {
    PGHERD_CO_CHECK(write_quickly(file(), ini));
    PGHERD_CO_CHECK(co_await reload());
    const bool same_servers = pgbouncer_servers(configuration_) == pgbouncer_servers(ini);
    configuration_ = std::move(ini);
    if (same_servers) co_return Status{};
    // Sessions on a former primary end with the transaction that is under way.
    co_return co_await tell("SET server_fast_close = 1");
}

// The file tells a steward that was down during an upgrade.
Async<void> PgBouncer::expect_servers_of(int major) {
    if (major == 0 || major == servers_major_) co_return Status{};
    const std::string version = std::to_string(major);
    const std::string known = read_file(file() + kServers).value_or("");
    if (!known.empty() && known != version) PGHERD_CO_CHECK(co_await tell("RECONNECT"));
    if (known != version) PGHERD_CO_CHECK(write_quickly(file() + kServers, version));
    servers_major_ = major;
    co_return Status{};
}

Async<void> PgBouncer::expect_recovery(bool in_recovery) {
    if (servers_in_recovery_ == in_recovery) co_return Status{};
    const std::string mark = in_recovery ? "on" : "off";
    if (read_file(file() + kRecovery).value_or("off") != mark) {
        PGHERD_CO_CHECK(co_await tell("RECONNECT"));
        PGHERD_CO_CHECK(write_quickly(file() + kRecovery, mark));
    }
    servers_in_recovery_ = in_recovery;
    co_return Status{};
}

// RECONNECT replaces each server connection when its client releases it. Like RELOAD, it aborts logins.
Async<void> PgBouncer::expect_defaults(std::string digest) {
    if (digest.empty() || digest == defaults_ || state_ != State::open || !console_) co_return Status{};
    if (read_file(file() + kDefaults).value_or("") != digest) {
        PGHERD_CO_CHECK(co_await restore(*console_, "server_fast_close"));
        Status done = co_await await_end_of_logins();
        if (done) done = co_await tell("RECONNECT");
        if (console_) PGHERD_CO_CHECK(co_await restore(*console_, "default_pool_size"));
        PGHERD_CO_CHECK(done);
        PGHERD_CO_CHECK(write_quickly(file() + kDefaults, digest));
    }
    defaults_ = std::move(digest);
    co_return Status{};
}

// --- the console

Async<void> PgBouncer::restore(sql::Connection& console, std::string_view name) const {
    return set_setting(console, name, pgbouncer_setting(configuration_, name));
}

sql::ConnectionParameters PgBouncer::console_address() const {
    return pgbouncer_console(tools_.settings.directory, (tools_.settings.*identity_.listens).port);
}

Async<std::unique_ptr<sql::Connection>> PgBouncer::open_console(Instant deadline) const {
    while (true) {
        auto console = co_await sql::Connection::open(console_address(), deadline);
        if (console) co_return console;
        if (boottime_now() + kMoment >= deadline) co_return std::unexpected(why_no_console(console.error()));
        co_await pause_for(kMoment);
    }
}

// PgBouncer after 1.18 may exit if it cannot bind its port. After a timeout the port is not checked: a
// PgBouncer that is slow to answer is running, and would be mistaken for the other program.
Error PgBouncer::why_no_console(Error failure) const {
    if (failure.code != ErrorCode::timeout)
        if (const Status port = check_port_not_taken(listens_at()); !port)
            return with_context(port.error(), "cannot start PgBouncer");
    return with_context(std::move(failure),
                        "PgBouncer is not responding; see the log of " + identity_.service);
}

Endpoint PgBouncer::listens_at() const {
    return {pgbouncer_setting(configuration_, "listen_addr"), (tools_.settings.*identity_.listens).port};
}

Async<void> PgBouncer::tell(std::string command) {
    if (!console_) co_return fail(ErrorCode::unavailable, "PgBouncer is not running");
    const auto answer =
        co_await console_->query(command, after(command == "RELOAD" ? kReload : kConsoleAnswer));
    if (!console_->ok()) console_.reset();
    if (!answer) co_return std::unexpected(answer.error());
    co_return Status{};
}

void PgBouncer::pause(bool in_order) {
    surprised_ = surprised_ || (!in_order && state_ == State::open);
    drains_ = in_order && mode() == "session";
    state_ = State::pausing;
    resumed_since_.reset();
    pause_sent_.reset();
    pausing_.spawn(hold(++pauses_));
}

// PAUSE is answered when the last transaction has ended, so it has a session of its own.
asio::awaitable<void> PgBouncer::hold(std::uint64_t number) {
    const Status ended = co_await await_end_of_transactions(number);
    if (number != pauses_) co_return;
    state_ = ended ? State::paused : State::unknown;
    tools_.look_again();
}

Async<void> PgBouncer::await_end_of_transactions(std::uint64_t number) {
    PGHERD_CO_TRY(const auto console, co_await open_console(after(kConsoleAnswer)));
    // PAUSE breaks off logins that are under way, and PgBouncer takes that for a failure.
    PGHERD_CO_TRY(const sql::Table before, co_await console->query("SHOW POOLS", after(kConsoleAnswer)));
    surprised_ = surprised_ || has_any(before, "sv_login");
    pause_sent_ = boottime_now();
    if (drains_) drain_.begin();
    const auto answer = co_await console->query("PAUSE", Instant::max());
    if (answer) co_return Status{};
    if (!console->ok()) co_return std::unexpected(answer.error());
    // An earlier steward has paused it, and its clients must not go on now: the primary may be stopping
    // already. PgBouncer does not tell a second time when the transactions have ended.
    while (number == pauses_) {
        PGHERD_CO_TRY(const sql::Table pools, co_await console->query("SHOW POOLS", after(kConsoleAnswer)));
        if (!has_any(pools, "sv_active")) break;
        co_await pause_for(kMoment);
    }
    co_return Status{};
}

void PgBouncer::was_signalled() {
    signalled_ = true;
    if (state_ != State::open) return;
    state_ = State::unknown;
    surprised_ = true;
}

// PgBouncer reads a signal that was sent before a command at the latest when it has answered the next one.
Async<void> PgBouncer::await_signal() {
    if (!std::exchange(signalled_, false)) co_return Status{};
    for (int answers = 0; answers < 2; ++answers) PGHERD_CO_CHECK(co_await tell("SHOW VERSION"));
    co_return Status{};
}

// Our own PAUSE may still be on its way. If it came after RESUME, it would hold the clients for ever. It is
// answered at once, unless transactions are under way. That PgBouncer refuses to resume what is not paused is
// no failure.
Async<void> PgBouncer::resume(bool first_those_who_wait, const std::string& login) {
    drains_ = false;
    PGHERD_CO_CHECK(co_await drain_.end());
    std::unique_ptr<sql::Connection> second;
    if (first_those_who_wait) {
        PGHERD_CO_TRY(second, co_await prepare_readmission(login));
    }
    PGHERD_CO_CHECK(co_await await_signal());
    const Instant arrived = pause_sent_.value_or(boottime_now()) + kArrival;
    while (state_ == State::pausing && boottime_now() < arrived) co_await pause_for(kMoment);
    const Instant deadline = after(kConsoleAnswer);
    resumed_since_ = boottime_now();
    while (true) {
        if (second) pausing_.spawn(suspend(std::move(second)));
        const Status resumed = co_await tell("RESUME");
        if (!resumed && !console_) co_return resumed;
        if (resumed || state_ != State::pausing) break;
        if (boottime_now() > deadline) co_return resumed;
        co_await pause_for(kMoment);
    }
    if (first_those_who_wait) PGHERD_CO_CHECK(co_await end_readmission());
    ++pauses_;
    pausing_.close();
    // A signal that has come meanwhile has paused it again, or it has ignored that in SUSPEND.
    state_ = signalled_ ? State::unknown : State::open;
    surprised_ = signalled_;
    co_return Status{};
}

// A pool whose last login has failed refuses clients until the next one has succeeded, but not those who wait
// already. After RECONNECT, new clients wait for that login too, once their password has been looked up.
//
// SUSPEND can follow RESUME at once: then PgBouncer logs in for those who wait, and reads nothing from
// others. This returns the session that sends it while the usual one waits for the answer to RESUME. A
// PgBouncer without SUSPEND looks up passwords in a spare pool meanwhile, in which no login has failed.
Async<std::unique_ptr<sql::Connection>> PgBouncer::prepare_readmission(const std::string& login) {
    // With server_fast_close it would close the sessions that have survived.
    if (mode() != "session") PGHERD_CO_CHECK(co_await tell("RECONNECT"));
    // An earlier attempt may have left the spare pool in use.
    if (uses_spare_lookup()) PGHERD_CO_CHECK(co_await tell("SET auth_dbname = postgres"));
    PGHERD_CO_CHECK(co_await knock(login));
    if (version_.suspends) co_return co_await open_console(after(kConsoleAnswer));
    if (uses_spare_lookup())
        PGHERD_CO_CHECK(co_await tell(fmt::format("SET auth_dbname = {}", kSpareLookup)));
    co_return nullptr;
}

Async<void> PgBouncer::end_readmission() {
    // If the logins take longer, the spare pool stays in use until the next RELOAD.
    const bool logged_in = co_await await_first_logins();
    if (logged_in && uses_spare_lookup()) co_return co_await tell("SET auth_dbname = postgres");
    if (version_.suspends) std::ignore = co_await tell("RESUME");
    // It goes on by itself when nobody is at its console any more.
    if (!console_) co_return fail("PgBouncer has stopped responding");
    co_return Status{};
}

// The configuration in force may be that of an earlier release, or have the administrator's own auth_dbname.
bool PgBouncer::uses_spare_lookup() const {
    return pgbouncer_setting(configuration_, kSpareLookup) != "0" &&
           pgbouncer_setting(configuration_, "auth_dbname") == "postgres";
}

// To look up the passwords of new clients, PgBouncer has a pool. When its last login has failed and
// nobody waits in it, PgBouncer would refuse all new clients at first. So a user who does not exist waits
// there.
Async<void> PgBouncer::knock(const std::string& login) {
    if (!version_.looks_up_centrally) co_return Status{};
    const auto pending = std::make_shared<int>(0);
    std::int64_t expected = 0;
    for (bool first = true;; first = false) {
        PGHERD_CO_TRY(const sql::Table pools, co_await console_->query("SHOW POOLS", after(kConsoleAnswer)));
        std::int64_t waiting = 0;
        for (std::size_t row = 0; row < pools.rows.size(); ++row) {
            if (pools.at(row, "user") != login || pools.at(row, "database") == kSpareLookup) continue;
            const std::int64_t clients = parse_int(pools.at(row, "cl_waiting")).value_or(0);
            waiting += clients;
            if (!first) continue;
            // Clients are counted over all pools, as a custom auth_dbname moves ours to another pool.
            if (clients == 0) pausing_.spawn(knock_at(pools.at(row, "database"), pending));
            expected += std::max<std::int64_t>(clients, 1);
        }
        if (waiting >= expected) co_return Status{};
        co_await pause_for(kMoment);
        if (*pending == 0) co_return Status{};  // all our logins were answered or have timed out
    }
}

asio::awaitable<void> PgBouncer::knock_at(std::string database, std::shared_ptr<int> pending) {
    sql::ConnectionParameters parameters = console_address();
    parameters["user"] = "pgherd_nobody";
    parameters["dbname"] = std::move(database);
    ++*pending;
    std::ignore = co_await sql::Connection::open(std::move(parameters), after(kConsoleAnswer));
    --*pending;
}

asio::awaitable<void> PgBouncer::suspend(std::unique_ptr<sql::Connection> console) {
    co_await pause_for(Duration{});  // RESUME is sent meanwhile
    // It is answered only if nothing is left to do before the second RESUME, or with an error.
    const auto answer = co_await console->query("SUSPEND", after(kConsoleAnswer));
    if (!answer && console->ok())
        tools_.log.warning("pooler",
                           fmt::format("PgBouncer {} rejected SUSPEND, so it may refuse clients until "
                                       "it has logged in to the primary: {}",
                                       version_.number, answer.error().message));
}

// It has read SUSPEND at the latest when it has answered the second question. Returns whether all pools with
// waiting clients have logged in.
asio::awaitable<bool> PgBouncer::await_first_logins() {
    const Instant begun = after(kFirstLogins), done = after(kLogins);
    for (int answers = 1; console_; ++answers) {
        const auto pools = co_await console_->query("SHOW POOLS", after(kConsoleAnswer));
        if (!pools) break;
        const bool over = boottime_now() > (has_any(*pools, "sv_login") ? done : begun);
        if (answers > 1 && (over || !awaits_first_login(*pools))) co_return !awaits_first_login(*pools);
        co_await pause_for(kMoment);
    }
    co_return false;
}

}  // namespace pgherd::steward
