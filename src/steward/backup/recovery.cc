#include "steward/backup/recovery.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/backups/diagnosis.h"
#include "postgres/host/child.h"
#include "postgres/host/datadir.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kStatement = 10min;

// The limits are written into the WAL at the promotion, and standbys refuse to follow a primary whose limits
// are above theirs. So they are no higher than they must be. Without track_commit_timestamp the times of all
// commits would be erased. Libraries replay their own WAL records, and some extensions fail without them.
constexpr std::array<std::string_view, 11> kNeeded{"max_connections",
                                                   "max_wal_senders",
                                                   "max_prepared_transactions",
                                                   "max_locks_per_transaction",
                                                   "wal_level",
                                                   "wal_log_hints",
                                                   "wal_keep_size",
                                                   "track_commit_timestamp",
                                                   "shared_preload_libraries",
                                                   "dynamic_library_path",
                                                   "extension_control_path"};

// The name of a library's setting has a dot.
bool is_needed(const std::string& name) {
    return name.contains('.') || std::ranges::count(kNeeded, name) > 0;
}

// DROP DATABASE removes the files before it commits, and a recovery to a time stops only at a commit.
constexpr const char* kHalfDropped = R"(
SELECT coalesce(to_char(pg_last_xact_replay_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US+00'), '')
         AS last_commit,
       EXISTS (SELECT FROM pg_database WHERE datconnlimit = -2 OR pg_database_size(oid) = 0) AS half_dropped)";

// From "recovery stopping before commit of transaction 735, time …". Empty if the log has no such line.
std::string transaction_stopped_at(const std::string& log) {
    constexpr std::string_view kWords = " of transaction ";
    const auto line = log.rfind("recovery stopping before ");
    const auto at = line == std::string::npos ? line : log.find(kWords, line);
    if (at == std::string::npos) return {};
    const auto begin = at + kWords.size();
    return log.substr(begin, log.find(',', begin) - begin);
}

// CREATE TABLESPACE makes its directory before it commits, and pgBackRest fails at one that the catalog
// lacks.
Async<void> remove_uncommitted_tablespaces(sql::Connection& session, std::string place) {
    PGHERD_CO_TRY(const auto found,
                  co_await session.query("SELECT name FROM pg_ls_dir('pg_tblspc') AS name EXCEPT "
                                         "SELECT oid::text FROM pg_tablespace",
                                         after(kStatement)));
    for (std::size_t row = 0; row < found.rows.size(); ++row)
        PGHERD_CO_CHECK(remove_tree(place + "/pg_tblspc/" + found.at(row, "name")));
    co_return Status{};
}

// DROP TABLESPACE removes its directory before it commits. The tablespace was empty by then.
Async<void> make_missing_tablespaces(sql::Connection& session, const Draft& draft) {
    PGHERD_CO_TRY(const auto found, co_await session.query(R"(
        SELECT format('%s/PG_%s_%s', oid, current_setting('server_version_num')::int / 10000, catalog_version_no) AS path
          FROM pg_tablespace, pg_control_system() WHERE spcname NOT IN ('pg_default', 'pg_global'))",
                                                           after(kStatement)));
    for (std::size_t row = 0; row < found.rows.size(); ++row)
        PGHERD_CO_CHECK(draft.tools().make_directory(draft.place() + "/pg_tblspc/" + found.at(row, "path")));
    co_return Status{};
}

Async<WallTime> in_utc(WallTime local, const std::string& zone) {
    const postgres::Identity own;
    const std::string shown = to_iso_with_blank(local).substr(0, 19);
    PGHERD_CO_TRY(const auto result, co_await postgres::run_child(
                                         own,
                                         {.argv = {"/bin/date", "--date=" + shown, "+%s"},
                                          .environment = postgres::tool_environment(own, {"TZ=:" + zone})},
                                         after(10s)));
    const auto seconds = parse_int(trim(result.output));
    if (!result.succeeded() || !seconds) co_return invalid("date " + result.describe());
    co_return WallTime(std::chrono::seconds(*seconds)) + local.time_since_epoch() % 1s;
}

}  // namespace

Recovery::Recovery(Draft& draft, const std::vector<care::Repository>& repositories, Job job)
    : draft_(draft), repositories_(repositories), job_(std::move(job)) {
    std::erase_if(job_.settings, [](const auto& setting) { return !is_needed(setting.first); });
}

Async<Recovery::Arrival> Recovery::run(std::vector<care::Route> routes) {
    care::Itinerary itinerary(routes);
    while (const auto route = itinerary.next()) {
        const Status done = co_await follow(*route);
        if (!done) {
            itinerary.failed(*route, setback_of(*route, done.error()));
            continue;
        }
        Arrival arrival{route->target.text, ""};
        if (route->backup.damaged)
            arrival.note = fmt::format(
                "backup {} has pages with invalid checksums, so some tables or indexes are "
                "damaged",
                route->backup.label);
        else if (!itinerary.damage().empty())
            arrival.note =
                fmt::format("backup {} was used because {}", route->backup.label, itinerary.damage().front());
        co_return arrival;
    }
    co_return std::unexpected(itinerary.why());
}

WalFetchOutcome Recovery::note_damaged_wal() {
    WalFetchOutcome outcome = draft_.wal_outcome();
    for (const auto& [repository, file] : outcome.damaged)
        findings_[{repository, file.name()}] = {"its content does not match its checksum"};
    return outcome;
}

care::Setback Recovery::unreadable_backup(const care::BackupSeen& backup, const Error& error) {
    using Cause = care::Setback::Cause;
    if (care::failed_to_write(error.message)) return {Cause::hopeless, {ErrorCode::failed, error.message}};
    const care::Fault fault = care::fault_in(error.message);
    if (fault == care::Fault::corrupt && backup.good())
        findings_[{backup.repository, backup.label}] = {error.message};
    const auto repository = std::ranges::find(repositories_, backup.repository, &care::Repository::number);
    return {fault == care::Fault::unreachable ? Cause::repository : Cause::backup,
            {ErrorCode::failed, fmt::format("backup {} cannot be read from {}: {}", backup.label,
                                            repository->title(), error.message)}};
}

care::Setback Recovery::setback_of(const care::Route& route, Error error) {
    using Cause = care::Setback::Cause;
    if (!fetched_ && error.code == ErrorCode::unavailable) return unreadable_backup(route.backup, error);
    if (error.code == ErrorCode::invalid) return {Cause::hopeless, std::move(error)};
    if (const WalFetchOutcome wal = note_damaged_wal(); wal.unreadable) {
        const Lsn end = wal.unreadable->begin(route.segment_size);
        const std::string hint =
            route.target.kind == care::Target::Kind::latest && end > route.backup.end.lsn
                ? fmt::format("; specify {} to restore as much as possible", to_string(end))
                : "";
        return {Cause::wal, {ErrorCode::failed, wal.why + hint}, *wal.unreadable};
    }
    const Cause cause = !fetched_                            ? Cause::unknown
                        : error.code == ErrorCode::not_found ? Cause::absent
                        : error.code == ErrorCode::conflict  ? Cause::too_young
                                                             : Cause::unknown;
    return {cause, std::move(error)};
}

// The cluster may have raised a limit after the backup, and used it.
Async<void> Recovery::follow(const care::Route& route) {
    while (true) {
        last_commit_.reset();
        PGHERD_CO_CHECK(co_await fetch(route));
        const Status done = co_await recover(route);
        if (last_commit_) co_return co_await stop_at_last_commit(route);
        if (done || done.error().code != ErrorCode::failed || !(co_await raise_limits()).value_or(false))
            co_return done;
    }
}

Async<void> Recovery::fetch(const care::Route& route) {
    job_.progress("restoring backup " + route.backup.label);
    fetched_ = false;
    PGHERD_CO_CHECK(co_await draft_.fetch(route, repositories_, job_.tablespaces));
    fetched_ = true;
    PGHERD_CO_CHECK(co_await raise_limits());
    co_return job_.prepare(route);
}

Async<bool> Recovery::raise_limits() {
    PGHERD_CO_TRY(const postgres::Parameters limits, co_await draft_.limits());
    bool raised = false;
    for (const auto& [name, value] : limits) {
        std::string& present = job_.settings[name];
        if (parse_int(value).value_or(0) <= parse_int(present).value_or(-1)) continue;
        present = value;
        raised = true;
    }
    co_return raised;
}

Async<std::string> Recovery::start(postgres::Parameters recovery, Draft::Work work) const {
    recovery.insert(job_.settings.begin(), job_.settings.end());
    return draft_.run(std::move(recovery), std::move(work));
}

Async<void> Recovery::check_and_work(sql::Connection& session, const care::Route& route, bool found_target) {
    if (const WalFetchOutcome wal = note_damaged_wal();
        wal.unreadable && !found_target && route.target.kind != care::Target::Kind::time)
        co_return fail(wal.why);
    PGHERD_CO_TRY(const Timeline begun, postgres::newest_timeline(draft_.place()));
    PGHERD_CO_TRY(const auto history, postgres::read_history(draft_.place(), begun));
    if (history.empty()) co_return fail("cannot determine where recovery ended");
    PGHERD_CO_CHECK(care::check_end(route, history.back().lsn, found_target));
    PGHERD_CO_CHECK(co_await remove_uncommitted_tablespaces(session, draft_.place()));
    PGHERD_CO_CHECK(co_await make_missing_tablespaces(session, draft_));
    co_return co_await job_.work(session);
}

// A first recovery to a time notes a database that is half dropped. The second one must have the same
// commits.
Async<void> Recovery::at_target(sql::Connection& session, const care::Route& route) {
    if (route.target.kind == care::Target::Kind::time) {
        PGHERD_CO_TRY(const auto state, co_await session.query(kHalfDropped, after(kStatement)));
        const std::string last = state.at(0, "last_commit");
        if (last_commit_ ? last != *last_commit_ : state.at(0, "half_dropped") == "t") {
            last_commit_ = last;
            co_return invalid(fmt::format("a database was being dropped at {}; specify an earlier target",
                                          route.target.text));
        }
    }
    co_return co_await check_and_work(session, route, route.target.kind != care::Target::Kind::latest);
}

// PostgreSQL finds a time only by the first commit after it. If the repository vouches that there is none,
// the end of the WAL is the state at that time.
Async<void> Recovery::recover(const care::Route& route) {
    const care::Target& target = route.target;
    job_.progress("recovering to " + target.text);
    bool arrived = false;
    const auto done = co_await start(care::recovery_settings(target, route), [&](sql::Connection& session) {
        arrived = true;
        return at_target(session, route);
    });
    if (done) co_return Status{};
    if (arrived || done.error().code != ErrorCode::not_found || !route.enough)
        co_return std::unexpected(done.error());
    PGHERD_CO_CHECK(co_await start(care::recovery_settings({}, route), [&](sql::Connection& session) {
        return check_and_work(session, route, false);
    }));
    co_return Status{};
}

// PostgreSQL can stop right behind a commit only by its transaction's ID, and tells that ID when it stops in
// front of the commit. If the backup has that commit already, the recovery ends where the backup does.
Async<void> Recovery::stop_at_last_commit(const care::Route& route) {
    const care::Target& target = route.target;
    const std::string last = last_commit_.value_or("");
    PGHERD_CO_CHECK(co_await fetch(route));
    job_.progress(fmt::format("recovering to the last commit before {}, because a DROP DATABASE follows it",
                              target.text));
    care::Target stop{.kind = care::Target::Kind::backup};
    if (!last.empty()) {
        auto settings = care::recovery_settings({.kind = care::Target::Kind::time, .text = last}, route);
        settings["recovery_target_inclusive"] = "off";
        settings["recovery_target_action"] = "shutdown";
        const auto log = co_await start(std::move(settings), {});
        if (!log && log.error().code != ErrorCode::conflict) co_return std::unexpected(log.error());
        if (log) stop = {.kind = care::Target::Kind::transaction, .text = transaction_stopped_at(*log)};
    }
    PGHERD_CO_CHECK(co_await start(care::recovery_settings(stop, route),
                                   [&](sql::Connection& session) { return at_target(session, route); }));
    co_return Status{};
}

Async<postgres::Parameters> settings_of_server(const Tools& tools) {
    PGHERD_CO_TRY(const auto answer,
                  co_await tools.query("SELECT name, setting FROM pg_settings WHERE name NOT LIKE '%.%' OR "
                                       "source = 'configuration file'",
                                       10s));
    postgres::Parameters settings;
    for (std::size_t row = 0; row < answer.rows.size(); ++row)
        settings[to_lower(answer.at(row, "name"))] = answer.at(row, "setting");
    co_return settings;
}

// The hour before and the hour after show whether the clocks were changed, so that the time is not unique.
Async<care::Target> read_target(std::string text, WallTime now) {
    PGHERD_CO_TRY(const care::Target target, care::parse_target(text, now));
    if (target.zone.empty()) co_return target;
    if (std::error_code ignored;
        !std::filesystem::is_regular_file("/usr/share/zoneinfo/" + target.zone, ignored))
        co_return invalid(
            fmt::format("time zone {} is not recognized on this machine; specify an offset, such as +02:00",
                        target.zone));
    const auto earlier = co_await in_utc(target.time - 1h, target.zone);
    const auto later = co_await in_utc(target.time + 1h, target.zone);
    if (!earlier || !later || *later - *earlier != 2h)
        co_return invalid(fmt::format(
            "the time is too close to a clock change in time zone {}; specify an offset, such as +02:00",
            target.zone));
    co_return care::time_target(*earlier + 1h);
}

Async<void> check_absent(sql::Connection& session, Care care) {
    PGHERD_CO_TRY(const auto there,
                  co_await session.query("SELECT 'databases' AS kind, datname AS name FROM "
                                         "pg_database UNION ALL SELECT 'users', rolname FROM pg_roles",
                                         after(kStatement)));
    std::vector<std::string> doomed;
    for (std::size_t row = 0; row < there.rows.size(); ++row) {
        const std::string kind = there.at(row, "kind"), name = there.at(row, "name");
        if (kind == "users" ? care.users[name].absent : care.databases[name].absent)
            doomed.push_back(kind + "." + name);
    }
    if (doomed.empty()) co_return Status{};
    co_return invalid(
        fmt::format("nothing was restored: the configuration has `absent: true` for {}, which would be "
                    "dropped again immediately. Remove that from the configuration first",
                    join(doomed, " and ")));
}

Async<std::uint32_t> next_transaction(sql::Connection& session) {
    PGHERD_CO_TRY(
        const auto answer,
        co_await session.query("SELECT pg_snapshot_xmax(pg_current_snapshot()) AS next", after(kStatement)));
    PGHERD_CO_TRY(const std::uint64_t next, parse_uint(answer.at(0, "next")));
    co_return static_cast<std::uint32_t>(next);
}

}  // namespace pgherd::steward
