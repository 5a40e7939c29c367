// How close the primary is to refusing writes for lack of transaction IDs or multixacts, and why.
#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/policy/vitals.h"

namespace pgherd::care {
namespace {

constexpr std::int64_t kMillion = 1'000'000;
constexpr std::int64_t kAgeThatStopsWrites = (std::int64_t{1} << 31) - 1 - 3 * kMillion;
constexpr std::int64_t kAgeOfFailure = kAgeThatStopsWrites - 100 * kMillion;
constexpr std::int64_t kAgeOfWarning = 1000 * kMillion;
constexpr std::int64_t kDefaultFreezeAge = 200 * kMillion;
// Before PostgreSQL 19, pg_multixact/members has 2^32 slots, 52352 in each file. Autovacuum starts to free
// them at one half.
constexpr std::int64_t kMemberFilesLimit = 82040;
constexpr std::int64_t kForgottenPreparedSeconds = 3600;

constexpr const char* kVacuumAdvice =
    "Once nothing holds it back, run VACUUM in that database as a superuser.";

std::int64_t freeze_age(const ServerVitals& server, const std::string& setting) {
    const auto found = server.settings.find(setting);
    return found == server.settings.end() ? kDefaultFreezeAge
                                          : parse_int(found->second).value_or(kDefaultFreezeAge);
}

// A database may reach the age at which autovacuum is set to begin, however high that is.
void judge_id_age(Finding& finding, std::string_view ids, std::string_view refused,
                  const OldestDatabase& oldest, std::int64_t vacuum_begins) {
    const std::int64_t left = kAgeThatStopsWrites - oldest.age;
    if (left <= 0)
        finding.add(Severity::failure,
                    fmt::format("PostgreSQL is refusing {} to prevent {} wraparound in database {}.", refused,
                                ids, oldest.name),
                    kVacuumAdvice);
    else if (oldest.age >= std::min(std::max(kAgeOfWarning, vacuum_begins + 100 * kMillion), kAgeOfFailure))
        finding.add(oldest.age >= kAgeOfFailure ? Severity::failure : Severity::warning,
                    fmt::format("Database {} is approaching {} wraparound: PostgreSQL will refuse {} in less "
                                "than {} million IDs.",
                                oldest.name, ids, refused, (left / (10 * kMillion) + 1) * 10),
                    kVacuumAdvice);
}

void name_holder(Finding& finding, const HorizonHolder& holder) {
    const auto add = [&](std::string_view who, const std::string& advice) {
        finding.add(Severity::warning, fmt::format("VACUUM is held back by {} {}.", who, holder.name),
                    advice);
    };
    if (holder.kind == "slot")
        add("replication slot",
            "Let the slot's consumer catch up, end old transactions on its standby, or drop the slot.");
    else if (holder.kind == "prepared")
        add("prepared transaction", "Run COMMIT PREPARED or ROLLBACK PREPARED.");
    else if (holder.kind == "standby")
        add("hot_standby_feedback from", "End old transactions on that standby.");
    else
        add("a transaction in process", "End that process with pg_terminate_backend().");
}

void name_oldest_table(Finding& finding, const std::string& oldest,
                       const std::vector<DatabaseVitals>& databases) {
    const auto database = std::ranges::find(databases, oldest, &DatabaseVitals::name);
    if (database == databases.end() || database->oldest_table.empty()) return;
    if (database->oldest_is_temporary)
        finding.add(Severity::warning,
                    fmt::format("The oldest table, {}, is temporary, so autovacuum cannot process it.",
                                database->oldest_table),
                    "Drop that table, or end its session.");
    else
        finding.add(Severity::warning, fmt::format("The oldest table is {}.", database->oldest_table));
}

}  // namespace

Finding judge_wraparound(const ServerVitals& server, const std::vector<DatabaseVitals>& databases) {
    Finding finding;
    if (server.standby) return finding;
    const std::int64_t vacuum_begins = freeze_age(server, "autovacuum_freeze_max_age");
    judge_id_age(finding, "transaction ID", "writes", server.xid, vacuum_begins);
    if (finding.severity != Severity::ok) name_oldest_table(finding, server.xid.name, databases);
    judge_id_age(finding, "multixact", "shared row locks", server.multixact,
                 freeze_age(server, "autovacuum_multixact_freeze_max_age"));
    if (const std::int64_t percent = 100 * server.multixact_member_files / kMemberFilesLimit; percent >= 75)
        finding.add(percent >= 95 ? Severity::failure : Severity::warning,
                    fmt::format("{} % of the multixact member space is used. PostgreSQL refuses shared row "
                                "locks when it is full.",
                                percent),
                    fmt::format("Run VACUUM (FREEZE) in database {}.", server.multixact.name));
    for (const HorizonHolder& holder : server.holders)
        if (holder.age >= std::min(vacuum_begins, kDefaultFreezeAge) ||
            holder.seconds >= kForgottenPreparedSeconds)
            name_holder(finding, holder);
    for (const char* setting : {"autovacuum", "track_counts"})
        if (server.is(setting, "off"))
            finding.add(Severity::warning,
                        fmt::format("{} is off, so tables are vacuumed only to prevent wraparound.", setting),
                        fmt::format("Turn {} on.", setting));
    return finding;
}

}  // namespace pgherd::care
