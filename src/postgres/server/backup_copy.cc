// A new member is made from the newest backup, if the cluster's document wishes so. That spares the other
// members' disks. What was written since the backup comes from the primary, or from the archive.
#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "postgres/backups/catalog.h"
#include "postgres/server/archive.h"
#include "postgres/server/instance.h"

namespace pgherd::postgres {
namespace {

constexpr Duration kLongestCopy = std::chrono::hours(24 * 7);
// For the steward of a new member to write pgBackRest's configuration.
constexpr Duration kStewardBegins = std::chrono::seconds(20);

}  // namespace

bool Instance::copies_backups() const {
    const auto care = read_care(wanted_.dynamic.document);
    return care && care->backup.new_members && !care->backup.repositories.empty();
}

// Only a backup of the source's own history will do: others were left behind by a failover or a restore.
Async<void> Instance::copy_backup(const Upstream& source, const Progress& progress) {
    const std::string configuration = pgbackrest_configuration(config_);
    for (const Instant deadline = after(kStewardBegins); !exists(configuration);) {
        if (boottime_now() > deadline) co_return fail("cannot copy a backup: there is no " + configuration);
        co_await pause_for(std::chrono::milliseconds(200));
    }
    const auto run = [&](std::vector<std::string> arguments, Duration limit) -> Async<std::string> {
        arguments.insert(arguments.begin(), {"/usr/bin/env", "pgbackrest", "--config=" + configuration,
                                             "--stanza=" + config_.scope});
        const std::string command = arguments.back();
        PGHERD_CO_TRY(const ChildResult result,
                      co_await run_child(
                          identity_, {.argv = std::move(arguments), .environment = filling_environment({})},
                          after(limit)));
        if (!result.succeeded())
            co_return fail(fmt::format("cannot copy a backup: pgbackrest {} {}", command, result.describe()));
        co_return result.output;
    };
    PGHERD_CO_TRY(const std::string known, co_await run({"--output=json", "info"}, std::chrono::minutes(2)));
    PGHERD_CO_TRY(const care::Inventory inventory, care::read_inventory(known));
    PGHERD_CO_TRY(const UpstreamHistory there,
                  co_await upstream_history(source, after(std::chrono::seconds(10))));
    std::vector<HistoryLine> history;
    for (const auto& [timeline, lsn] : there.switchpoints) history.push_back({timeline, lsn, "", "", {}});
    PGHERD_CO_TRY(const auto backups, care::backups_for({}, inventory, {there.timeline, there.position},
                                                        history, loop_.clock().wall()));
    const care::BackupSeen& newest = backups.front();
    if (progress) progress("restoring the backup " + newest.label);
    PGHERD_CO_CHECK(co_await run({fmt::format("--repo={}", newest.repository), "--set=" + newest.label,
                                  "--type=none", "--pg1-path=" + data_dir(), "restore"},
                                 kLongestCopy));
    co_return Status{};
}

}  // namespace pgherd::postgres
