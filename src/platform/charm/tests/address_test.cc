// The addresses of pods in clusters with IPv4, with IPv6, and with both.
#include "platform/charm/address.h"

#include <gtest/gtest.h>

namespace pgherd::charm {
namespace {

TEST(Address, OfAPodIsIpv4IfItHasOne) {
    EXPECT_EQ(choose_address({"10.1.2.3", "fe80::1"}), "10.1.2.3");
    EXPECT_EQ(choose_address({"fd00::7", "10.1.2.3"}), "10.1.2.3");
}

TEST(Address, OfAPodIsNeverLinkLocal) {
    EXPECT_EQ(choose_address({"169.254.172.2", "fe80::1", "fd00::7"}), "fd00::7");
    EXPECT_EQ(choose_address({"fe80::1"}), "");
}

}  // namespace
}  // namespace pgherd::charm
