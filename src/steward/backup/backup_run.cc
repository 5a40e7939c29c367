#include "steward/backup/backup_run.h"

#include <algorithm>

#include <boost/asio/experimental/awaitable_operators.hpp>
#include <fmt/format.h>

#include "postgres/backups/diagnosis.h"
#include "steward/backup/damaged_members.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestBackup = 24h * 7;
// A standby that only reconnects to the primary can go on lending its files.
constexpr Duration kStandbyPatience = 15s;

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

asio::awaitable<void> await_loss(Clock& clock, News& news, std::string standby) {
    for (Instant deadline = Instant::max(); clock.now() < deadline;) {
        const api::ClusterMember* member = news.latest()->member(standby);
        const bool streams = member && member->streams();
        deadline = streams ? Instant::max() : std::min(deadline, clock.now() + kStandbyPatience);
        co_await news.wait(deadline);
    }
}

}  // namespace

Async<Achievement> BackupRun::run(int repository, care::DueBackup backup, News& news) {
    PGHERD_CO_CHECK(co_await check_database_names(tools_));
    PGHERD_CO_CHECK(co_await checkpoint_on_new_timeline(tools_, progress_));
    PGHERD_CO_TRY(const Survey survey, repositories_.survey(repository));
    std::string note;
    while (true) {
        PGHERD_CO_TRY(const auto standby, co_await read_somebodys_files(repository, backup, news));
        PGHERD_CO_TRY(care::BackupSeen made, co_await newest(survey));
        if (made.damaged && made.flaw.empty()) {
            PGHERD_CO_TRY(made.suspicion,
                          co_await record_invalid_pages(survey, made.label,
                                                        standby ? standby->name : news.latest()->self,
                                                        standby ? standby->copy : copy_identity(tools_)));
        }
        if (made.good()) {
            // The recovery window must have begun when people are told.
            co_await pause_for(
                std::clamp<Duration>(made.restorable_from() - tools_.loop.clock().wall(), 0s, 1s));
            co_return Achievement{
                fmt::format("{} backup {} is complete{}", care::to_string(made.kind), made.label, note),
                made.label};
        }
        if (!standby || !made.damaged) co_return fail(made.why_useless());
        damaged_.insert(standby->name);
        note += "; " + made.suspicion;
        backup = {care::BackupKind::full, made.why_useless()};
    }
}

Async<std::string> BackupRun::record_invalid_pages(const Survey& survey, std::string label,
                                                   std::string member, std::string copy) const {
    PGHERD_CO_TRY(const std::string info, co_await survey.ask({"info", "--output=json", "--set=" + label}));
    care::Damage finding{fmt::format("{} has pages with invalid checksums", member), member, std::move(copy),
                         care::files_with_page_errors(info)};
    co_await repositories_.record(survey.place().number, label, finding);
    co_return finding.why;
}

// pgBackRest writes the name of each database into a line of the manifest, as it is.
Async<void> check_database_names(const Tools& tools) {
    PGHERD_CO_TRY(
        const auto found,
        co_await tools.query(R"(SELECT replace(replace(quote_ident(datname), '\', '\\'), E'\n', '\000A')
                                             AS name FROM pg_database WHERE strpos(datname, E'\n') > 0)",
                             20s));
    if (found.rows.empty()) co_return Status{};
    co_return invalid(
        fmt::format("backup skipped: pgBackRest cannot restore a database whose name contains a line break. "
                    "Rename it with ALTER DATABASE U&{} RENAME TO …",
                    found.at(0, "name")));
}

Async<std::optional<BackupSource::Standby>> BackupRun::read_somebodys_files(int repository,
                                                                            const care::DueBackup& backup,
                                                                            News& news) {
    const SituationPtr now = news.latest();
    const std::string what = fmt::format("{} backup", care::to_string(backup.kind));
    if (const Status restarted = co_await source_.note_own_promotion(); !restarted)
        tools_.log.warning("backup", restarted.error().message);
    const auto standby = co_await source_.find(*now, damaged_);
    const std::string from = standby ? standby->name : "the primary";
    tools_.log.info("backup", fmt::format("starting {} from {}: {}", what, from, backup.why));
    progress_(what + " from " + from);
    const Status made = co_await (standby ? read_standby(repository, backup.kind, *standby, news)
                                          : read_files(repository, backup.kind, {}));
    if (made) co_return standby;
    // Whose files are read makes no difference to the archive, nor to a repository that is full.
    if (const std::string trouble = pgbackrest_.archive_trouble();
        is_archive_timeout(made.error()) && !trouble.empty())
        co_return fail("the WAL required by the backup was not archived: " + trouble);
    if (!standby || is_archive_timeout(made.error()) || care::says_full(made.error().message))
        co_return std::unexpected(made.error());
    tools_.log.warning("backup", fmt::format("cannot back up from {}: {}", from, made.error().message));
    progress_(what + " from the primary");
    PGHERD_CO_CHECK(co_await read_files(repository, backup.kind, {}));
    co_return std::nullopt;
}

// TCP keepalives do not end a connection with unacknowledged data, so pgBackRest could wait for a lost
// machine until the kernel stops retransmitting.
Async<void> BackupRun::read_standby(int repository, care::BackupKind kind, BackupSource::Standby standby,
                                    News& news) const {
    using namespace asio::experimental::awaitable_operators;
    auto ended = co_await (read_files(repository, kind, standby.options) ||
                           await_loss(tools_.loop.clock(), news, standby.name));
    co_return ended.index() == 0 ? std::get<0>(std::move(ended))
                                 : fail("it has left the cluster or stopped streaming");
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

Async<care::BackupSeen> BackupRun::newest(const Survey& survey) {
    PGHERD_CO_TRY(const std::string info, co_await survey.ask({"info", "--output=json"}));
    PGHERD_CO_TRY(const auto found, care::read_info(info));
    if (found.empty() || found.front().backups.empty())
        co_return fail("the new backup is not listed in the repository: " + care::trouble_of(found));
    care::BackupSeen made = found.front().backups.back();
    PGHERD_CO_TRY(made.flaw, co_await survey.flaw_of(made.label));
    co_return made;
}

}  // namespace pgherd::steward
