#include "platform/kubernetes/render_kubernetes.h"

#include <cstdlib>
#include <fstream>
#include <sstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

ClusterDocument document(std::string_view yaml) {
    auto read = read_cluster_document(yaml, "cluster.yml");
    EXPECT_TRUE(read) << read.error().message;
    return read.value_or(ClusterDocument{});
}

std::string rendered(std::string_view yaml, const KubernetesChoices& choices = {}) {
    auto text = render_kubernetes(document(yaml), choices);
    EXPECT_TRUE(text) << text.error().message;
    return text.value_or("");
}

TEST(RenderKubernetes, MakesTheQuickstart) {
    const std::string path = PGHERD_ROOT "/deploy/kubernetes/quickstart.yaml";
    const std::string now = rendered("");
    if (std::getenv("REWRITE")) std::ofstream(path) << now;
    std::ostringstream written;
    written << std::ifstream(path).rdbuf();
    EXPECT_EQ(written.str(), now) << "run platform_kubernetes_test with REWRITE=1";
}

TEST(RenderKubernetes, LetsMembersBeyondTheSpecsLimitChangeTheirPods) {
    const std::string text = rendered("name: shop");
    for (const char* pod : {"- shop-9\n", "- shop-31\n"}) EXPECT_TRUE(text.contains(pod)) << pod;
}

TEST(RenderKubernetes, PassesTheLifetimesOfCertificatesToTheJobThatCreatesTheCa) {
    const std::string text = rendered("tls: {ca_lifetime: 90d, lifetime: 1h}");
    EXPECT_TRUE(text.contains("--ca-lifetime=7776000s"));
    EXPECT_TRUE(text.contains("--lifetime=3600s"));
}

TEST(RenderKubernetes, PrintsTheChoicesAsGoodYaml) {
    const std::string text = rendered("{name: shop, members: 5, parameters: {work_mem: 16MB}}",
                                      {.image = "registry/pgherd:1", .storage = "50Gi"});
    for (const char* expected : {"replicas: 5\n", "image: registry/pgherd:1\n", "storage: \"50Gi\"",
                                 "name: shop-primary\n", "            work_mem: \"16MB\"\n"})
        EXPECT_NE(text.find(expected), std::string::npos) << expected;
    std::string object;
    for (const std::string& line : split(text + "---", '\n')) {
        if (line != "---") {
            object += line + "\n";
            continue;
        }
        const auto read = parse_yaml(object, "manifests");
        ASSERT_TRUE(read) << read.error().message << "\n" << object;
        EXPECT_TRUE(read->is_object() && read->get_object().contains("kind")) << object;
        object.clear();
    }
}

TEST(RenderKubernetes, PutsHashesIntoASecretAlone) {
    const std::string key = std::string(43, 'A') + "=";
    const std::string scram = "SCRAM-SHA-256$4096:c2FsdA==$" + key + ":" + key;
    const std::string bcrypt = "$2y$10$" + std::string(53, 'a');
    const std::string text =
        rendered("{users: {shop: {password: '" + scram + "'}}, monitoring: {password: '" + bcrypt + "'}}");
    const std::size_t secret = text.find("kind: Secret\n"), end = text.find("\n---", secret);
    for (const std::string& hash : {scram, bcrypt}) {
        EXPECT_GT(text.find(hash), secret) << hash;
        EXPECT_LT(text.rfind(hash), end) << hash;
    }
}

TEST(RenderKubernetes, ChoosesTheImageAndTellsTheMembersTheDocumentsVersion) {
    EXPECT_TRUE(rendered("postgres: 15").contains("image: pgherd:dev\n"));
    EXPECT_TRUE(rendered("postgres: 18").contains("image: pgherd:dev-18\n"));
    const std::string own = rendered("postgres: 16", {.image = "registry/pgherd:1"});
    EXPECT_TRUE(own.contains("image: registry/pgherd:1\n"));
    EXPECT_TRUE(own.contains("\n    steward:\n      postgres: 16\n")) << own;
    EXPECT_FALSE(rendered("").contains("steward:"));
}

TEST(RenderKubernetes, GivesTheMembersNoSectionForAGateway) {
    EXPECT_EQ(rendered("gateway: {max_clients: 7}"), rendered("gateway: off"));
}

TEST(RenderKubernetes, LetsPodsThatAreNotReadyBeEvicted) {
    EXPECT_TRUE(rendered("").contains("unhealthyPodEvictionPolicy: AlwaysAllow\n"));
}

TEST(RenderKubernetes, CanLeaveUserAndGroupToThePlatform) {
    const std::string text = rendered("", {.assigned_user_ids = true});
    for (const char* key : {"runAsUser:", "runAsGroup:", "fsGroup:"}) {
        EXPECT_TRUE(rendered("").contains(key)) << key;
        EXPECT_FALSE(text.contains(key)) << key;
    }
}

TEST(RenderKubernetes, RefusesUsersWhoWouldShareASecret) {
    const auto text = render_kubernetes(document("users: {a_b: {}, a-b: {}}"), {});
    ASSERT_FALSE(text);
    EXPECT_TRUE(text.error().message.contains("pg-a-b")) << text.error().message;
}

TEST(RenderKubernetes, RefusesANameThatNoServiceMayHave) {
    for (const char* name :
         {"Shop", "1st", "shop-", "my shop", "a23456789012345678901234567890123456789012345"})
        EXPECT_FALSE(render_kubernetes({.name = name}, {})) << name;
}

TEST(RenderKubernetes, KnowsWhichFilesOfBackupsThePodsHave) {
    const auto outside = [](std::string_view repository) {
        const auto files = files_outside_of_pods(document(
            fmt::format("backup: {{repositories: {{s3: {{bucket: b, endpoint: s3, {}}}}}}}", repository)));
        std::vector<std::string> names;
        for (const FileOutsideOfPods& file : files) names.push_back(file.name);
        return names;
    };
    EXPECT_TRUE(outside("key_file: /etc/pgherd/backup/key, secret_file: /etc/pgherd/backup/secret").empty());
    EXPECT_EQ(outside("key_file: /etc/s3.key, secret_file: /etc/pgherd/backup/secret"),
              std::vector<std::string>{"/etc/s3.key"});
}

}  // namespace
}  // namespace pgherd
