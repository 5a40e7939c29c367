#include "platform/operator/rendered.h"

#include "example.h"

namespace pgherd::kube_operator {
namespace {

// Gives the last plan, which changes nothing.
Plan run_job(Example& cluster, std::string_view spec) {
    make_section(cluster.object(Kind::config_map, "shop-settings"), {"data"})[kubernetes::kSettingsFile] =
        kubernetes::settings_file(yaml(spec), 0);
    for (int passes = 0; passes < 5; ++passes) {
        const Result<Plan> plan = reconcile_rendered(cluster);
        EXPECT_TRUE(plan) << plan.error().message;
        if (!plan || plan->changes.empty()) return plan.value_or(Plan{});
        for (const Change& change : plan->changes) cluster.carry_out(change);
    }
    ADD_FAILURE() << "the Job does not end";
    return {};
}

TEST(RenderedSpec, ChangesOnlyWhatItHasOrHasHad) {
    Example cluster = Example::running();
    cluster.config = yaml("{ttl: 8, postgresql: {use_slots: true, parameters: {by_hand: 1}}}");
    run_job(cluster,
            "{postgresql: {parameters: {a: 1}}, pgherd: {databases: {d: {owner: x}, e: {owner: x}}}}");
    EXPECT_EQ(reason_of(run_job(cluster, "pgherd: {databases: {d: {}}}")), "");
    EXPECT_EQ(cluster.config, yaml("{ttl: 8, postgresql: {use_slots: true, parameters: {by_hand: 1}}, "
                                   "pgherd: {databases: {d: {}}}}"));
}

TEST(RenderedSpec, GivesAPasswordOnlyToAUserWhoIsKnownToHaveNone) {
    for (const std::string told : {"none", "own", ""}) {
        Example cluster = Example::running();
        cluster.config = yaml("pgherd: {users: {app: {}}}");
        cluster.tell_members();
        cluster.report("shop-0", "accounts", fmt::format("passwords: {{app: '{}'}}", told));
        const Plan plan = run_job(cluster, "pgherd: {users: {app: {}}}");
        EXPECT_EQ(cluster.verifier("app").empty(), told != "none") << told;
        EXPECT_EQ(reason_of(plan), told.empty() ? "PasswordUnknown" : "") << told;
    }
}

TEST(RenderedSpec, IsNotDoneWhileAParameterWaitsForARestart) {
    Example cluster = Example::running();
    read_into(yaml("{pending_restart: true, pending_restart_reason: {shared_buffers: {}}}"),
              cluster.answers["shop-1"].status);
    EXPECT_EQ(reason_of(run_job(cluster, "{}")), "RestartNeeded");
}

}  // namespace
}  // namespace pgherd::kube_operator
