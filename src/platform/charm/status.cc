// A table of conditions: the first that holds gives the status.
#include "platform/charm/status.h"

#include <algorithm>

#include <fmt/format.h>

#include "platform/charm/options.h"
#include "platform/rollout/pause.h"

namespace pgherd::charm {
namespace {

UnitStatus waiting(std::string text) {
    return {"waiting", std::move(text)};
}
UnitStatus blocked(std::string text) {
    return {"blocked", std::move(text)};
}

// What a duty of the steward or the agent complains of, where a person can do something about it.
std::string trouble_of(const Cluster& cluster) {
    for (const char* duty : {"disk", "backup", "accounts", "restarts", "collations"})
        if (const auto found = cluster.troubles.find(duty); found != cluster.troubles.end())
            return fmt::format("{}: {}", duty, found->second);
    return cluster.needs_operator;
}

// Why the option `postgres` is not met. Empty = it is.
std::string version_mismatch(const Facts& facts) {
    const int asked = Options(facts.config).postgres(), runs = facts.cluster->major();
    if (asked == 0 || runs == 0 || asked == runs) return {};
    return fmt::format("The option postgres is {}, and the cluster runs {}: {}", asked, runs,
                       asked > runs ? "run the action `upgrade`" : fmt::format("set it to {}", runs));
}

UnitStatus member_status(const Cluster& cluster, const Member& member, int units) {
    if (member.state.empty()) return waiting("awaiting for member to start");
    if (!member.runs()) return waiting(fmt::format("awaiting for member to start: {}", member.state));
    const Member* leader = cluster.leader();
    if (!leader || (leader == &member && !cluster.serves))
        return waiting("awaiting for primary endpoint to be ready");
    if (!cluster.ailment.empty()) return waiting(cluster.ailment);
    if (leader != &member) return {"active", "Standby"};
    const bool degraded = std::ranges::count_if(cluster.members, &Member::runs) < units;
    return {"active", fmt::format("{}{}", member.leads_standby_cluster() ? "Standby leader" : "Primary",
                                  degraded ? " (degraded)" : "")};
}

}  // namespace

UnitStatus unit_status(const Facts& facts, const std::string& mistake, const std::string& trouble) {
    if (facts.refused)
        return blocked(fmt::format("Insufficient permissions, try: `juju trust {} --scope=cluster`",
                                   facts.application()));
    if (!mistake.empty()) return blocked("Configuration Error: " + mistake);
    if (!trouble.empty()) return blocked(trouble);
    if (!facts.mark) return waiting("awaiting for the workload container");
    if (facts.lacking_postgres)
        return blocked(
            fmt::format("The image has no PostgreSQL {}: refresh with a postgresql-image that has it",
                        facts.lacking_postgres));
    if (!facts.cluster) return waiting("awaiting for cluster to start");
    if (!facts.cluster->upgrade.empty()) return {"maintenance", facts.cluster->upgrade};
    if (std::string text = trouble_of(*facts.cluster); !text.empty()) return blocked(std::move(text));
    const Member* member = facts.cluster->find(facts.member());
    if (!member) return waiting("awaiting for member to start");
    if (const int pods = rollout::read_progress(facts.cluster->configuration).waits_after;
        pods > 0 && facts.leader)
        return blocked(
            fmt::format("Refreshing. Check that the refreshed units ({} of {}) are healthy & run "
                        "`resume-refresh` on leader. To rollback, `juju refresh` to the previous revision",
                        pods, facts.units));
    if (std::string text = version_mismatch(facts); !text.empty() && facts.leader)
        return blocked(std::move(text));
    return member_status(*facts.cluster, *member, facts.units);
}

}  // namespace pgherd::charm
