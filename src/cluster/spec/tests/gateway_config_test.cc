#include "cluster/spec/gateway_config.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

TEST(GatewayConfig, IsReadBackAsItWasRendered) {
    GatewayConfig config{
        .name = "no", .listen = {"*", 7432}, .members = {"https://[::1]:8008"}, .password_file = "/p"};
    config.ctl.tls.any_host = true;
    const std::string text = render_gateway_config(config);
    EXPECT_EQ(render_gateway_config(read_gateway_config(text, "gateway.yml").value()), text);
}

TEST(GatewayConfig, OfAnApplicationHasNoOtherCredentials) {
    const auto read = [](const std::string& more) {
        return read_gateway_config("listen: db1\nmembers: [http://db1]\npassword_file: /p\n" + more,
                                   "gateway.yml");
    };
    EXPECT_EQ(read("user: shop\nother_users: {reports: /r}").value().other_users.at("reports"), "/r");
    EXPECT_TRUE(read("other_users: {reports: /r}").error().message.contains("requires user"));
    EXPECT_TRUE(read("user: shop\nname: team/web").error().message.contains("no slash"));
    EXPECT_TRUE(read("user: shop\nrest_username: admin").error().message.contains("together with user"));
}

TEST(GatewayConfig, AnErrorNamesEachMistake) {
    const std::string errors =
        read_gateway_config("lisen: db1\nmembers: [db1]\n", "gateway.yml").error().message;
    for (const char* part :
         {"gateway.yml:1", "did you mean \"listen\"", "\"db1\" is not a URL", "password_file"})
        EXPECT_TRUE(errors.contains(part)) << errors;
}

}  // namespace
}  // namespace pgherd
