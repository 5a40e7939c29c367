// What becomes of the postmaster when the guard ends. main() is here, since this program also plays
// postmasters for these tests.
#include <array>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>

#include "postgres/guard/postmaster.h"
#include "postgres/guard/tests/guard_fixture.h"

namespace pgherd::guard {
namespace {

bool runs_sleep(pid_t pid) {
    std::string name;
    std::ifstream(fmt::format("/proc/{}/comm", pid)) >> name;
    return name == "sleep";
}

// It ends a process, but not before a pending SIGQUIT does. SIGTERM would overtake that.
constexpr int kLastSignal = SIGXCPU;

// Gives the signal that has ended it.
int end_child(pid_t child) {
    int status = 0;
    ::kill(child, kLastSignal);
    ::waitpid(child, &status, 0);
    return WTERMSIG(status);
}

// The test is the subreaper, and so learns how the postmaster has ended.
class GuardsEndTest : public GuardTest {
  protected:
    void SetUp() override {
        ASSERT_EQ(::prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
        GuardTest::SetUp();
    }
    void TearDown() override {
        if (server_ > 0) ::kill(server_, SIGKILL);
        ::prctl(PR_SET_CHILD_SUBREAPER, 0);
    }

    // In a directory of its own, by which a guard that adopts it tells it from other processes.
    void start_server(StartOrder order = kSleeper) {
        order.working_directory = guard_.directory();
        server_ = start(order);
        ASSERT_TRUE(eventually([&] { return runs_sleep(server_); }));
    }
    void leave_server() {
        ASSERT_EQ(ask(client_->let_go()).error, 0);
        guard_.kill(SIGTERM);
        ASSERT_EQ(guard_.exit_code(), 0);
    }
    static void kill_and_await(GuardProcess& guard) {
        guard.kill(SIGKILL);
        ASSERT_EQ(guard.exit_code(), 128 + SIGKILL);
    }
    void adopt_server(Client& client) const {
        const auto report = client.wait(client.adopt(server_).value(), 5s);
        ASSERT_TRUE(report);
        ASSERT_EQ(report->error, 0) << report->text;
    }
    int await_server() {
        int status = -1;
        if (eventually([&] { return ::waitpid(server_, &status, WNOHANG) == server_; })) server_ = 0;
        return status;
    }
    // The kernel has sent SIGQUIT before a guard can be reaped.
    bool was_told_to_quit() {
        ::kill(server_, kLastSignal);
        ::kill(server_, SIGCONT);
        const int signal = WTERMSIG(await_server());
        EXPECT_TRUE(signal == SIGQUIT || signal == kLastSignal) << signal;
        return signal == SIGQUIT;
    }
    static void freeze(pid_t pid) {
        ::kill(pid, SIGSTOP);
        ASSERT_TRUE(eventually([&] { return process_info(pid).value_or(ProcessInfo{}).state == 'T'; }));
    }

    pid_t server_ = 0;
};

TEST_F(GuardsEndTest, EndsThePostmasterWhenAllWereStoppedBeforeTheGuardIsKilled) {
    start_server();
    for (const pid_t pid : {guard_.pid(), brain_, server_}) freeze(pid);
    kill_and_await(guard_);
    EXPECT_TRUE(was_told_to_quit());
}

TEST_F(GuardsEndTest, EndsThePostmasterOfAnotherUser) {
    if (::getuid() != 0) GTEST_SKIP() << "needs root";
    ::chmod(guard_.directory().c_str(), 0755);
    StartOrder order = kSleeper;
    order.change_user = true;
    order.uid = order.gid = 65534;
    start_server(order);
    kill_and_await(guard_);
    EXPECT_TRUE(was_told_to_quit());
}

TEST_F(GuardsEndTest, EndsAPostmasterThatHasClosedWhatItInherited) {
    start_server({.argv = {"/proc/self/exe", "--close-all-and-sleep"}});
    kill_and_await(guard_);
    EXPECT_TRUE(was_told_to_quit());
}

TEST_F(GuardsEndTest, EndsAPostmasterThatIsJustBeingStarted) {
    server_ = start(kSleeper);
    kill_and_await(guard_);
    EXPECT_EQ(WTERMSIG(await_server()), SIGQUIT);
}

TEST_F(GuardsEndTest, EndsThePostmasterAfterANewBrainButNotBecauseOfIt) {
    start_server();
    ::kill(brain_, SIGKILL);
    connect();
    EXPECT_FALSE(event(ReportType::exited, 200ms));
    kill_and_await(guard_);
    EXPECT_TRUE(was_told_to_quit());
}

TEST_F(GuardsEndTest, SparesAPostmasterThatWasLetGoAlsoWhenTheGuardIsKilled) {
    start_server();
    ASSERT_EQ(ask(client_->let_go()).error, 0);
    kill_and_await(guard_);
    EXPECT_FALSE(was_told_to_quit());
}

TEST_F(GuardsEndTest, SparesAPostmasterThatWasLetGoWhileItWasStopped) {
    start_server();
    freeze(server_);
    leave_server();
    EXPECT_FALSE(was_told_to_quit());
}

TEST_F(GuardsEndTest, EndsAPostmasterThatWasLetGoByABrainThatThenCrashed) {
    start_server();
    ASSERT_EQ(ask(client_->let_go()).error, 0);
    ::kill(brain_, SIGKILL);
    connect();
    EXPECT_EQ(status().postmaster_pid, server_);
    kill_and_await(guard_);
    EXPECT_TRUE(was_told_to_quit());
}

TEST_F(GuardsEndTest, EndsTheSuccessorOfAPostmasterThatWasLetGo) {
    start_server();
    ASSERT_EQ(ask(client_->let_go()).error, 0);
    ::kill(server_, SIGKILL);
    ASSERT_TRUE(event(ReportType::exited));
    start_server();
    kill_and_await(guard_);
    EXPECT_TRUE(was_told_to_quit());
}

TEST_F(GuardsEndTest, EndsAnAdoptedPostmasterWithTheGuardThatAdoptedIt) {
    start_server();
    leave_server();
    GuardProcess next;
    Client client(next.brain().fd);
    adopt_server(client);
    EXPECT_TRUE(alive(server_));
    kill_and_await(next);
    EXPECT_TRUE(was_told_to_quit());
}

TEST_F(GuardsEndTest, SparesAnAdoptedPostmasterThatIsLetGoAgain) {
    start_server();
    leave_server();
    GuardProcess next;
    Client client(next.brain().fd);
    adopt_server(client);
    ASSERT_TRUE(client.wait(client.let_go().value(), 5s));
    next.kill(SIGTERM);
    ASSERT_EQ(next.exit_code(), 0);
    EXPECT_FALSE(was_told_to_quit());
}

TEST_F(GuardsEndTest, ClosesThePipeBeforeItSignalsThePostmaster) {
    const std::string log = path("log");
    server_ = start({.argv = {"/proc/self/exe", "--watch-the-end"}, .log_file = log});
    ASSERT_TRUE(eventually([&] { return pids_in(log) == std::vector{server_}; }));
    ::unlink(log.c_str());
    kill_and_await(guard_);
    EXPECT_EQ(await_server(), 0);
}

// In place of a postmaster. It succeeds if its pipe is closed before SIGQUIT comes: epoll keeps their order.
int watch_the_end() {
    sigset_t quit;
    sigemptyset(&quit);
    sigaddset(&quit, SIGQUIT);
    ::sigprocmask(SIG_BLOCK, &quit, nullptr);
    const int signals = ::signalfd(-1, &quit, 0);
    const int both = ::epoll_create1(0);
    for (int fd = STDERR_FILENO + 1; fd < 64; ++fd) {
        struct stat file{};
        const bool is_pipe = ::fstat(fd, &file) == 0 && S_ISFIFO(file.st_mode);
        epoll_event wanted{.events = EPOLLIN, .data = {.fd = fd}};
        if (fd == signals || is_pipe) ::epoll_ctl(both, EPOLL_CTL_ADD, fd, &wanted);
    }
    fmt::print(stderr, "{}\n", ::getpid());
    epoll_event first{};
    return ::epoll_wait(both, &first, 1, 10'000) == 1 && first.data.fd != signals ? 0 : 1;
}

TEST(PostmasterTest, IsHeldByASwitchThatNoEarlierChildKeepsOpen) {
    std::optional<Postmaster> postmaster(std::in_place);
    ASSERT_TRUE(postmaster->start({.argv = kSleeper.argv}));
    const pid_t server = postmaster->pid();
    ASSERT_TRUE(eventually([&] { return runs_sleep(server); }));
    const pid_t never_executes = ::fork();
    if (never_executes == 0) ::_exit(::pause());
    EXPECT_TRUE(postmaster->hold());
    postmaster.reset();
    EXPECT_EQ(end_child(server), SIGQUIT);
    end_child(never_executes);
}

// As in a container whose root is not the machine's. It gives the signal that has ended the postmaster.
int hold_another_users_postmaster(bool renew) {
    if (::unshare(CLONE_NEWUSER) != 0) return 0;
    ::raise(SIGSTOP);  // until the users are mapped
    if (::setresgid(0, 0, 0) != 0 || ::setresuid(0, 0, 0) != 0) return 1;
    std::optional<Postmaster> postmaster(std::in_place);
    if (!postmaster->start({.argv = kSleeper.argv, .change_user = true, .uid = 1, .gid = 1})) return 1;
    const pid_t server = postmaster->pid();
    const bool held = eventually([&] { return runs_sleep(server); }) && real_user(server) == 1U &&
                      (!renew || postmaster->hold()) && ::getuid() == 0;
    postmaster.reset();
    const int signal = end_child(server);
    return held ? signal : 1;
}

TEST(PostmasterTest, IsHeldByTheRootOfAUserNamespace) {
    if (::getuid() != 0) GTEST_SKIP() << "needs root";
    for (const bool renew : {false, true}) {
        const pid_t child = ::fork();
        if (child == 0) ::_exit(hold_another_users_postmaster(renew));
        int status = 0;
        ::waitpid(child, &status, WUNTRACED);
        if (!WIFSTOPPED(status)) GTEST_SKIP() << "needs user namespaces";
        for (const char* map : {"uid_map", "gid_map"})
            std::ofstream(fmt::format("/proc/{}/{}", child, map)) << "0 60000 2\n";
        ::kill(child, SIGCONT);
        ::waitpid(child, &status, 0);
        EXPECT_EQ(WEXITSTATUS(status), SIGQUIT) << "renewed: " << renew;
    }
}

// The filter stands for a sandbox that accepts F_SETOWN and does nothing.
TEST(GuardProcessTest, RefusesToRunWhereItsDeathWouldNotEndPostgres) {
    const pid_t child = ::fork();
    if (child == 0) {
        auto steps = std::to_array<sock_filter>({
            BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
            BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fcntl, 0, 3),
            BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args[1])),
            BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, F_SETOWN, 0, 1),
            BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO),
            BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        });
        const sock_fprog filter{.len = steps.size(), .filter = steps.data()};
        if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
            ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
            ::_exit(2);
        ::_exit(run_guard({.name = "test", .brain = {"/bin/true"}}));
    }
    int status = 0;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(WEXITSTATUS(status), 1);
}

}  // namespace
}  // namespace pgherd::guard

int main(int argc, char** argv) {
    pgherd::guard::testing::lend_guard_if_asked(argc, argv);
    const std::string_view role = argc == 2 ? argv[1] : "";
    if (role == "--watch-the-end") return pgherd::guard::watch_the_end();
    if (role == "--close-all-and-sleep") {
        ::closefrom(STDERR_FILENO + 1);
        return ::execl("/bin/sleep", "sleep", "1000", nullptr);
    }
    const rlimit no_core{};  // SIGQUIT would leave one
    ::setrlimit(RLIMIT_CORE, &no_core);
    ::testing::InitGoogleTest(&argc, argv);
    return RUN_ALL_TESTS();
}
