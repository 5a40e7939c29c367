#include "platform/member/files.h"

#include <map>

#include <gtest/gtest.h>

#include "platform/member/render.h"
#include "supervisor/plan/layer_yaml.h"

namespace pgherd {
namespace {

using Commands = std::map<std::string, std::string>;

Commands commands_of(const MemberFile& file) {
    const auto layer = supervise::parse_layer(1000, "agents", file.text);
    EXPECT_TRUE(layer) << file.text;
    Commands commands;
    if (layer)
        for (const auto& [name, service] : layer->sections.services) commands[name] = service.command;
    return commands;
}

InstalledMember sharing(const std::string& name) {
    return {.spec = {.name = MemberName(name), .service_prefix = name + "-"},
            .agent_file = "/herd/" + name + ".yml"};
}

TEST(MemberFiles, GiveMembersThatShareASupervisorServicesOfTheirOwn) {
    const ClusterSpec cluster = local_cluster_defaults();
    const auto files = member_files(cluster, {"pgherd", "/herd/layers", {sharing("a"), sharing("b")}});
    ASSERT_EQ(files.size(), 3u);
    EXPECT_EQ(files[0].path, "/herd/a.yml");
    EXPECT_EQ(files[1].path, "/herd/b.yml");
    EXPECT_EQ(files[1].text, render_agent_yaml(cluster, sharing("b").spec));
    EXPECT_EQ(files[2].path, "/herd/layers/001-agents.yaml");
    EXPECT_EQ(commands_of(files[2]), (Commands{{"a", "pgherd agent /herd/a.yml"},
                                               {"a-steward", "pgherd steward /herd/a.yml"},
                                               {"b", "pgherd agent /herd/b.yml"},
                                               {"b-steward", "pgherd steward /herd/b.yml"}}));
}

TEST(MemberFiles, LetAllServicesOfAPodReadTheAgentsDirectory) {
    ClusterSpec cluster = spread_cluster_defaults();
    cluster.store = KubernetesStore{};
    const InstalledMember pod{.spec = {.name = MemberName("pg-0")},
                              .agent_file = "/run/agent.d/member.yml",
                              .agent_dir = "/run/agent.d"};
    const auto files = member_files(cluster, {"pgherd", "/run/layers", {pod}});
    ASSERT_EQ(files.size(), 2u);
    EXPECT_EQ(files[0].path, "/run/agent.d/member.yml");
    EXPECT_EQ(commands_of(files[1]), (Commands{{"postgresql", "pgherd agent /run/agent.d"},
                                               {"steward", "pgherd steward /run/agent.d"},
                                               {"rollout", "pgherd container rollout /run/agent.d"}}));
}

}  // namespace
}  // namespace pgherd
