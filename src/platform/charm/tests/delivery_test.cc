#include "platform/charm/delivery.h"

#include <gtest/gtest.h>

namespace pgherd::charm {
namespace {

TEST(Delivery, LetsMembersVerifyOneAnotherByTheCaAlone) {
    Facts facts{.unit = "pg/0", .certificate = Bag{{"key", "a key"}, {"certificate", "a certificate"}}};
    facts.contents[members_secret(facts)] = {{"internal-ca", "a CA"}};
    const File file = make_delivery(facts, {}).files.back();
    ASSERT_EQ(file.path, "/run/pgherd/charm/conf.d/cluster.yml");
    EXPECT_EQ(parse_json_object(file.text).value(), parse_json_object(R"({
        "restapi": {"certfile": "/run/pgherd/charm/tls/tls.crt", "keyfile": "/run/pgherd/charm/tls/tls.key",
                    "cafile": "/run/pgherd/charm/tls/ca.crt"},
        "ctl": {"verify_host": false},
        "postgresql": {
            "authentication": {
                "superuser": {"sslmode": "verify-ca", "sslrootcert": "/run/pgherd/charm/tls/ca.crt"},
                "replication": {"sslmode": "verify-ca", "sslrootcert": "/run/pgherd/charm/tls/ca.crt"},
                "rewind": {"sslmode": "verify-ca", "sslrootcert": "/run/pgherd/charm/tls/ca.crt"}},
            "parameters": {"ssl": "on", "ssl_cert_file": "/run/pgherd/charm/tls/tls.crt",
                           "ssl_key_file": "/run/pgherd/charm/tls/tls.key"}},
        "steward": {"tls_cert_file": "/run/pgherd/charm/tls/tls.crt",
                    "tls_key_file": "/run/pgherd/charm/tls/tls.key",
                    "tls_ca_file": "/run/pgherd/charm/tls/ca.crt",
                    "ca_key_file": null,
                    "outer_supervisor_socket": "/charm/container/pebble.socket",
                    "backup_ca_file": "/run/pgherd/charm/tls/backup-ca.crt",
                    "backup_key_file": "/run/pgherd/charm/tls/backup.key",
                    "backup_cert_file": "/run/pgherd/charm/tls/backup.crt"},
        "bootstrap": {"dcs": {}}})")
                                                        .value());
}

}  // namespace
}  // namespace pgherd::charm
