#include "steward/policy/binaries.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/command_words.h"
#include "lib/base/text.h"
#include "steward/policy/render_exporters.h"

namespace pgherd::care {
namespace {

std::string how_to_restart_supervisor(const BinaryFacts& facts) {
    // Only `pgherd up` has several members under one supervisor, whose socket is in the cluster's directory.
    if (!facts.service_prefix.empty())
        return fmt::format("Run `pgherd down --dir {0}`, and then `pgherd up --dir {0}`.",
                           join_command({std::filesystem::path(facts.supervisor_socket).parent_path()}));
    return fmt::format("{} on one member at a time, the standbys first. PostgreSQL restarts too.",
                       facts.under_systemd ? "Run `systemctl restart pgherd`" : "Restart the supervisor");
}

}  // namespace

BinaryPlan plan_for_binaries(const BinaryFacts& facts) {
    BinaryPlan plan;
    std::vector<std::string> left;
    bool whole_member = facts.supervisor_outdated;
    for (const OutdatedService& service : facts.services) {
        // A `pgherd up` that has given up root cannot be inspected, but it is older than its agents.
        if (service.name + "-" == facts.service_prefix) whole_member = true;
        if (!service.name.starts_with(facts.service_prefix)) continue;
        const std::string kind = service.name.substr(facts.service_prefix.size());
        // The duty that runs the exporters restarts them.
        if (kind == kMetricsService || kind == kPoolerMetricsService) continue;
        if (kind != "backup-server")
            left.push_back(service.name);
        else if (!service.has_children)  // it forks for each connection of a running backup
            plan.restart.push_back(service.name);
    }
    if (whole_member) {
        plan.warning = "restart pending for pgherd: a new binary is installed";
        plan.hint = how_to_restart_supervisor(facts);
    } else if (!left.empty()) {
        plan.warning = fmt::format("restart pending for {}: a new binary is installed", join(left, ", "));
        plan.hint = fmt::format(
            "Run `PEBBLE_SOCKET={} pgherd supervisor restart {}` on the member's machine, one member at a "
            "time. Clients of these services must reconnect.",
            join_command({facts.supervisor_socket}), join_command(left));
    }
    return plan;
}

}  // namespace pgherd::care
