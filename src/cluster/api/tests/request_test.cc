#include "cluster/api/request.h"

#include <gtest/gtest.h>

namespace pgherd::api {
namespace {

TEST(Reply, TakesItsReasonFromTheHeaderWhateverTheTextSays) {
    EXPECT_EQ(read_reply(503, {{"pgherd-reason", "busy"}}, "try again later").reason, Reason::busy);
    EXPECT_EQ(read_reply(503, {{"pgherd-reason", "none"}}, "restart already in progress").reason,
              Reason::none);
    EXPECT_EQ(read_reply(503, {{"pgherd-reason", "of-a-later-release"}}, "").reason, Reason::none);
}

TEST(Reply, OfPatroniOrAnEarlierReleaseTakesItsReasonFromTheText) {
    const auto reason = [](int status, const char* text) { return read_reply(status, {}, text).reason; };
    EXPECT_EQ(reason(503, "reinitialize already in progress\n"), Reason::busy);
    EXPECT_EQ(reason(412, "candidate name does not match with sync_standby"), Reason::not_synchronous);
    EXPECT_EQ(reason(503, "Switchover failed"), Reason::attempt_failed);
    EXPECT_EQ(reason(200, R"(Switched over to "c" instead of "b")"), Reason::not_as_asked);
    EXPECT_EQ(reason(200, R"(Successfully switched over to "b")"), Reason::none);
    EXPECT_EQ(reason(503, "restart conditions are not satisfied"), Reason::none);
}

TEST(Reply, ThatRefusesBecomesAnErrorWithTheMembersText) {
    const auto refused = accepted(Reply{.status = 409, .body = "an upgrade is in progress\n"});
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::conflict);
    EXPECT_EQ(refused.error().message, "an upgrade is in progress");
    EXPECT_EQ(accepted(Reply{.status = 502}).error().message, "status 502");
}

}  // namespace
}  // namespace pgherd::api
