#include "platform/charm/configuration.h"

#include <gtest/gtest.h>

#include "cluster/spec/cluster_document.h"

namespace pgherd::charm {
namespace {

std::string endpoint_for(const std::string& address) {
    Facts facts{.unit = "pg/0"};
    facts.relations.push_back({.endpoint = "s3-parameters",
                               .remote = {{"bucket", "b"}, {"access-key", "k"}, {"endpoint", address}}});
    const Care care = read_care(wanted_configuration(facts, {}, {}).value()).value();
    return care.backup.repositories.at("s3").endpoint;
}

TEST(Configuration, KeepsTheSchemeOfAnS3ServerWithoutTls) {
    EXPECT_EQ(endpoint_for("https://minio:9000/"), "minio:9000");
    EXPECT_EQ(endpoint_for("http://minio:9000/"), "http://minio:9000");
    EXPECT_EQ(endpoint_for("http://s3.amazonaws.com"), "s3.amazonaws.com");
}

}  // namespace
}  // namespace pgherd::charm
