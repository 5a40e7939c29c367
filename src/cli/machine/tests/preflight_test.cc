// The judgements of `init` and `join` that need no machine.
#include "cli/machine/preflight.h"

#include <filesystem>

#include <gtest/gtest.h>

#include "lib/base/testing/temp_dir.h"
#include "platform/machine/network.h"

namespace pgherd::machine {
namespace {

TEST(Preflight, DoesNotGuessBetweenTwoNetworks) {
    std::vector<Interface> all{{"docker0", "172.17.0.1"}, {"eth0", "fd00::11"}};
    EXPECT_EQ(choose_interface(all, "").value().address, "fd00::11");
    all.push_back({"eth0", "10.0.0.11"});
    EXPECT_EQ(choose_interface(all, "").value().address, "10.0.0.11");
    all.push_back({"eth1", "192.0.2.1"});
    EXPECT_FALSE(choose_interface(all, ""));
    EXPECT_EQ(choose_interface(all, "FD00:0::11").value().address, "fd00::11");
    EXPECT_FALSE(choose_interface(all, "127.0.0.1"));
}

TEST(Preflight, TellsAPackagesDefaultsFromAConfiguration) {
    EXPECT_FALSE(sets_anything("# NAME=x\nDATA_SOURCE_NAME=''\r\nARGS=\"\"\n"));
    EXPECT_TRUE(sets_anything("ETCD_NAME=a\n"));
    EXPECT_FALSE(sets_anything("[databases]\n;app = host=a\n[pgbouncer]\nlisten_port = 6432\n", "databases"));
    EXPECT_TRUE(sets_anything("[databases]\n* = host=a\n", "databases"));
    EXPECT_TRUE(sets_anything("[databases]\napp =\n", "databases"));
    EXPECT_TRUE(sets_anything("[pgbouncer]\n%include more.ini\n", "databases"));
}

TEST(Preflight, AnInstanceHasDataUnlessItIsKnownToBeEmpty) {
    for (const char* object : {"base/16384", "base/5/16384", "pg_tblspc/16384"}) {
        const TempDir data;
        EXPECT_TRUE(has_user_data(data.file("")));
        std::filesystem::create_directories(data.file("base/5/1259"));
        EXPECT_FALSE(has_user_data(data.file("")));
        std::filesystem::create_directories(data.file(object));
        EXPECT_TRUE(has_user_data(data.file(""))) << object;
    }
}

TEST(Preflight, EtcdMayBeOneMinorVersionAhead) {
    EXPECT_TRUE(etcd_may_join("3.5", "3.4"));
    EXPECT_FALSE(etcd_may_join("3.4", "3.5"));
    EXPECT_FALSE(etcd_may_join("3.6", "3.4"));
}

}  // namespace
}  // namespace pgherd::machine
