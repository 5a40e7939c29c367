#include "steward/duties/volumes.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <unistd.h>

#include "lib/base/testing/small_disk.h"

namespace pgherd::steward {
namespace {

namespace fs = std::filesystem;

class Volumes : public ::testing::Test {
  protected:
    ~Volumes() override { fs::remove_all(directory_); }
    static fs::path make_directory() {
        std::string name = fs::temp_directory_path() / "volumes-XXXXXX";
        return ::mkdtemp(name.data());
    }

    fs::path directory_ = make_directory();
    std::string data_ = directory_ / "data";
    std::string reserve_ = directory_ / "steward" / "disk.reserve";
};

TEST_F(Volumes, AreKnownBeforeThereIsADataDirectory) {
    const auto seen = look_at_volumes(data_, reserve_);
    ASSERT_TRUE(seen) << seen.error().message;
    ASSERT_EQ(seen->volumes.size(), 1u);
    EXPECT_EQ(seen->volumes[0].holds, std::vector<std::string>{"data"});
    EXPECT_GE(seen->volumes[0].size, seen->volumes[0].free);
    EXPECT_TRUE(seen->reserve_fits);
    EXPECT_EQ(seen->reserve, 0);
}

TEST_F(Volumes, AreNamedByAllThatTheyHold) {
    fs::create_directories(data_ + "/pg_wal");
    fs::create_directories(data_ + "/pg_tblspc");
    fs::create_directories(directory_ / "fast");
    fs::create_directory_symlink(directory_ / "fast", data_ + "/pg_tblspc/16385");
    fs::create_directory_symlink(directory_ / "gone", data_ + "/pg_tblspc/16386");
    const auto seen = look_at_volumes(data_, reserve_);
    ASSERT_TRUE(seen) << seen.error().message;
    EXPECT_EQ(seen->volumes.at(0).holds,
              (std::vector<std::string>{"data", "wal", "tablespace " + (directory_ / "fast").string()}));
}

TEST_F(Volumes, AreMissedWhenALinkLeadsNowhere) {
    fs::create_directories(data_ + "/global");
    fs::create_directories(data_ + "/pg_tblspc");
    fs::create_directories(directory_ / "unmounted");
    std::ofstream(data_ + "/PG_VERSION") << "15\n";
    std::ofstream(data_ + "/global/pg_control") << std::string(16, '\0');
    fs::create_directory_symlink(directory_ / "gone", data_ + "/pg_wal");
    fs::create_directory_symlink(directory_ / "unmounted", data_ + "/pg_tblspc/16385");
    const auto seen = look_at_volumes(data_, reserve_);
    ASSERT_TRUE(seen) << seen.error().message;
    ASSERT_EQ(seen->missing.size(), 2u);
    EXPECT_TRUE(seen->missing[0].contains("/gone"));
    EXPECT_TRUE(seen->missing[1].contains("/unmounted/PG_15_0"));
}

TEST_F(Volumes, TheProbeFindsRefusedWritesAndLeavesNoFile) {
    const postgres::Identity self{.uid = ::geteuid(), .gid = ::getegid()};
    fs::create_directories(data_ + "/base/5");
    EXPECT_TRUE(probe_writes(self, data_));
    EXPECT_EQ(std::distance(fs::directory_iterator(data_), {}), 1);
    {
        const SmallDisk small(100);
        EXPECT_FALSE(probe_writes(self, data_));
    }
    fs::permissions(data_ + "/base/5", fs::perms::owner_write, fs::perm_options::remove);
    const Status probed = probe_writes(self, data_);
    ASSERT_FALSE(probed);
    EXPECT_TRUE(probed.error().message.contains("/base/5"));
}

TEST_F(Volumes, TheReserveTakesItsRoomAndChangesItsSize) {
    ASSERT_TRUE(look_at_volumes(data_, reserve_));
    for (const std::int64_t size : {1 << 20, 3 << 20, 2 << 20}) {
        ASSERT_TRUE(make_reserve(reserve_, size));
        EXPECT_EQ(look_at_volumes(data_, reserve_)->reserve, size);
    }
    ASSERT_TRUE(give_back_reserve(reserve_));
    EXPECT_TRUE(give_back_reserve(reserve_));
    EXPECT_EQ(look_at_volumes(data_, reserve_)->reserve, 0);
}

TEST_F(Volumes, HalfAReserveIsNotLeftBehind) {
    ASSERT_TRUE(look_at_volumes(data_, reserve_));
    const SmallDisk small(1 << 20);
    EXPECT_FALSE(make_reserve(reserve_, 2 << 20));
    EXPECT_FALSE(fs::exists(reserve_));
}

}  // namespace
}  // namespace pgherd::steward
