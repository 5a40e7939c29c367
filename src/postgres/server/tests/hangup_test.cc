#include "postgres/server/hangup.h"

#include <csignal>
#include <thread>

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

namespace pgherd::postgres {
namespace {

class HangupWatchTest : public ::testing::Test {
  protected:
    void SetUp() override {
        child_ = ::fork();
        ASSERT_GE(child_, 0);
        while (child_ == 0) ::pause();
    }
    void TearDown() override {
        if (child_ <= 0) return;
        ::kill(child_, SIGKILL);
        ::waitpid(child_, nullptr, 0);
    }

    void look() { watch_.look(std::to_string(child_)); }
    static void let_a_turn_pass() { std::this_thread::sleep_for(std::chrono::milliseconds(110)); }

    pid_t child_ = 0;
    HangupWatch watch_;
};

TEST_F(HangupWatchTest, ConcludesNothingFromTimeThatHasPassedSinceItsLastLook) {
    look();
    let_a_turn_pass();
    EXPECT_FALSE(watch_.has_turned());
    look();
    EXPECT_TRUE(watch_.has_turned());
}

TEST_F(HangupWatchTest, AStoppedProcessHasNotTurned) {
    ::kill(child_, SIGSTOP);
    ASSERT_EQ(::waitpid(child_, nullptr, WUNTRACED), child_);
    look();
    let_a_turn_pass();
    look();
    EXPECT_FALSE(watch_.has_turned());
}

}  // namespace
}  // namespace pgherd::postgres
