#include "steward/backup/backup_run.h"

#include <algorithm>

#include <fmt/format.h>

#include "steward/backup/survey.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestBackup = 24h * 7;

// The last "12.3%" in a piece of pgBackRest's output.
std::optional<std::string> percentage(std::string_view output) {
    const auto end = output.rfind('%');
    if (end == std::string_view::npos) return std::nullopt;
    const auto begin = output.find_last_not_of("0123456789.", end - 1);
    return std::string(output.substr(begin == std::string_view::npos ? 0 : begin + 1, end - begin));
}

// pgBackRest refuses a backup while pg_control names a former timeline, and the first checkpoint after a
// promotion is spread out. The backup would begin with an immediate checkpoint anyway.
Async<void> checkpoint_on_new_timeline(const Tools& tools, std::function<void(std::string)> progress) {
    const Instant deadline = after(20s);
    PGHERD_CO_TRY(const auto session, co_await tools.connect("postgres", deadline));
    PGHERD_CO_TRY(const auto behind, co_await session->query(R"(SELECT 1 FROM pg_control_checkpoint()
        WHERE timeline_id <> ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int)",
                                                             deadline));
    if (behind.rows.empty()) co_return Status{};
    progress("waiting for the first checkpoint on the new timeline");
    PGHERD_CO_CHECK(co_await session->query("CHECKPOINT", after(1h)));
    co_return Status{};
}

}  // namespace

Async<Achievement> BackupRun::run(int repository, care::DueBackup backup, SituationPtr now) {
    PGHERD_CO_CHECK(co_await check_database_names(tools_));
    PGHERD_CO_CHECK(co_await checkpoint_on_new_timeline(tools_, progress_));
    PGHERD_CO_CHECK(co_await read_somebodys_files(repository, backup, *now));
    PGHERD_CO_TRY(care::BackupSeen made, co_await newest(repository));
    PGHERD_CO_TRY(made.flaw, co_await Survey(pgbackrest_).flaw_of(repository, made.label));
    if (!made.good()) co_return fail(made.why_useless());
    PGHERD_CO_CHECK(
        co_await pgbackrest_.run({"expire", fmt::format("--repo={}", repository)}, kLongestBackup));
    // The recovery window must have begun when people are told.
    co_await pause_for(std::clamp<Duration>(made.restorable_from() - tools_.loop.clock().wall(), 0s, 1s));
    co_return Achievement{fmt::format("{} backup {} is complete", care::to_string(made.kind), made.label),
                          made.label};
}

// pgBackRest writes the name of each database into a line of the manifest, as it is.
Async<void> check_database_names(const Tools& tools) {
    const Instant deadline = after(20s);
    PGHERD_CO_TRY(const auto session, co_await tools.connect("postgres", deadline));
    PGHERD_CO_TRY(
        const auto found,
        co_await session->query(R"(SELECT replace(replace(quote_ident(datname), '\', '\\'), E'\n', '\000A')
                                             AS name FROM pg_database WHERE strpos(datname, E'\n') > 0)",
                                deadline));
    if (found.rows.empty()) co_return Status{};
    co_return invalid(
        fmt::format("backup skipped: pgBackRest cannot restore a database whose name contains a line break. "
                    "Rename it with ALTER DATABASE U&{} RENAME TO …",
                    found.at(0, "name")));
}

Async<void> BackupRun::read_somebodys_files(int repository, const care::DueBackup& backup,
                                            const Situation& now) {
    const std::string what = fmt::format("{} backup", care::to_string(backup.kind));
    const auto standby = (co_await source_.find(now)).value_or(std::nullopt);
    const std::string from = standby ? standby->name : "the primary";
    tools_.log.info("backup", fmt::format("starting {} from {}: {}", what, from, backup.why));
    progress_(what + " from " + from);
    const Status made =
        co_await read_files(repository, backup.kind, standby ? standby->options : std::vector<std::string>{});
    if (made) co_return made;
    // Whose files are read makes no difference to the archive.
    if (is_archive_timeout(made.error())) {
        const std::string trouble = pgbackrest_.archive_trouble();
        co_return trouble.empty() ? made
                                  : fail("the WAL required by the backup was not archived: " + trouble);
    }
    if (!standby) co_return made;
    tools_.log.warning("backup", fmt::format("cannot back up from {}: {}", from, made.error().message));
    progress_(what + " from the primary");
    co_return co_await read_files(repository, backup.kind, {});
}

Async<void> BackupRun::read_files(int repository, care::BackupKind kind,
                                  std::vector<std::string> options) const {
    const auto read = [&, next = Instant{}](std::string_view output) mutable {
        const auto done = percentage(output);
        if (!done || boottime_now() < next) return;
        next = after(1s);
        progress_(fmt::format("{} backup: {}", care::to_string(kind), *done));
    };
    options.insert(options.begin(), {"backup", fmt::format("--repo={}", repository),
                                     fmt::format("--type={}", care::short_word(kind)), "--no-expire-auto",
                                     "--log-level-console=detail"});
    PGHERD_CO_CHECK(co_await pgbackrest_.run(std::move(options), kLongestBackup, read));
    co_return Status{};
}

Async<care::BackupSeen> BackupRun::newest(int repository) const {
    PGHERD_CO_TRY(
        const std::string info,
        co_await pgbackrest_.run({"info", "--output=json", fmt::format("--repo={}", repository)}, 2min));
    PGHERD_CO_TRY(const auto found, care::read_info(info));
    if (found.empty() || found.front().backups.empty())
        co_return fail("the new backup is not listed in the repository: " + care::trouble_of(found));
    co_return found.front().backups.back();
}

}  // namespace pgherd::steward
