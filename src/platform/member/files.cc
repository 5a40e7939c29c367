#include "platform/member/files.h"

#include "platform/member/render.h"
#include "platform/member/render_layer.h"
#include "supervisor/plan/layer_yaml.h"

namespace pgherd {
namespace {

AgentService agent_service(const InstalledMember& member) {
    return {.service = member.spec.service_prefix.empty() ? "postgresql" : member.spec.name.text(),
            .member = member.spec.name,
            .config = member.agent_dir.empty() ? member.agent_file : member.agent_dir,
            .working_dir = member.working_dir};
}

supervise::Layer members_layer(const ClusterSpec& cluster, const Installation& installation) {
    const std::string& program = installation.program;
    std::vector<AgentService> agents;
    for (const InstalledMember& member : installation.members) agents.push_back(agent_service(member));
    supervise::Layer layer = agents_layer(program, agents);
    for (const InstalledMember& member : installation.members) {
        const AgentService agent = agent_service(member);
        const std::string& prefix = member.spec.service_prefix;
        layer.sections.services.emplace(prefix + "steward", steward_service(program, agent));
        if (std::holds_alternative<KubernetesStore>(cluster.store))
            layer.sections.services.emplace(prefix + "rollout", rollout_service(program, agent.config));
    }
    return layer;
}

}  // namespace

std::vector<MemberFile> member_files(const ClusterSpec& cluster, const Installation& installation) {
    std::vector<MemberFile> files;
    for (const InstalledMember& member : installation.members)
        files.push_back({member.agent_file, render_agent_yaml(cluster, member.spec)});
    files.push_back({installation.layers_dir + "/001-agents.yaml",
                     supervise::layer_yaml(members_layer(cluster, installation))});
    return files;
}

}  // namespace pgherd
