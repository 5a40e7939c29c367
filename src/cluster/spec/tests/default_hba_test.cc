#include "cluster/spec/default_hba.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

using Lines = std::vector<std::string>;

TEST(DefaultHba, HasTheAgentFirstThenSingleUsersThenEverybody) {
    EXPECT_EQ(
        default_hba(
            {.superuser = "admin", .replication_user = "copier", .access = {"host all app all reject"}}),
        (Lines{"local all admin peer map=pgherd", "local replication copier scram-sha-256",
               "host replication copier all scram-sha-256", "host all app all reject",
               "local all all scram-sha-256", "host all all all scram-sha-256"}));
}

TEST(DefaultHba, TrustsNeitherReplicationNorTheSocketWhenItTrustsClients) {
    EXPECT_EQ(default_hba({.superuser = "admin",
                           .replication_user = "copier",
                           .superuser_by_peer = false,
                           .client_method = "trust"}),
              (Lines{"local all admin scram-sha-256", "local replication copier scram-sha-256",
                     "host replication copier all scram-sha-256", "local all all scram-sha-256",
                     "host all all all trust"}));
}

}  // namespace
}  // namespace pgherd
