#include "postgres/operations/rewinding.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "postgres/config/rendering.h"
#include "postgres/formats/rewind_relay.h"
#include "postgres/host/child.h"
#include "postgres/host/datadir.h"
#include "postgres/operations/copy_progress.h"
#include "postgres/server/tablespace_watch.h"
#include "postgres/wal/common_wal.h"
#include "postgres/wal/wal_files.h"

namespace pgherd::postgres {

namespace {

// Looks for words in output that comes in pieces, and remembers that it has seen them.
class Watchword {
  public:
    explicit Watchword(std::string_view words) : words_(words) {}
    void read(std::string_view piece) {
        tail_ += piece;
        seen_ = seen_ || tail_.find(words_) != std::string::npos;
        if (tail_.size() > words_.size()) tail_.erase(0, tail_.size() - words_.size());
    }
    bool seen() const { return seen_; }

  private:
    std::string words_;
    std::string tail_;
    bool seen_ = false;
};

// These are libpq's words under LC_ALL=C.
bool lost_its_connection(std::string_view output) {
    static constexpr std::string_view kWords[] = {
        "connection to server", "server closed the connection",   "could not receive data from server",
        "could not send data",  "no connection to the server",    "could not connect to server",
        "SSL SYSCALL error",    "SSL connection has been closed", "terminating connection"};
    return std::ranges::any_of(
        kWords, [&](std::string_view words) { return output.find(words) != std::string_view::npos; });
}

// pg_rewind reads the source's timeline from its last checkpoint. On a standby leader, that checkpoint stays
// on the former timeline until the next restartpoint.
Async<void> make_restartpoint(const AgentConfig& config, const Upstream& source) {
    const Credentials& user = config.postgres.superuser;
    auto parameters = replication_conninfo(config, source);
    parameters["user"] = user.username;
    parameters["password"] = user.password;
    parameters["dbname"] = "postgres";
    add_options(parameters, user, source);
    const Instant deadline = after(std::chrono::minutes(5));
    PGHERD_CO_TRY(const auto session,
                  co_await sql::Connection::open(std::move(parameters), after(std::chrono::seconds(5))));
    PGHERD_CO_TRY(const sql::Table role,
                  co_await session->query("SELECT pg_catalog.pg_is_in_recovery() AS standby", deadline));
    if (role.at(0, "standby") == "t") PGHERD_CO_CHECK(co_await session->query("CHECKPOINT", deadline));
    co_return Status{};
}

}  // namespace

Async<void> Rewinding::reach_for_rewind(const Upstream& source) {
    const auto session = co_await sessions_.log_in_as_rewind(source);
    if (!session)
        co_return fail(ErrorCode::unavailable, fmt::format("cannot rewind to {}:{}: {}", source.host,
                                                           source.port, session.error().message));
    co_return Status{};
}

Result<std::vector<std::string>> Rewinding::rewind_command(const std::string& source) const {
    PGHERD_TRY(const Binaries programs, host_.binaries());
    // pg_rewind puts this path into restore_command for %p, unquoted. So it runs in the data directory, where
    // the server runs that command, too.
    std::vector<std::string> argv{programs.path("pg_rewind"), "--target-pgdata=.",
                                  "--source-server=" + source, "--progress", "--no-sync"};
    if (settings_.in_effect().parameters.contains("restore_command")) argv.push_back("--restore-target-wal");
    if (host_.config_dir() != host_.data_dir() && programs.major() >= 15)
        argv.push_back("--config-file=" + host_.config_dir() + "/postgresql.conf");
    const auto& options = host_.config().postgres.rewind_options;
    argv.insert(argv.end(), options.begin(), options.end());
    return argv;
}

// pg_rewind names what it will copy before it writes anything. If it fails earlier, the directory is
// unchanged, and the journal goes. Then the error tells whether the source was out of reach or pg_rewind
// cannot do it (`invalid`).
Async<void> Rewinding::run_rewind(const Upstream& source, const std::string& conninfo,
                                  const Postgres::Progress& progress) {
    PGHERD_CO_TRY(auto argv, rewind_command(conninfo));
    replay_.forget();  // a former server may have left the archive skipped
    Watchword writes("need to copy");
    const auto result = co_await run_child(
        host_.identity(),
        {.argv = std::move(argv),
         .environment =
             files_.filling_environment({"PGPASSFILE=" + password_file_path(host_.config()), "LC_ALL=C"}),
         .working_directory = host_.data_dir(),
         .on_output =
             [&writes, report = reporter(progress)](std::string_view piece) {
                 writes.read(piece);
                 report(piece);
             }},
        after(kCopyLimit));
    if (result && result->succeeded()) co_return Status{};
    const std::string why = fmt::format("cannot rewind to {}:{}: {}", source.host, source.port,
                                        result ? "pg_rewind " + result->describe() : result.error().message);
    if (writes.seen()) co_return fail(why);
    PGHERD_CO_CHECK(co_await host_.sync_data());  // its crash recovery runs without fsync
    PGHERD_CO_CHECK(clear_journal(host_.data_dir()));
    if (!result || lost_its_connection(result->output)) co_return fail(ErrorCode::unavailable, why);
    const auto reached = co_await reach_for_rewind(source);
    co_return fail(reached ? ErrorCode::invalid : ErrorCode::unavailable, why);
}

// pg_rewind would copy all of the source's pg_wal: what is here already, and what is only kept for reuse.
Async<void> Rewinding::rewind_without_common_wal(const Upstream& source, const Postgres::Progress& progress) {
    const auto history = co_await histories_.upstream_history(source, after(std::chrono::seconds(5)));
    auto session = co_await sessions_.log_in_as_rewind(source);
    const auto prepare = [&]() -> Result<std::pair<RewindRelay, UnwantedWal>> {
        if (!history || !session) return std::unexpected(history ? session.error() : history.error());
        PGHERD_TRY(RewindRelay relay, RewindRelay::open(std::move(*session), host_.identity().uid));
        PGHERD_TRY(auto common, common_wal_files(host_.data_dir(), *control_.last(), history->switchpoints,
                                                 history->timeline));
        PGHERD_TRY(std::string last, wal_file_name(host_.data_dir(), {history->timeline, history->position}));
        PGHERD_CHECK(keep_wal(host_.identity(), host_.data_dir(), common));
        return std::pair(std::move(relay), UnwantedWal{std::move(common), std::move(last)});
    };
    auto prepared = prepare();
    if (!prepared) {
        log_.warning("rewind", "pg_rewind will copy all WAL files: " + prepared.error().message);
        co_return co_await run_rewind(source, sql::conninfo_text(sessions_.rewind_conninfo(source)),
                                      progress);
    }
    const std::string conninfo = prepared->first.conninfo();
    Tasks relaying(runtime_.loop().context());
    const std::unique_ptr<Tasks, void (*)(Tasks*)> closes(&relaying, [](Tasks* tasks) { tasks->close(); });
    relaying.spawn(RewindRelay::serve(std::move(prepared->first), std::move(prepared->second)));
    PGHERD_CO_CHECK(co_await run_rewind(source, conninfo, progress));
    co_return put_kept_wal_back(host_.identity(), host_.data_dir());
}

Async<void> Rewinding::rewind_in_place(const Upstream& source, const Postgres::Progress& progress) {
    PGHERD_CO_TRY(const bool was_standby, is_there(host_.data_dir() + "/standby.signal"));
    // After a crash, pg_rewind starts the server in single-user mode, which needs the lock file's place.
    PGHERD_CO_CHECK(files_.remove_former_locks());
    PGHERD_CO_CHECK(write_journal(host_.identity(), host_.data_dir(), "rewind"));
    // Single-user mode refuses to start a standby. The file is back before the server is started.
    if (auto removed = remove_file(host_.data_dir() + "/standby.signal"); !removed) {
        PGHERD_CO_CHECK(clear_journal(host_.data_dir()));
        co_return removed;
    }
    if (progress) progress("rewinding");
    if (settings_.dynamic().standby_cluster)
        if (const Status made = co_await make_restartpoint(host_.config(), source); !made)
            log_.warning("rewind", made.error().message);
    Status done = co_await rewind_without_common_wal(source, progress);
    if (const Status dropped = co_await files_.remove_files(drop_rewind_scratch); !dropped)
        log_.warning("rewind", dropped.error().message);
    if (done) done = co_await files_.sync_copy(host_.data_dir());
    if (done || was_standby)
        PGHERD_CO_CHECK(write_file(host_.identity(), host_.data_dir() + "/standby.signal", ""));
    co_return done;
}

Async<void> Rewinding::rewind(Upstream source, Postgres::Progress progress) {
    PGHERD_CO_CHECK(co_await files_.take_directory("rewind"));
    PGHERD_CO_CHECK(host_.check_complete("rewind"));
    // Single-user mode, in which pg_rewind would run crash recovery, damages an instance that starts from a
    // backup.
    PGHERD_CO_TRY(const bool from_backup, starts_from_backup(host_.data_dir()));
    if (from_backup)
        co_return fail(
            ErrorCode::invalid,
            "cannot rewind: the instance has not finished starting from a backup (backup_label exists)");
    PGHERD_CO_CHECK(files_.check_volumes());
    PGHERD_CO_CHECK(avoid_shared_tablespaces(host_));
    configuration_.set_spec(StartSpec{.standby = true, .upstream = source});
    PGHERD_CO_CHECK(co_await control_.read());
    PGHERD_CO_CHECK(co_await configuration_.write_for_rewind());
    PGHERD_CO_CHECK(co_await passwords_.drop_refused_passwords(source, after(std::chrono::seconds(5))));
    PGHERD_CO_CHECK(co_await reach_for_rewind(source));
    PGHERD_CO_CHECK(host_.binaries());
    const auto suffices = co_await histories_.set_own_wal_aside(source);
    if (!suffices) log_.warning("rewind", suffices.error().message);
    if (suffices.value_or(false)) co_return co_await configuration_.write();
    bool copied = false;
    if ((co_await copy_is_quicker(source)).value_or(false)) {
        log_.info("rewind",
                  "the database is small compared to its WAL, so it is re-cloned instead of rewound");
        if (const Status replaced = co_await replace_by_copy(source, progress); !replaced)
            log_.warning("rewind", replaced.error().message);
        PGHERD_CO_TRY(copied, starts_from_backup(host_.data_dir()));
        PGHERD_CO_CHECK(co_await files_.remove_files(drop_rewind_scratch));
    }
    if (!copied) PGHERD_CO_CHECK(co_await rewind_in_place(source, progress));
    PGHERD_CO_CHECK(settings_.forget_kept_settings());
    PGHERD_CO_CHECK(co_await configuration_.write());
    control_.forget();
    process_.set_crashed(false);
    PGHERD_CO_CHECK(clear_journal(host_.data_dir()));
    // The standby is consistent only when it has read a record behind the source's position. An idle source
    // that has just switched its WAL file would write none for a long time.
    if (const auto session = co_await sessions_.log_in_as_rewind(source))
        static_cast<void>(
            co_await (*session)->query("SELECT pg_catalog.txid_current()", after(std::chrono::seconds(5))));
    co_return Status{};
}

}  // namespace pgherd::postgres
