#include "steward/backup/origin.h"

#include <filesystem>

#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "lib/eventloop/log.h"
#include "postgres/server/datadir.h"
#include "steward/backup/draft.h"
#include "steward/backup/pgbackrest.h"
#include "steward/core/tools.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

BackupWish wish_for(const BackupWish& cluster) {
    BackupWish wish;
    if (cluster.origin.repository != RepositoryWish{})
        wish.repositories["origin"] = cluster.origin.repository;
    else if (!cluster.repositories.empty())
        wish.repositories.insert(*cluster.repositories.begin());
    return wish;
}

// The history of the newest timeline in the archive. Numbers may be missing between it and the backup's, so
// PostgreSQL would not find it by itself.
Async<WalPosition> find_end(const PgBackRest& pgbackrest, const care::Inventory& inventory,
                            std::vector<HistoryLine>& history) {
    const std::string archive = fmt::format("archive/{}/{}", pgbackrest.stanza(), inventory.archive);
    PGHERD_CO_TRY(const std::string names, co_await pgbackrest.run({"repo-ls", archive}, 1min));
    const Timeline newest = care::newest_timeline(names);
    if (newest.value > 1) {
        PGHERD_CO_TRY(const std::string text,
                      co_await pgbackrest.run(
                          {"repo-get", fmt::format("{}/{:08X}.history", archive, newest.value)}, 1min));
        history = postgres::parse_history(text);
    }
    co_return WalPosition{newest, Lsn{std::numeric_limits<std::uint64_t>::max()}};
}

Async<void> fetch_first_data(const Tools& tools, BackupWish cluster) {
    const OriginWish& origin = cluster.origin;
    const Settings& settings = tools.settings;
    const std::string& data = settings.agent.postgres.data_dir;
    const PgBackRest pgbackrest(tools, origin.cluster.empty() ? settings.agent.scope : origin.cluster,
                                settings.directory + "/origin.conf");
    PGHERD_CO_CHECK(pgbackrest.configure(wish_for(cluster), {}));
    PGHERD_CO_TRY(const care::Target target, care::parse_target(origin.to));
    PGHERD_CO_TRY(const care::Inventory inventory, co_await pgbackrest.inventory());
    std::vector<HistoryLine> history;
    PGHERD_CO_TRY(const WalPosition end, co_await find_end(pgbackrest, inventory, history));
    PGHERD_CO_TRY(const auto backups,
                  care::backups_for(target, inventory, end, history, tools.loop.clock().wall()));
    // The agent would take a server in the data directory for its own.
    Draft draft(tools, pgbackrest, data + ".restoring", settings.directory + "/origin-recovery.conf");
    Status recovered;
    for (const care::BackupSeen& backup : backups) {
        tools.log.info("first-data", fmt::format("restoring the backup {}", backup.label));
        PGHERD_CO_CHECK(co_await draft.fetch(backup, data + ".tablespaces"));
        PGHERD_CO_TRY(const postgres::Parameters limits, co_await draft.limits());
        // The agent makes the other users, or changes them.
        recovered =
            co_await draft.run(target, end.timeline, limits, [&](sql::Connection& session) -> Async<void> {
                PGHERD_CO_CHECK(co_await draft.make_superuser(session));
                // The cluster of the backup may still live and need them. pg_dump leaves them so, too.
                PGHERD_CO_CHECK(
                    co_await session.query("UPDATE pg_subscription SET subenabled = false", after(1min)));
                co_return co_await draft.set_passwords(session, {settings.agent.postgres.superuser});
            });
        if (recovered || recovered.error().code != ErrorCode::not_found) break;
    }
    PGHERD_CO_CHECK(recovered);
    std::error_code error;
    std::filesystem::remove(data, error);  // it is empty
    std::filesystem::rename(draft.place(), data, error);
    if (error)
        co_return fail(fmt::format("cannot rename {} to {}: {}", draft.place(), data, error.message()));
    co_return Status{};
}

}  // namespace

int first_data_main(const std::vector<std::string>& args) {
    const auto settings = args.size() == 1 ? load_settings(args[0]) : fail("expected a configuration file");
    if (!settings) {
        fmt::print(stderr, "pgherd first-data: {}\n", settings.error().message);
        return 2;
    }
    const auto care = read_care(settings->agent.bootstrap.dcs);
    EventLoop loop;
    LogWriter log(settings->agent.name.text() + " first data", LogLevel::info, LogFormat::plain);
    const Tools tools{loop, log, *settings};
    Status done = care ? fail("it takes too long") : std::unexpected(care.error());
    if (care) {
        bool ended = false;
        Tasks tasks(loop.context());
        tasks.spawn([](Async<void> work, Status& how, bool& over) -> asio::awaitable<void> {
            how = co_await std::move(work);
            over = true;
        }(fetch_first_data(tools, care->backup), done, ended));
        loop.run_until([&] { return ended; }, 24h * 7);
        tasks.close();
    }
    if (!done) fmt::print(stderr, "cannot begin with data from a backup: {}\n", done.error().message);
    return done ? 0 : 1;
}

}  // namespace pgherd::steward
