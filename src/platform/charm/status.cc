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

// The first check of this unit that has failed and meets the condition. Empty if there is none.
std::string failure_of(const Cluster& cluster, bool (*condition)(const health::Check&)) {
    const auto found = std::ranges::find_if(
        cluster.checks, [&](const health::Check& check) { return check.failed() && condition(check); });
    if (found == cluster.checks.end()) return {};
    return found->basis == health::Check::Basis::agent ? found->text
                                                       : fmt::format("{}: {}", found->name, found->text);
}

// Most duties fail while PostgreSQL or the primary is away. These checks may be the reason why it is.
bool may_be_the_cause(const health::Check& check) {
    return check.basis == health::Check::Basis::agent || (check.name == "disk" && check.is_known());
}

// Why the option `postgres` is not met. Empty = it is.
std::string version_mismatch(const Facts& facts) {
    const int asked = Options(facts.config).postgres(), runs = facts.cluster->major();
    if (asked == 0 || runs == 0 || asked == runs) return {};
    return fmt::format("The postgres option is {}, but the cluster runs {}: {}", asked, runs,
                       asked > runs ? "run the `upgrade` action" : fmt::format("set it to {}", runs));
}

UnitStatus member_status(const Cluster& cluster, const Member& member, int units) {
    if (member.state.empty()) return waiting("awaiting for member to start");
    if (!is_up(member)) return waiting(fmt::format("awaiting for member to start: {}", member.state));
    const Member* leader = cluster.leader();
    if (!leader || (leader == &member && !cluster.serves))
        return waiting("awaiting for primary endpoint to be ready");
    if (!cluster.ailment.empty()) return waiting(cluster.ailment);
    if (std::string text = failure_of(cluster, [](const health::Check& check) { return check.is_known(); });
        !text.empty())
        return blocked(std::move(text));
    if (std::string text = failure_of(cluster, [](const health::Check&) { return true; }); !text.empty())
        return waiting(std::move(text));
    if (leader != &member) return {"active", "Standby"};
    const bool degraded = std::ranges::count_if(cluster.members, is_up) < units;
    return {"active",
            fmt::format("{}{}", member.role == api::ListedRole::standby_leader ? "Standby leader" : "Primary",
                        degraded ? " (degraded)" : "")};
}

}  // namespace

UnitStatus unit_status(const Facts& facts, const std::string& mistake, const std::string& trouble) {
    if (facts.refused)
        return blocked(fmt::format("Insufficient permissions, try: `juju trust {} --scope=cluster`",
                                   facts.application()));
    if (!mistake.empty()) return blocked("Configuration Error: " + mistake);
    if (!trouble.empty()) return blocked(trouble);
    if (!facts.mark) return waiting("waiting for the workload container");
    if (facts.lacking_postgres)
        return blocked(
            fmt::format("The image has no PostgreSQL {}: refresh with a postgresql-image that has it",
                        facts.lacking_postgres));
    if (!facts.cluster) return waiting("awaiting for cluster to start");
    if (!facts.cluster->upgrade.empty()) return {"maintenance", facts.cluster->upgrade};
    if (std::string text = failure_of(*facts.cluster, may_be_the_cause); !text.empty())
        return blocked(std::move(text));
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
