#include "steward/backup/draft.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <set>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <fcntl.h>
#include <fmt/format.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/config/archive.h"
#include "postgres/formats/wal_confinement.h"
#include "postgres/host/child.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/host/tablespaces.h"
#include "postgres/sql/own_session.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestRecovery = 24h * 7;  // of many terabytes
constexpr Duration kLookForDraft = 50ms;

// What PostgreSQL says when there is no such moment in what was archived, and when the backup is too young.
constexpr std::string_view kWalEnded = "recovery ended before configured recovery target was reached";
constexpr std::string_view kTooYoung = "requested recovery stop point is before consistent recovery point";

// What follows the last of these marks in its line.
std::string last_after(std::string_view mark, const std::string& output) {
    const auto at = output.rfind(mark);
    if (at == std::string::npos) return {};
    const auto begin = at + mark.size();
    return output.substr(begin, output.find('\n', begin) - begin);
}

// Why the server has ended.
std::string last_fatal(const std::string& output) {
    const std::string fatal = last_after(output.contains("PANIC:  ") ? "PANIC:  " : "FATAL:  ", output);
    const std::string refused = last_after(kFetchWalFailed, output);
    return refused.empty() ? fatal : fmt::format("{} ({})", fatal, refused);
}

// What ALTER SYSTEM has set in the cluster of the backup.
constexpr const char* kAltered = "/postgresql.auto.conf";

Status move_if_there(const std::string& from, const std::string& to) {
    std::error_code error;
    std::filesystem::rename(from, to, error);
    if (error && error != std::errc::no_such_file_or_directory)
        return fail(fmt::format("cannot rename {} to {}: {}", from, to, error.message()));
    return {};
}

}  // namespace

std::vector<std::string> Draft::politely(std::vector<std::string> argv) const {
    if (in_background_)
        argv.insert(argv.begin(), {"/usr/bin/env", "nice", "-n", "19", "ionice", "-t", "-c", "3"});
    return argv;
}

Result<postgres::Binaries> Draft::binaries() const {
    PGHERD_TRY(const auto version, postgres::data_version(place_));
    return postgres::find_binaries(tools_.settings.agent.postgres, version);
}

// Its mark is in the environment of all that it starts, also of what pgBackRest sends into the background.
std::vector<std::string> Draft::environment(const postgres::Identity& identity,
                                            std::vector<std::string> more) const {
    more.insert(more.end(), {"LC_ALL=C", mark()});
    return postgres::tool_environment(identity, more);
}

Async<void> Draft::clear(std::string tablespaces) const {
    if (!postgres::exists(place_)) co_return Status{};
    PGHERD_CO_CHECK(co_await postgres::end_processes_with(mark()));
    PGHERD_CO_CHECK(postgres::remove_made_tablespaces(place_, tablespaces));
    co_return remove_tree(place_);
}

Async<void> Draft::fetch(const care::Route& route, const std::vector<care::Repository>& repositories,
                         std::string tablespaces) {
    tablespaces_ = std::move(tablespaces);
    PGHERD_CO_TRY(const auto identity, tools_.identity());
    PGHERD_CO_CHECK(co_await clear(tablespaces_));
    PGHERD_CO_CHECK(postgres::make_directory(identity, place_));
    // By default a damaged file is tried again after 15 s. Requests to a bucket have their own retries.
    std::vector<std::string> words{"restore",
                                   fmt::format("--repo={}", route.backup.repository),
                                   "--set=" + route.backup.label,
                                   "--pg1-path=" + place_,
                                   "--tablespace-map-all=" + tablespaces_,
                                   "--job-retry-interval=1"};
    words.insert(words.end(), postgres::kOnlyFiles.begin(), postgres::kOnlyFiles.end());
    // A restore empties the spool, in which the live server's archiver is at work.
    words.push_back("--spool-path=" + own_files());
    if (in_background_) words.push_back("--process-max=1");
    const auto restored =
        co_await pgbackrest_.run_despite_invalid_pages(std::move(words), kLongestRecovery, {mark()});
    if (!restored) co_return fail(ErrorCode::unavailable, restored.error().message);
    PGHERD_CO_CHECK(postgres::remove_pgbackrest_recovery(identity, place_));
    PGHERD_CO_CHECK(prepare());
    // Fetching ahead needs the same lock as archiving, so this instance has a lock of its own.
    co_return plan_wal_fetch(
        identity, own_files(),
        pgbackrest_.words({"--pg1-path=" + place_, "--lock-path=" + own_files(), "archive-get"}), route,
        repositories);
}

Async<postgres::Parameters> Draft::limits() const {
    PGHERD_CO_TRY(const auto identity, tools_.identity());
    PGHERD_CO_TRY(const postgres::Binaries programs, binaries());
    PGHERD_CO_TRY(const auto control, co_await postgres::read_controldata(identity, programs, place_));
    co_return postgres::Parameters(control.limits.begin(), control.limits.end());
}

// What was altered in the cluster of the backup waits until the end: it could override the settings of the
// recovery, or archive WAL to the cluster's own archive.
Status Draft::prepare() const {
    PGHERD_CHECK(tools_.write_file(place_ + "/recovery.signal", ""));
    PGHERD_CHECK(tools_.make_directory(own_files()));
    PGHERD_CHECK(confine_copied_wal());
    PGHERD_CHECK(move_if_there(place_ + kAltered, own_files() + kAltered));
    return tools_.write_file(own_files() + "/hba.conf", "local all all trust\n");
}

// All settings are in a file of their own, so that nothing of them is left in the instance. The address is a
// socket in a directory that nobody else can enter.
Status Draft::configure(postgres::Parameters settings, int program) const {
    settings.insert_or_assign("restore_command", fetch_command(program));
    const postgres::Parameters own{{"hot_standby", "off"},
                                   {"listen_addresses", ""},
                                   {"unix_socket_directories", place_},
                                   {"port", "5432"},
                                   {"hba_file", own_files() + "/hba.conf"},
                                   {"allow_in_place_tablespaces", "on"},
                                   {"recovery_init_sync_method", "syncfs"},
                                   // WAL of the new timeline waits here until the instance has taken over.
                                   {"archive_mode", "on"},
                                   {"archive_command", ""},
                                   // Subscriptions would take the changes that the cluster's own are waiting
                                   // for, and the workers of extensions would run the cluster's jobs again.
                                   {"max_logical_replication_workers", "0"},
                                   {"max_worker_processes", "0"},
                                   {"autovacuum", "off"}};
    for (const auto& [name, value] : own) settings[name] = value;
    return tools_.write_file(configuration_, postgres::conf_lines(settings));
}

// A backup that was made with `archive-copy` brings WAL, which PostgreSQL reads if the archive lacks it.
Status Draft::confine_copied_wal() const {
    std::set<std::string> segments;
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(place_ + "/pg_wal", error))
        if (care::WalFile::named(entry.path().filename().string())) segments.insert(entry.path().string());
    if (error) return fail(fmt::format("cannot read {}/pg_wal: {}", place_, error.message()));
    const std::string notes = own_files() + "/copied";
    PGHERD_CHECK(tools_.make_directory(notes));
    for (const std::string& segment : segments) PGHERD_CHECK(postgres::confine_wal_file(segment, notes));
    return {};
}

// This program is called by a descriptor, as PostgreSQL's user may have no way to its file. The shell's codes
// for a program that it cannot run make PostgreSQL give up.
std::string Draft::fetch_command(int program) const {
    return fmt::format(R"(/proc/self/fd/{} fetch-wal %f "%p" {})", program,
                       postgres::command_word(own_files()));
}

Status Draft::remove_own_files() const {
    PGHERD_CHECK(move_if_there(own_files() + kAltered, place_ + kAltered));
    return remove_tree(own_files());
}

// After SIGQUIT the postmaster ends its children, and gives its shared memory back.
Async<std::string> Draft::run(postgres::Parameters settings, Work work) const {
    using namespace asio::experimental::awaitable_operators;
    const Descriptor program(::open("/proc/self/exe", O_PATH | O_CLOEXEC));
    if (!program) co_return fail(fmt::format("cannot open own executable: {}", std::strerror(errno)));
    PGHERD_CO_CHECK(configure(std::move(settings), program.get()));
    PGHERD_CO_TRY(const auto identity, tools_.identity());
    PGHERD_CO_TRY(const postgres::Binaries programs, binaries());
    const postgres::ChildSpec spec{
        .argv = politely({programs.path("postgres"), "-D", place_, "--config-file=" + configuration_}),
        .environment = environment(identity, {}),
        .end_signal = SIGQUIT,
        .inherited_fd = program.get()};
    bool ended = false, recovered = false;
    // NOLINTNEXTLINE(*-capturing-lambda-coroutines): each call is awaited while the lambda lives
    const auto serve = [&]() -> Async<postgres::ChildResult> {
        auto result = co_await postgres::run_child(identity, spec, after(kLongestRecovery));
        ended = true;
        co_return result;
    };
    const auto [server, worked] = co_await (serve() && work_and_stop(ended, recovered, work));
    if (!server) co_return std::unexpected(server.error());
    if (!work && server->succeeded()) co_return server->output;
    if (worked && server->succeeded()) {
        PGHERD_CO_CHECK(co_await postgres::end_processes_with(mark()));
        PGHERD_CO_CHECK(postgres::move_tablespaces_out(place_, tablespaces_));
        PGHERD_CO_CHECK(remove_own_files());
        co_return server->output;
    }
    if (recovered && !worked) co_return std::unexpected(worked.error());
    if (server->output.contains(kWalEnded)) co_return fail(ErrorCode::not_found, std::string(kWalEnded));
    if (server->output.contains(kTooYoung)) co_return fail(ErrorCode::conflict, std::string(kTooYoung));
    const std::string fatal = last_fatal(server->output);
    co_return fail("recovery failed: " + (!fatal.empty() ? fatal
                                          : !worked      ? worked.error().message
                                                         : server->describe()));
}

std::string Draft::session_settings() const {
    const int major = postgres::data_version(place_).value_or(0).value_or(0);
    return sql::superuser_settings() + sql::newer_superuser_settings(major);
}

// Whoever has made the cluster may have called its superuser otherwise: `operator` is that of Canonical's
// charm.
Async<std::unique_ptr<sql::Connection>> Draft::connect() const {
    const std::string& own = tools_.settings.agent.postgres.superuser.username;
    Error why;
    const std::array names{own, std::string("postgres"), std::string("operator")};
    for (const std::string& name : names) {
        auto session = co_await sql::Connection::open({{"host", place_},
                                                       {"port", "5432"},
                                                       {"user", name},
                                                       {"dbname", "postgres"},
                                                       {"options", session_settings()}},
                                                      after(1min));
        if (session) co_return session;
        if (name == own) why = std::move(session).error();
    }
    co_return std::unexpected(std::move(why));
}

Async<void> Draft::make_superuser(sql::Connection& session) const {
    const std::string& name = tools_.settings.agent.postgres.superuser.username;
    PGHERD_CO_TRY(
        const auto known,
        co_await session.query("SELECT FROM pg_roles WHERE rolname = " + quote_literal(name), after(1min)));
    if (known.rows.empty())
        PGHERD_CO_CHECK(co_await session.query(
            fmt::format("CREATE ROLE {} SUPERUSER LOGIN", quote_identifier(name)), after(1min)));
    co_return Status{};
}

Async<void> Draft::set_passwords(sql::Connection& session, std::vector<Credentials> users) const {
    for (const Credentials& user : users) {
        if (user.username.empty() || user.password.empty()) continue;
        PGHERD_CO_TRY(const std::string password, session.encrypt_password(user.username, user.password));
        PGHERD_CO_CHECK(
            co_await session.query(fmt::format("ALTER ROLE {} PASSWORD {}", quote_identifier(user.username),
                                               quote_literal(password)),
                                   after(1min)));
    }
    co_return Status{};
}

// pg_amcheck passes over a database that allows no connections, and installs its extension in all others. No
// setting and no event trigger of theirs has a say in that.
Async<std::string> Draft::find_corruption(sql::Connection& session) const {
    PGHERD_CO_CHECK(co_await session.query(
        "UPDATE pg_database SET datallowconn = true WHERE NOT datallowconn AND datname <> 'template0'",
        after(1min)));
    PGHERD_CO_TRY(const auto identity, tools_.identity());
    PGHERD_CO_TRY(const postgres::Binaries programs, binaries());
    const std::string settings = session_settings() + " -c session_replication_role=replica";
    const std::string& superuser = tools_.settings.agent.postgres.superuser.username;
    PGHERD_CO_TRY(
        const auto result,
        co_await postgres::run_child(
            identity,
            {.argv = politely({programs.path("pg_amcheck"), "--host=" + place_, "--port=5432",
                               "--username=" + superuser, "--no-password", "--all", "--install-missing"}),
             .environment = environment(identity, {"PGOPTIONS=" + settings})},
            after(kLongestRecovery)));
    constexpr int kFoundCorruption = 2 << 8;  // as a wait status
    const std::string why = result.succeeded() ? "" : "pg_amcheck " + result.describe();
    if (!why.empty() && result.status != kFoundCorruption) co_return fail(why);
    co_return why;
}

Async<void> Draft::work_and_stop(const bool& ended, bool& recovered, const Work& work) const {
    while (true) {
        if (ended) co_return fail("PostgreSQL exited");
        const auto lock = postgres::read_lock_file(place_);
        if (work && lock && *lock && (*lock)->status == "ready") break;
        co_await pause_for(kLookForDraft);
    }
    const auto session = co_await connect();
    recovered = session.has_value();
    const Status done = session ? co_await work(**session) : std::unexpected(session.error());
    const auto lock = postgres::read_lock_file(place_);
    if (lock && *lock) ::kill((*lock)->pid, SIGINT);
    co_return done;
}

}  // namespace pgherd::steward
