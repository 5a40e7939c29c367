// `apply` against a cluster in memory.
#include <fstream>

#include <gtest/gtest.h>

#include "temp_dir.h"
#include "verbs.h"

namespace pgherd::ctl {
namespace {

// A document that a verb can read.
class DocumentFile {
  public:
    explicit DocumentFile(std::string_view text) { std::ofstream(path()) << text; }
    std::string path() const { return directory_.file("shop.yml"); }

  private:
    TempDir directory_;
};

TEST_F(Verbs, ApplyShowsWhatTheDocumentChangesAndKeepsTheRest) {
    const DocumentFile file(
        "synchronous: off\npooler: off\nmonitoring: off\ndatabases: {shop: }\nmembers: 4");
    EXPECT_EQ(run({"apply", file.path(), "--dry-run"}), 0) << terminal.complaints;
    EXPECT_TRUE(printed("+pgherd:\n+  databases:\n+    shop: {}\n")) << terminal.printed;
    EXPECT_EQ(record("config"), R"({"ttl":30,"loop_wait":10})");
    EXPECT_EQ(run({"apply", file.path(), "--force"}), 0) << terminal.complaints;
    EXPECT_EQ(record("config"),
              R"({"ttl":30,"loop_wait":10,"synchronous_mode":false,"pgherd":{"databases":{"shop":{}}}})");
    EXPECT_EQ(run({"apply", file.path(), "--force"}), 0);
    EXPECT_TRUE(printed("Not changed"));
}

TEST_F(Verbs, ApplySwitchesTheGatewayOnlyIfTheSpecNamesIt) {
    for (const auto& [spec, enabled] : {std::pair{"members: 4", false},
                                        {"gateway: {max_clients: 5}", true},
                                        {"members: 4", true},
                                        {"gateway: off", false}}) {
        EXPECT_EQ(run({"apply", DocumentFile(spec).path(), "--force"}), 0) << terminal.complaints;
        EXPECT_EQ(record("config").contains(R"("gateway":{"enabled":true)"), enabled) << spec;
    }
}

TEST_F(Verbs, TheGatewayIsRefusedWhileAMemberRunsAReleaseWithoutIt) {
    std::string outdated = "b";
    remote.answer = [&](const Member& member, const api::Request&) {
        return answer(200, member.name.text() == outdated ? R"({"pooler":{"state":"well"}})"
                                                          : R"({"gateway":{"state":"well"}})");
    };
    const std::string before = record("config");
    EXPECT_EQ(run({"edit-config", "--force", "--set", "pgherd.gateway.enabled=true"}), 1);
    EXPECT_TRUE(terminal.complaints.contains("on b has no gateway")) << terminal.complaints;
    EXPECT_EQ(record("config"), before);
    outdated.clear();
    EXPECT_EQ(run({"edit-config", "--force", "--set", "pgherd.gateway.enabled=true"}), 0);
}

TEST_F(Verbs, ApplyTellsWhatTheConfigurationCannotChange) {
    const DocumentFile file("members: 5\nusers: {shop: }");
    EXPECT_EQ(run({"apply", file.path(), "--force"}), 0) << terminal.complaints;
    EXPECT_TRUE(printed("The cluster has 4 members, but the spec has 5")) << terminal.printed;
    EXPECT_TRUE(printed(R"(User "shop" has no password yet)")) << terminal.printed;
}

TEST_F(Verbs, ApplyRefusesAnotherVersionOfPostgresThanTheClusters) {
    const std::string before = record("config");
    remote.answer = [](const Member&, const api::Request&) {
        return answer(200, R"({"state":"running","server_version":150008})");
    };
    EXPECT_EQ(run({"apply", DocumentFile("postgres: 16").path(), "--force"}), 2);
    EXPECT_TRUE(terminal.complaints.contains("runs PostgreSQL 15. Run `pgherd ctl upgrade --to 16`"))
        << terminal.complaints;
    EXPECT_EQ(record("config"), before);
    EXPECT_EQ(run({"apply", DocumentFile("postgres: 15").path(), "--force"}), 0);
}

TEST_F(Verbs, ApplyRefusesALinkForAClusterThatExists) {
    const std::string before = record("config");
    EXPECT_EQ(run({"apply", DocumentFile("site: {link_file: lyon.link}").path(), "--force"}), 2);
    EXPECT_TRUE(terminal.complaints.contains("pgherd ctl site join")) << terminal.complaints;
    EXPECT_EQ(record("config"), before);
}

TEST_F(Verbs, ApplyRefusesAMistakeAndAnotherClustersDocument) {
    const std::string before = record("config");
    EXPECT_EQ(run({"apply", DocumentFile("memebrs: 3").path(), "--force"}), 2);
    EXPECT_NE(terminal.complaints.find("shop.yml:1: key \"memebrs\""), std::string::npos)
        << terminal.complaints;
    EXPECT_EQ(run({"apply", DocumentFile("name: shop").path(), "--force"}), 2);
    EXPECT_NE(terminal.complaints.find(R"(describes cluster "shop", but this is cluster "demo")"),
              std::string::npos);
    EXPECT_EQ(run({"apply", "/nonexistent/shop.yml"}), 2);
    EXPECT_EQ(record("config"), before);
}

}  // namespace
}  // namespace pgherd::ctl
