#include "steward/backup/restore.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/json.h"
#include "postgres/server/datadir.h"
#include "postgres/server/tablespaces.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLook = 50ms;
constexpr Duration kArchived = 2min;
// WAL counts as archived when all repositories have it. What one of them lacks, the others have soon.
constexpr Duration kArchivedElsewhere = 10s;

// Where the instance is made.
std::string place_of_draft(const Tools& tools) {
    return tools.settings.agent.postgres.data_dir + ".restoring";
}
// Its tablespaces are in directories whose names begin with this. The number of its timeline follows, as the
// data that it replaces may have come from a restore, too.
std::string tablespaces(const Tools& tools) {
    return tools.settings.agent.postgres.data_dir + ".tablespaces-";
}
std::string configuration_file(const Tools& tools) {
    return tools.settings.directory + "/restore.conf";
}

}  // namespace

Restore::Restore(const Tools& tools, const PgBackRest& pgbackrest, AgentApi& agent,
                 std::function<void(std::string)> progress)
    : tools_(tools),
      pgbackrest_(pgbackrest),
      agent_(agent),
      progress_(std::move(progress)),
      draft_(tools, pgbackrest, place_of_draft(tools), configuration_file(tools)) {}

Status Restore::clear(const Tools& tools) {
    const std::string& data = tools.settings.agent.postgres.data_dir;
    const std::string restored = postgres::restored_path(data);
    // An agent that was killed may have left this mark in data that has taken over.
    PGHERD_CHECK(postgres::remove_file(postgres::restored_mark(data)));
    std::vector<std::string> places{place_of_draft(tools)};
    if (postgres::exists(postgres::restored_mark(restored)))
        places.push_back(restored);
    else if (postgres::exists(restored))
        PGHERD_CHECK(postgres::keep_former_data(data));
    for (const std::string& place : places) {
        PGHERD_CHECK(postgres::remove_made_tablespaces(place, tablespaces(tools)));
        std::error_code error;
        std::filesystem::remove_all(place, error);
        if (error) return fail(fmt::format("cannot remove {}: {}", place, error.message()));
    }
    return {};
}

Async<std::string> Restore::run(care::Target target) {
    const std::string& data = tools_.settings.agent.postgres.data_dir;
    PGHERD_CO_TRY(identity_, postgres::find_identity(tools_.settings.agent.postgres.run_as));
    PGHERD_CO_TRY(const care::Inventory inventory, co_await pgbackrest_.inventory());
    const Duration patience = care::trouble_of(inventory).empty() ? kArchived : kArchivedElsewhere;
    PGHERD_CO_TRY(const WalPosition present,
                  co_await archive_the_present(target.kind == care::Target::Kind::latest, patience));
    PGHERD_CO_TRY(const auto history, postgres::read_history(data, present.timeline));
    PGHERD_CO_TRY(const auto backups,
                  care::backups_for(target, inventory, present, history, tools_.loop.clock().wall()));
    PGHERD_CO_TRY(claimed_, co_await claim_timeline());
    const Status restored = co_await restore(target, present, backups);
    if (!restored) {
        PGHERD_CO_CHECK(clear(tools_));
        co_return std::unexpected(restored.error());
    }
    co_return fmt::format("the cluster is back at {}; the data from before is kept in {}", target.text,
                          postgres::newest_former_data(data));
}

Async<void> Restore::restore(const care::Target& target, WalPosition present,
                             const std::vector<care::BackupSeen>& backups) {
    Status recovered;
    for (const care::BackupSeen& backup : backups) {
        progress_(fmt::format("fetching the backup {}", backup.label));
        PGHERD_CO_CHECK(clear(tools_));
        PGHERD_CO_CHECK(co_await draft_.fetch(backup, tablespaces(tools_) + std::to_string(claimed_.value)));
        recovered = co_await recover(target, present.timeline);
        if (recovered || recovered.error().code != ErrorCode::not_found) break;
    }
    PGHERD_CO_CHECK(recovered);
    progress_("the restored data takes over");
    const std::string place = postgres::restored_path(tools_.settings.agent.postgres.data_dir);
    PGHERD_CO_CHECK(postgres::write_file(identity_, postgres::restored_mark(draft_.place()), ""));
    std::error_code error;
    std::filesystem::rename(draft_.place(), place, error);
    if (error)
        co_return fail(fmt::format("cannot rename {} to {}: {}", draft_.place(), place, error.message()));
    const JsonObject request{{"restored_timeline", claimed_.value}, {"timeout", 120}};
    const auto answer = co_await agent_.call("POST", "restart", to_text(request), 5min);
    if (!answer) co_return std::unexpected(answer.error());
    co_return Status{};
}

// The newest moments can be restored only if the WAL until now is in the repository. A transaction ends each
// moment before it, also in a cluster where nothing happens. An earlier moment may be there without it, and
// the recovery fails if it is not.
Async<WalPosition> Restore::archive_the_present(bool needed, Duration patience) {
    progress_("archiving the latest changes");
    const Instant over = after(patience), deadline = over + 10s;
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", deadline));
    PGHERD_CO_CHECK(co_await session->query("SELECT txid_current()", deadline));
    PGHERD_CO_TRY(const auto now, co_await session->query("SELECT pg_walfile_name(pg_switch_wal()) AS file, "
                                                          "pg_current_wal_insert_lsn() AS lsn",
                                                          deadline));
    const std::string file = now.at(0, "file");
    while (true) {
        PGHERD_CO_TRY(
            const auto archived,
            co_await session->query("SELECT count(*) FILTER (WHERE name LIKE '%.ready') AS waiting FROM "
                                    "pg_ls_archive_statusdir() WHERE left(name, 24) <= " +
                                        quote_literal(file),
                                    deadline));
        if (archived.at(0, "waiting") == "0" || (!needed && boottime_now() > over)) break;
        if (boottime_now() > over)
            co_return fail(ErrorCode::timeout,
                           "the latest WAL does not reach the repository, so nothing was restored");
        co_await pause_for(kLook);
    }
    std::uint32_t timeline = 0;
    for (const char digit : file.substr(0, 8))
        timeline = timeline * 16 + std::uint32_t(is_digit(digit) ? digit - '0' : digit - 'A' + 10);
    PGHERD_CO_TRY(const Lsn lsn, parse_lsn(now.at(0, "lsn")));
    co_return WalPosition{{timeline}, lsn};
}

Async<Timeline> Restore::claim_timeline() {
    PGHERD_CO_TRY(const std::string answer, co_await agent_.call("POST", "timeline", "", 10s));
    PGHERD_CO_TRY(const std::uint64_t number, parse_uint(answer));
    co_return Timeline{static_cast<std::uint32_t>(number)};
}

// The limits are those of today's primary: the promotion writes them into the WAL, and standbys refuse to
// follow one whose limits are above theirs. A backup from a time with higher limits gets those, as it may
// have as many prepared transactions.
Async<void> Restore::recover(const care::Target& target, Timeline from) {
    progress_("recovering to " + target.text);
    // The promotion at the end takes the first free number: the one that was claimed.
    PGHERD_CO_CHECK(postgres::pass_over_timelines(identity_, draft_.place(), from, claimed_));
    PGHERD_CO_TRY(postgres::Parameters limits, co_await draft_.limits());
    // Standbys begin at the last checkpoint before the restored moment, and find that WAL only here.
    const Instant deadline = after(10s);
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", deadline));
    PGHERD_CO_TRY(const auto between, co_await session->query("SHOW max_wal_size", deadline));
    limits["wal_keep_size"] = between.at(0, "max_wal_size");
    const PostgresConfig& server = tools_.settings.agent.postgres;
    co_return co_await draft_.run(target, from, limits, [this, &server](sql::Connection& restored) {
        return draft_.set_passwords(restored, {server.superuser, server.replication, server.rewind});
    });
}

}  // namespace pgherd::steward
