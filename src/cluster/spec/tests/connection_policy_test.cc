#include "cluster/spec/connection_policy.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

using namespace std::chrono_literals;

TEST(ConnectionPolicy, FollowsTheServersParametersInTheirUnits) {
    const ConnectionPolicy policy = connection_policy({{"SSL_Min_Protocol_Version", "tlsv1.3"},
                                                       {"ssl_ciphers", "HIGH\n"},
                                                       {"ssl_ecdh_curve", "secp384r1"},
                                                       {"tcp_keepalives_idle", "2min"},
                                                       {"tcp_keepalives_interval", "7"},
                                                       {"tcp_keepalives_count", "0"},
                                                       {"tcp_user_timeout", "9000"}});
    EXPECT_EQ(policy.tls, (TlsPolicy{.oldest_minor = 3, .ciphers = "HIGH", .groups = "secp384r1"}));
    EXPECT_EQ(policy.keepalives, (Keepalives{.idle = 120s, .interval = 7s, .user_timeout = 9s}));
}

TEST(ConnectionPolicy, OffersNothingOlderThanTls12) {
    EXPECT_EQ(connection_policy({{"ssl_min_protocol_version", "TLSv1"}, {"ssl_max_protocol_version", ""}}),
              ConnectionPolicy());
}

}  // namespace
}  // namespace pgherd
