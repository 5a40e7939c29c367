// Which acknowledged commits exist on one disk only, or on none.
//
// Asynchronous replication and unlogged tables are chosen on purpose, so they are stated without a warning.
#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/policy/vitals.h"

namespace pgherd::care {
namespace {

struct UnsafeSetting {
    const char* name;
    const char* value;
    const char* consequence;
};
constexpr auto kUnsafeSettings = std::to_array<UnsafeSetting>({
    {"fsync", "off", "a power failure can lose commits and corrupt the data"},
    {"full_page_writes", "off", "a power failure can corrupt the data"},
    {"zero_damaged_pages", "on", "the rows of a damaged page are discarded"},
    {"ignore_checksum_failure", "on", "damaged pages are used and can spread"},
});

bool skips_flush(const std::string& level) {
    const std::string word = to_lower(level);
    return word == "off" || word == "false" || word == "no" || word == "0";
}

void judge_commit_levels(Finding& finding, const ServerVitals& server, bool waits_for_standby) {
    const auto is_lowered = [&](const std::string& level) {
        return skips_flush(level) || (waits_for_standby && iequals(level, "local"));
    };
    std::vector<std::string> lowered;
    if (is_lowered(server.synchronous_commit))
        lowered.push_back(fmt::format("{} for the server", server.synchronous_commit));
    for (const auto& [scope, level] : server.synchronous_commit_of)
        if (is_lowered(level)) lowered.push_back(fmt::format("{} for {}", level, scope));
    if (lowered.empty()) return;
    finding.add(Severity::warning,
                fmt::format("synchronous_commit is {}, so a {} can lose acknowledged commits.",
                            abridged_list(lowered), waits_for_standby ? "failover" : "crash"),
                "Reset synchronous_commit there, unless you can afford to lose those commits.");
}

void note_unlogged_tables(Finding& finding, const std::vector<DatabaseVitals>& databases) {
    std::vector<std::string> places;
    for (const DatabaseVitals& database : databases)
        if (database.unlogged_tables > 0)
            places.push_back(fmt::format("{} in database {}", database.unlogged_tables, database.name));
    if (!places.empty())
        finding.add(Severity::ok,
                    fmt::format("A crash, a change of primary or a restore empties unlogged tables: {}.",
                                abridged_list(places)));
}

}  // namespace

Finding judge_durability(const ServerVitals& server, const std::vector<DatabaseVitals>& databases,
                         const ReplicationVitals& replication) {
    Finding finding;
    for (const UnsafeSetting& unsafe : kUnsafeSettings)
        if (server.is(unsafe.name, unsafe.value))
            finding.add(Severity::warning,
                        fmt::format("{} is {}, so {}.", unsafe.name, unsafe.value, unsafe.consequence),
                        fmt::format("Reset {}.", unsafe.name));
    if (server.standby) return finding;
    const bool waits_for_standby = replication.has_standbys && replication.synchronous;
    judge_commit_levels(finding, server, waits_for_standby);
    if (waits_for_standby && !replication.strict && !replication.has_synchronous_standby)
        finding.add(Severity::warning,
                    "The primary is committing without a synchronous standby, so new commits may have only "
                    "one copy.",
                    "Bring a standby back online. With synchronous_mode_strict, commits wait for one.");
    if (replication.has_standbys && !replication.synchronous)
        finding.add(Severity::ok, "Replication is asynchronous, so a failover can lose the latest commits.");
    note_unlogged_tables(finding, databases);
    return finding;
}

}  // namespace pgherd::care
