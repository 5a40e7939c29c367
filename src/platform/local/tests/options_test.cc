// Command lines, and the mistakes in them.
#include "platform/local/options.h"

#include <gtest/gtest.h>

namespace pgherd::local {
namespace {

std::expected<UpOptions, int> up(std::vector<std::string> args) {
    return read_up_options(args);
}

TEST(LocalOptions, NothingGivenMeansNothingSaid) {
    auto options = up({});
    ASSERT_TRUE(options);
    EXPECT_TRUE(options->dir.empty());
    EXPECT_FALSE(options->members);
    EXPECT_FALSE(options->detach);
    EXPECT_EQ(options->timeout, std::chrono::seconds(60));
}

TEST(LocalOptions, ValuesComeWithABlankOrAnEqualsSign) {
    auto options =
        up({"--members", "5", "--dir=/srv/x", "--port=6000,6001", "--detach", "--timeout", "1min"});
    ASSERT_TRUE(options);
    EXPECT_EQ(options->members, 5);
    EXPECT_EQ(options->dir, "/srv/x");
    EXPECT_EQ(options->ports, (std::vector<std::uint16_t>{6000, 6001}));
    EXPECT_TRUE(options->detach);
    EXPECT_EQ(options->timeout, std::chrono::minutes(1));
}

TEST(LocalOptions, MistakesNameTheOption) {
    const std::pair<std::vector<std::string>, std::string> mistakes[] = {
        {{"--members", "0"}, "--members: \"0\" is not between 1 and 9"},
        {{"--members", "ten"}, "--members: \"ten\" is not between 1 and 9"},
        {{"--members"}, "--members requires a value"},
        {{"--dir", ""}, "--dir requires a value"},
        {{"--dir="}, "--dir requires a value"},
        {{"--port", "5432,x"}, "--port: \"x\" is not a valid port (expected 1 to 65535)"},
        {{"--port", "70000"}, "--port: \"70000\" is not a valid port (expected 1 to 65535)"},
        {{"--port", "5432,5432"}, "--port: port 5432 is specified twice"},
        {{"--detach=yes"}, "--detach does not take a value"},
        {{"--timeout", "0"}, "--timeout: must be greater than 0"},
        {{"--purge"}, "unknown option \"--purge\""},
        {{"shop.yml", "here"}, "unexpected argument \"here\""},
    };
    for (const auto& [args, message] : mistakes) {
        testing::internal::CaptureStderr();
        const auto options = up(args);
        EXPECT_EQ(testing::internal::GetCapturedStderr(),
                  "pgherd up: " + message + "; see `pgherd up --help`\n");
        ASSERT_FALSE(options);
        EXPECT_EQ(options.error(), 2);
    }
}

TEST(LocalOptions, DownMayPurge) {
    std::vector<std::string> args{"--purge", "--dir", "/srv/x"};
    auto options = read_down_options(args);
    ASSERT_TRUE(options);
    EXPECT_TRUE(options->purge);
    EXPECT_EQ(options->dir, "/srv/x");
}

}  // namespace
}  // namespace pgherd::local
