// A cluster that follows another one has a leader, but no primary.
#include <gtest/gtest.h>

#include "platform/charm/status.h"

namespace pgherd::charm {
namespace {

Facts unit_of_standby_cluster(const char* unit, const char* state_of_leader) {
    Facts facts;
    facts.unit = unit;
    facts.units = 2;
    facts.mark = "";
    facts.cluster.emplace();
    facts.cluster->members = {{"pg-0", api::ListedRole::standby_leader, state_of_leader},
                              {"pg-1", api::ListedRole::replica, "streaming"}};
    facts.cluster->serves = true;
    return facts;
}

TEST(StandbyCluster, IsActiveHoweverItsLeaderGetsWal) {
    for (const char* state : {"streaming", "in archive recovery", "running"}) {
        const Facts leader = unit_of_standby_cluster("pg/0", state);
        EXPECT_EQ(unit_status(leader, "", ""), (UnitStatus{"active", "Standby leader"})) << state;
        EXPECT_EQ(unit_status(unit_of_standby_cluster("pg/1", state), "", ""),
                  (UnitStatus{"active", "Standby"}));
        EXPECT_FALSE(leader.cluster && leader.cluster->takes_writes()) << state;
    }
}

TEST(StandbyCluster, WaitsWhileItsLeaderIsDown) {
    EXPECT_EQ(unit_status(unit_of_standby_cluster("pg/1", "stopped"), "", ""),
              (UnitStatus{"waiting", "awaiting for primary endpoint to be ready"}));
}

}  // namespace
}  // namespace pgherd::charm
