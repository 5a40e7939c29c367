// What every step of an upgrade works with, and the two ways in which it does anything: by a program of
// PostgreSQL, or with files on a thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/model/postgres_state.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"
#include "postgres/host/binaries.h"
#include "postgres/host/child.h"
#include "postgres/host/identity.h"
#include "postgres/upgrade/workspace.h"

namespace pgherd::postgres::upgrade {

// A schema of millions of objects takes hours. Who does not want to wait cancels the upgrade.
inline constexpr Duration kLongestStep = std::chrono::hours(24);

// The number of parallel jobs, in the rehearsal and in the upgrade alike.
unsigned parallel_jobs();
std::string jobs_option();  // "--jobs=N"

// Calls `work` on a thread with the rights of PostgreSQL's user, so that what it makes is that user's. An
// error of std::filesystem becomes the result.
Async<void> with_files(EventLoop& loop, Identity identity, std::function<Status()> work);

struct Job {
    EventLoop* loop;
    Identity identity;
    Workspace workspace;
    Binaries former;
    Binaries target;
    std::string superuser;
    std::string password_file;
    std::function<void(std::string)> progress;  // may be empty
    std::function<void(std::string)> remark;    // tells the user something that is no obstacle
    std::shared_ptr<const bool> cancelled;      // then no further program is started

    // The settings of pgherd's own sessions, as libpq takes them in `options`.
    std::string session_options() const;
    // Runs in the workspace, with these settings, and is logged. Whatever it exits with is a result.
    Async<ChildResult> run(std::vector<std::string> argv, ChildSpec how = {},
                           Duration limit = kLongestStep) const;
    // The same, and it has to succeed.
    Async<void> must_run(std::vector<std::string> argv, Duration limit = kLongestStep) const;
    Async<ControlData> control(const Binaries& programs, std::string directory) const;
    Async<void> with_files(std::function<Status()> work) const;
    // Appends to Workspace::log(). An upgrade does not fail because its log cannot be written.
    asio::awaitable<void> log(std::string text) const;
};

}  // namespace pgherd::postgres::upgrade
