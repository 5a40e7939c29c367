#include "platform/operator/definitions.h"

#include <cstdlib>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>

namespace pgherd::kube_operator {
namespace {

std::string content_of(const std::string& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
}

void expect_file(const std::string& path, const std::string& text) {
    if (std::getenv("REWRITE")) std::ofstream(path) << text;
    EXPECT_EQ(content_of(path), text) << "run platform_operator_test with REWRITE=1";
}

TEST(Definitions, AreThoseOfTheChart) {
    expect_file(PGHERD_ROOT "/deploy/helm/pgherd-operator/files/crds.yaml", definitions_yaml());
}

TEST(Definitions, AreThoseOfTheManual) {
    const std::string path = PGHERD_ROOT "/docs/reference/postgres-cluster.md";
    const std::string page = content_of(path);
    expect_file(path, page.substr(0, page.rfind("| key | meaning |")) + resource_reference());
}

}  // namespace
}  // namespace pgherd::kube_operator
