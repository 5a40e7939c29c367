// Small files stand for the instances of a leader and a standby.
#include "postgres/upgrade/catalogs.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "lib/base/files.h"
#include "temp_dir.h"

namespace pgherd::postgres::upgrade {
namespace {

namespace fs = std::filesystem;

void put(const fs::path& path, const std::string& content) {
    fs::create_directories(path.parent_path());
    std::ofstream(path) << content;
}

class Catalogs : public testing::Test {
  protected:
    // The table 100 has become 200, and the unlogged table 101 has become 201.
    void SetUp() override {
        for (const char* name : {"100", "100_fsm", "101", "101_init", "1259"})
            put(leader().former + "/base/5/" + name, name);
        put(leader().upgraded + "/base/7/1259", std::string(Manifest::kPiece + 5, 'c'));
        put(leader().upgraded + "/base/7/201_init", "new init");
        put(leader().upgraded + "/global/pg_control", "control");
        put(leader().upgraded + "/global/empty", "");
        put(leader().upgraded + "/pg_replslot/feed/state", "slot");
        for (const auto& [former, name] : {std::pair("100", "200"), {"100_fsm", "200_fsm"}, {"101", "201"}})
            fs::create_hard_link(leader().former + "/base/5/" + former,
                                 leader().upgraded + "/base/7/" + name);
        put(standby().former + "/base/5/101_init", "former init");
    }

    Instances leader() const {
        return {.former = folder_.file("a"), .upgraded = folder_.file("a2"), .from = 15, .to = 18};
    }
    Instances standby() const {
        return {.former = folder_.file("b"), .upgraded = folder_.file("b2"), .from = 15, .to = 18};
    }
    std::string at_standby(const std::string& path) const {
        return read_file(standby().upgraded + "/" + path).value_or("(none)");
    }

    Status transfer() const {
        PGHERD_TRY(const Manifest manifest, parse_manifest(write_manifest(describe_instance(leader()))));
        make_directories(manifest, standby());
        for (std::size_t number = 0; number < manifest.pieces(); ++number) {
            PGHERD_TRY(const std::string bytes, read_piece(manifest, leader().upgraded, number));
            PGHERD_CHECK(write_piece(manifest, standby().upgraded, number, bytes));
        }
        return link_tables(manifest, standby());
    }

  private:
    TempDir folder_;
};

TEST_F(Catalogs, AStandbyGetsTheLeadersCatalogsAndKeepsItsOwnFilesOfEachTable) {
    for (const char* name : {"100", "100.1", "100_vm", "1000"})
        put(standby().former + "/base/5/" + name, name);
    ASSERT_TRUE(transfer());
    EXPECT_EQ(at_standby("base/7/1259"), std::string(Manifest::kPiece + 5, 'c'));
    EXPECT_EQ(at_standby("global/pg_control"), "control");
    EXPECT_EQ(at_standby("global/empty"), "");
    EXPECT_EQ(at_standby("base/7/201_init"), "new init");
    EXPECT_TRUE(fs::equivalent(standby().former + "/base/5/100", standby().upgraded + "/base/7/200"));
    EXPECT_EQ(at_standby("base/7/200.1"), "100.1");
    EXPECT_EQ(at_standby("base/7/200_vm"), "100_vm");
    for (const char* path : {"base/7/200_fsm", "base/7/2000", "base/7/201", "pg_replslot/feed/state"})
        EXPECT_EQ(at_standby(path), "(none)") << path;
}

TEST_F(Catalogs, AStandbyThatLacksATableIsNotUpgraded) {
    const Status done = transfer();
    ASSERT_FALSE(done);
    EXPECT_TRUE(done.error().message.contains("base/5/100 is missing")) << done.error().message;
}

TEST_F(Catalogs, APieceOfAnotherLengthIsRefused) {
    const Manifest manifest{.files = {{.path = "file", .size = 3}}};
    EXPECT_FALSE(write_piece(manifest, standby().former, 0, "ab"));
    EXPECT_FALSE(write_piece(manifest, standby().former, 0, "abcd"));
}

TEST(UpgradeManifest, NamesNothingOutsideOfTheDataDirectory) {
    EXPECT_FALSE(parse_manifest(R"({"files":[{"path":"base/../../x","size":1}]})"));
    EXPECT_FALSE(parse_manifest(R"({"directories":["/etc"]})"));
    EXPECT_FALSE(parse_manifest(R"({"tables":[{"former":"../x","path":"base/1/2"}]})"));
}

}  // namespace
}  // namespace pgherd::postgres::upgrade
