// What /proc says of processes, this one and a child.
#include "lib/base/process_info.h"

#include <algorithm>
#include <csignal>

#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace pgherd {
namespace {

TEST(ProcessInfo, NamesParentGroupSessionAndStart) {
    const auto self = process_info(::getpid());
    ASSERT_TRUE(self);
    EXPECT_EQ(self->pid, ::getpid());
    EXPECT_EQ(self->parent, ::getppid());
    EXPECT_EQ(self->group, ::getpgrp());
    EXPECT_EQ(self->session, ::getsid(0));
    EXPECT_EQ(self->state, 'R');
    const auto all = all_processes();
    const auto found = std::ranges::find(all, ::getpid(), &ProcessInfo::pid);
    ASSERT_NE(found, all.end());
    EXPECT_EQ(found->start, self->start);
}

TEST(ProcessInfo, IsReadBehindANameOfAnyCharacters) {
    int ready[2];
    ASSERT_EQ(::pipe(ready), 0);
    const pid_t child = ::fork();
    if (child == 0) {
        ::setsid();
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        ::prctl(PR_SET_NAME, "a) Z 1 (b");
        static_cast<void>(!::write(ready[1], "x", 1));
        while (true) ::pause();
    }
    char byte = 0;
    ASSERT_EQ(::read(ready[0], &byte, 1), 1);
    const auto info = process_info(child);
    const auto children = own_children();
    ::kill(child, SIGKILL);
    siginfo_t ended{};
    ::waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOWAIT);
    const auto dead = process_info(child);
    const auto not_reaped = own_children();
    ::waitpid(child, nullptr, 0);
    ::close(ready[0]);
    ::close(ready[1]);
    ASSERT_TRUE(info && dead);
    EXPECT_EQ(info->parent, ::getpid());
    EXPECT_EQ(info->session, child);
    EXPECT_NE(info->state, 'Z');
    EXPECT_GE(info->start, process_info(::getpid())->start);
    EXPECT_EQ(dead->state, 'Z');
    EXPECT_EQ(dead->start, info->start);
    EXPECT_FALSE(info->exiting);
    EXPECT_TRUE(dead->exiting);
    EXPECT_FALSE(process_info(child));
    EXPECT_TRUE(is_exiting_or_gone(child));
    EXPECT_FALSE(is_exiting_or_gone(::getpid()));
    for (const auto& list : {children, not_reaped})
        EXPECT_EQ(std::ranges::count(list, child, &ProcessInfo::pid), 1);
    EXPECT_EQ(std::ranges::count(own_children(), child, &ProcessInfo::pid), 0);
}

TEST(ProcessFiles, TellWhatAProcessWasStartedWith) {
    const auto words = process_arguments(::getpid());
    ASSERT_FALSE(words.empty());
    EXPECT_TRUE(process_title(::getpid()).starts_with(words.front() + '\0'));
    EXPECT_FALSE(process_name(::getpid()).value_or("\n").contains('\n'));
    const auto variables = process_environment(::getpid());
    ASSERT_TRUE(variables);
    EXPECT_TRUE(std::ranges::all_of(*variables, [](const std::string& one) { return one.contains('='); }));
}

TEST(ProcessFiles, TellOfCaughtAndPendingSignals) {
    sigset_t blocked;
    ::sigemptyset(&blocked);
    ::sigaddset(&blocked, SIGUSR2);
    ::pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
    const auto former = std::signal(SIGUSR2, [](int) {});
    const auto before = process_status(::getpid());
    std::raise(SIGUSR2);
    const auto after = process_status(::getpid());
    ::pthread_sigmask(SIG_UNBLOCK, &blocked, nullptr);
    std::signal(SIGUSR2, former);
    ASSERT_TRUE(before && after);
    EXPECT_EQ(before->real_user, ::getuid());
    EXPECT_EQ(before->state, 'R');
    EXPECT_TRUE(before->catches(SIGUSR2));
    EXPECT_FALSE(before->catches(SIGUSR1));
    EXPECT_FALSE(before->has_pending(SIGUSR2));
    EXPECT_TRUE(after->has_pending(SIGUSR2));
}

TEST(ProcessFiles, TellNothingOfAProcessThatIsGone) {
    EXPECT_EQ(process_title(0), "");
    EXPECT_TRUE(process_arguments(0).empty());
    EXPECT_EQ(process_run_time(0), "");
    EXPECT_FALSE(process_name(0));
    EXPECT_FALSE(process_environment(0));
    EXPECT_FALSE(process_status(0));
}

}  // namespace
}  // namespace pgherd
