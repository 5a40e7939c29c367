#include "platform/systemd/etcd_access.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

TEST(EtcdAccess, UnderstandsListsAndUrls) {
    const EtcdStore plain = etcd_access({.servers = {"a:2379, b", "http://[::1]:2479/"}}).value().store;
    EXPECT_EQ(plain.endpoints, (std::vector<Endpoint>{{"a", 2379}, {"b", 2379}, {"::1", 2479}}));
    EXPECT_FALSE(plain.https);
    const EtcdStore secure = etcd_access({.servers = {"https://a:2379,https://b"}}).value().store;
    EXPECT_EQ(secure.endpoints, (std::vector<Endpoint>{{"a", 2379}, {"b", 2379}}));
    EXPECT_TRUE(secure.https);
    EXPECT_TRUE(etcd_access({.servers = {"a"}, .ca_file = "ca.crt"}).value().store.https);
}

TEST(EtcdAccess, RefusesWhatNoAgentCouldUse) {
    for (const char* servers :
         {"", "a,,b", "a:2379 b:2379", "ftp://a", "https://a/v3", "https://a,http://b", "a:x"})
        EXPECT_FALSE(etcd_access({.servers = {servers}})) << servers;
    EXPECT_FALSE(etcd_access({.servers = {"a"}, .cert_file = "c.crt"}));
    EXPECT_FALSE(etcd_access({.servers = {"a"}, .user = "me"}));
    EXPECT_FALSE(etcd_access({.servers = {"http://a"}, .ca_file = "ca.crt"}));
}

TEST(EtcdAccess, RepeatsNoPasswordThatWasGivenAsAnArgument) {
    for (const EtcdChoices& choices : {EtcdChoices{.servers = {"https://me:geheim@a"}},
                                       EtcdChoices{.servers = {"a"}, .user = "me:geheim"}}) {
        const std::string message = etcd_access(choices).error().message;
        EXPECT_TRUE(message.contains("--etcd-password-file") && !message.contains("geheim")) << message;
    }
}

}  // namespace
}  // namespace pgherd
