#include "cli/machine/adoption.h"

#include "cli/machine/console.h"
#include "cluster/patroni/agent_config.h"
#include "lib/base/text.h"
#include "platform/adopt/adopt.h"
#include "platform/local/user.h"
#include "platform/machine/home.h"
#include "platform/member/render.h"
#include "platform/roster/layout.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/identity.h"

namespace pgherd::machine {

Status check_adoption(const Setup& setup, Preflight& preflight) {
    ClusterSpec cluster = setup.cluster;
    cluster.store = SqliteStore{"/nonexistent"};
    for (Password* password : {&cluster.superuser_password, &cluster.replication_password,
                               &cluster.rewind_password, &cluster.rest_password})
        *password = {.text = "not generated yet"};
    PGHERD_TRY(AgentConfig agent,
               parse_agent_config(render_agent_yaml(cluster, setup.member), kMachineAgentFile, {}));
    agent.postgres.superuser.password_file = setup.cluster.superuser_password.file;
    PGHERD_TRY(const adopt::Plan plan,
               adopt::make_plan(agent, setup.identity.adopts, setup.identity.networks, adopt::Caller::init));
    preflight.obstacles.insert(preflight.obstacles.end(), plan.obstacles.begin(), plan.obstacles.end());
    if (preflight.obstacles.empty()) say("{}", trim(adopt::describe(plan, agent)));
    return {};
}

Status finish_adoption(Identity identity) {
    if (identity.adopts.empty()) return {};
    PGHERD_TRY(const AgentConfig agent, load_agent_config(kMachineAgentFile, {}));
    // If the data directory has already been moved, an interrupted run has finished the adoption.
    if (postgres::exists(identity.adopts) || !postgres::exists(agent.postgres.data_dir + "/PG_VERSION")) {
        say("Stopping and adopting the server in {}", identity.adopts);
        PGHERD_TRY(const adopt::Plan plan,
                   adopt::make_plan(agent, identity.adopts, identity.networks, adopt::Caller::init));
        if (!plan.obstacles.empty())
            return fail(fmt::format("cannot adopt {}: {}", identity.adopts, join(plan.obstacles, "; ")));
        PGHERD_CHECK(adopt::carry_out(plan, agent));
    }
    identity.adopts.clear();
    identity.networks.clear();
    PGHERD_TRY(const local::User user, local::cluster_user());
    const local::ActingAs acting(user);
    return put_file(kIdentityFile, write_json(identity));
}

}  // namespace pgherd::machine
