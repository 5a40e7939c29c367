// Cgroup limits, mount points, log rotation and the messages of failed tools.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "postgres/host/child.h"
#include "postgres/host/datadir.h"
#include "postgres/host/limits.h"
#include "postgres/host/log_rotation.h"
#include "postgres/host/mounts.h"

namespace pgherd::postgres {
namespace {

class HostFiles : public ::testing::Test {
  protected:
    ~HostFiles() override { std::filesystem::remove_all(root_); }
    static std::string temporary_directory() {
        std::string name = std::filesystem::canonical(std::filesystem::temp_directory_path()) / "host-XXXXXX";
        return ::mkdtemp(name.data());
    }
    void put(const std::string& name, const std::string& text) const {
        const std::filesystem::path path = root_ + "/" + name;
        std::filesystem::create_directories(path.parent_path());
        std::ofstream(path) << text;
    }

    std::string root_ = temporary_directory();
    Identity self_{.uid = ::geteuid(), .gid = ::getegid()};
};

TEST_F(HostFiles, TheTightestLimitOfACgroupAndItsAncestorsCounts) {
    put("pods/cpu.max", "150000 100000\n");
    put("pods/memory.max", "max\n");
    put("pods/one/cpu.max", "max 100000\n");
    put("pods/one/memory.max", "536870912\n");
    const CgroupLimits limits = read_cgroup_limits("0::/pods/one\n", root_);
    EXPECT_EQ(limits.cores, 2);
    EXPECT_EQ(limits.memory, 512 << 20);
    EXPECT_FALSE(read_cgroup_limits("0::/other\n", root_).cores);
}

TEST_F(HostFiles, AContainerFindsItsCgroupV1AtTheTopOfTheHierarchy) {
    put("cpu,cpuacct/cpu.cfs_quota_us", "50000\n");
    put("cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    put("memory/memory.limit_in_bytes", "1073741824\n");
    const std::string membership = "4:memory:/docker/abc\n2:cpu,cpuacct:/docker/abc\n0::/\n";
    EXPECT_EQ(read_cgroup_limits(membership, root_).cores, 1);
    EXPECT_EQ(read_cgroup_limits(membership, root_).memory, 1 << 30);
    put("cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
    EXPECT_FALSE(read_cgroup_limits(membership, root_).cores);
}

TEST_F(HostFiles, AVolumeInFstabMustBeMounted) {
    const std::string root = "/dev/a / ext4 rw 0 0\n",
                      entry = "/dev/b " + root_ + "/my\\040db/ xfs nofail 0 2\n";
    const std::string data = root_ + "/my db/data";
    EXPECT_FALSE(check_mounted(data, {root + entry, root}));
    EXPECT_TRUE(check_mounted(data, {root + entry, root + entry}));
    EXPECT_TRUE(check_mounted(data, {root + "#" + entry, root}));
    EXPECT_TRUE(check_mounted(root_ + "/my dbs", {root + entry, root}));
}

TEST_F(HostFiles, AVolumeThatWasMountedIsMissedUntilTheDataIsFoundWithoutIt) {
    const MountTables without{"", "/dev/a / ext4 rw 0 0\n"};
    const MountTables with{"", without.mounted + "/dev/b " + root_ + "/volume xfs rw 0 0\n"};
    ASSERT_TRUE(record_mount(self_, root_ + "/volume", with));
    EXPECT_TRUE(check_mounted(root_ + "/volume/data", with));
    EXPECT_FALSE(check_mounted(root_ + "/volume/data", without));
    ASSERT_TRUE(record_mount(self_, root_ + "/volume", without));
    EXPECT_TRUE(check_mounted(root_ + "/volume/data", without));
}

TEST_F(HostFiles, AVolumeWhoseRecordCannotBeExaminedIsNotTakenForMounted) {
    const MountTables tables{"", "/dev/a / ext4 rw 0 0\n"};
    const std::string record = root_ + "/volume.pgherd-volume";
    EXPECT_TRUE(check_mounted(root_ + "/volume/data", tables));
    std::filesystem::create_symlink(record, record);  // stat() fails with ELOOP
    EXPECT_FALSE(check_mounted(root_ + "/volume/data", tables));
}

TEST_F(HostFiles, AServerWhoseLockFileCannotBeReadIsNotTakenForStopped) {
    EXPECT_TRUE(check_stopped(root_));
    const std::string lock = root_ + "/postmaster.pid";
    std::filesystem::create_symlink(lock, lock);  // open() fails with ELOOP
    const Status stopped = check_stopped(root_);
    ASSERT_FALSE(stopped);
    EXPECT_TRUE(stopped.error().message.starts_with("cannot tell whether PostgreSQL is running"));
}

TEST_F(HostFiles, ALogIsRotatedUnderItsWriterAndStaysBounded) {
    const std::string path = root_ + "/server.log";
    std::ofstream writer(path, std::ios::app);
    const auto write_and_rotate = [&](const std::string& text) {
        writer << text << std::flush;
        ASSERT_TRUE(rotate_log(self_, path, {.size = 10, .keep = 2}));
    };
    write_and_rotate("short\n");
    EXPECT_EQ(read_file(path), "short\n");
    write_and_rotate("longer now\n");
    EXPECT_EQ(read_file(path + ".1"), "short\nlonger now\n");
    write_and_rotate("second file\n");
    write_and_rotate("a burst that is too long to keep\nits end\n");
    EXPECT_EQ(read_file(path), "");
    EXPECT_EQ(read_file(path + ".1"), "its end\n");
    EXPECT_EQ(read_file(path + ".2"), "second file\n");
    EXPECT_FALSE(exists(path + ".3"));
}

TEST(ChildResult, NamesTheCauseRatherThanTheCleanup) {
    const auto describe = [](const std::string& error) {
        return ChildResult{1 << 8,
                           "1/9 kB\r" + error + "\npg_basebackup: removing contents of data directory\n"}
            .describe();
    };
    for (const std::string error : {"pg_basebackup: error: could not write: No space left on device",
                                    "pg_basebackup: error: directory exists but is not empty"})
        EXPECT_EQ(describe(error), "exited with code 1: " + error);
}

TEST(ChildResult, NamesTheErrorRatherThanTheHintAfterIt) {
    const std::string refused =
        "pg_rewind: error: connection to ::1 failed: Connection refused\n\tIs it running?\n";
    const auto describe = [](const std::string& output) {
        return ChildResult{1 << 8, output + "\npassword retrieved from file \".pgpass\"\n"}.describe();
    };
    for (const std::string error : {"pg_basebackup: error: no password", "pg_rewind: fatal: no password"})
        EXPECT_EQ(describe(error), "exited with code 1: " + error);
    const std::string answer = "connection to 127.0.0.1 failed: FATAL:  password authentication failed";
    EXPECT_EQ(describe(refused + answer), "exited with code 1: " + answer);
    const std::string denied = "pg_dump: error: query failed: ERROR:  permission denied for table t";
    EXPECT_EQ(describe(denied + "\npg_dump: error: query was: LOCK TABLE t"),
              "exited with code 1: " + denied);
}

}  // namespace
}  // namespace pgherd::postgres
