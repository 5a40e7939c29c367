// The fixture of the guard's tests: a shell in place of the postmaster, and the test in place of the brain.
#pragma once

#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "postgres/guard/tests/harness.h"

namespace pgherd::guard {

using testing::alive;
using testing::eventually;
using testing::GuardProcess;
using testing::LentBrain;
using namespace std::chrono_literals;

inline std::int64_t in(Duration duration) {
    return (boottime_now() + duration).time_since_epoch().count();
}

inline StartOrder shell(const std::string& script) {
    return {
        .argv = {"/bin/sh", "-c", script}, .environment = {"PATH=/usr/bin:/bin"}, .working_directory = "/"};
}
inline const StartOrder kSleeper{.argv = {"/bin/sleep", "1000"}, .environment = {}, .working_directory = "/"};

class GuardTest : public ::testing::Test {
  protected:
    void SetUp() override { connect(); }

    void connect() {
        const auto lent = guard_.brain();
        ASSERT_GT(lent.pid, 0) << "the guard has started no brain";
        brain_ = lent.pid;
        client_.emplace(lent.fd);
    }
    Report ask(Result<std::uint32_t> sequence) {
        auto report = client_->wait(sequence.value(), 5s);
        return report ? *report : Report{.error = -1};
    }
    GuardStatus status() { return ask(client_->status()).status; }
    pid_t start(const StartOrder& order) {
        const Report report = ask(client_->start(order));
        EXPECT_EQ(report.error, 0) << report.text;
        return report.status.postmaster_pid;
    }
    std::optional<Report> event(ReportType type, Duration patience = 10s) {
        std::optional<Report> found;
        eventually(
            [&] {
                auto report = client_->receive();
                if (!report) return true;
                if (*report && (*report)->type == type) found = **report;
                return found.has_value();
            },
            patience);
        return found;
    }
    // The file under /proc that leads to the pipe which the process has open.
    static std::string pipe_of(pid_t pid) {
        std::error_code ignored;
        for (const auto& entry :
             std::filesystem::directory_iterator(fmt::format("/proc/{}/fd", pid), ignored))
            if (std::filesystem::read_symlink(entry, ignored).string().starts_with("pipe:"))
                return entry.path();
        return {};
    }
    std::string path(const char* name) { return guard_.directory() + "/" + name; }
    static std::vector<pid_t> pids_in(const std::string& file) {
        std::ifstream stream(file);
        std::vector<pid_t> pids;
        for (pid_t pid; stream >> pid;) pids.push_back(pid);
        return pids;
    }

    GuardProcess guard_;
    pid_t brain_ = 0;
    std::optional<Client> client_;
};

}  // namespace pgherd::guard
