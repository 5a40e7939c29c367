#include "postgres/upgrade/job.h"

#include <algorithm>
#include <filesystem>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <sys/fsuid.h>

#include "lib/eventloop/call_on.h"
#include "lib/eventloop/worker.h"
#include "postgres/host/controldata.h"
#include "postgres/sql/own_session.h"
#include "postgres/upgrade/pg_upgrade.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr unsigned kMostJobs = 8;

}  // namespace

std::string jobs_option() {
    return fmt::format("--jobs={}", std::clamp(std::thread::hardware_concurrency(), 1U, kMostJobs));
}

Async<void> with_files(EventLoop& loop, Identity identity, std::function<Status()> work) {
    Worker worker(loop, "upgrade", 1);
    auto as_user = [identity = std::move(identity), work = std::move(work)]() -> Status {
        // Unlike setuid(), these concern the calling thread only.
        if (identity.change) {
            static_cast<void>(::setfsgid(identity.gid));
            static_cast<void>(::setfsuid(identity.uid));
        }
        try {
            return work();
        } catch (const std::filesystem::filesystem_error& error) {
            return fail(error.what());
        }
    };
    auto done = co_await call_on(worker, std::move(as_user), kLongestStep);
    if (!done) co_return fail(ErrorCode::timeout, "the disk is not responding");
    co_return std::move(*done);
}

std::string Job::session_options() const {
    return sql::superuser_settings() + sql::newer_superuser_settings(former.major());
}

Async<ChildResult> Job::run(std::vector<std::string> argv, ChildSpec how, Duration limit) const {
    if (*cancelled) co_return fail(ErrorCode::cancelled, "the upgrade is no longer running");
    how.argv = std::move(argv);
    how.working_directory = workspace.root();
    how.environment =
        tool_environment(identity, {workspace.mark(), "LC_ALL=C", "LANGUAGE=C", "PGPASSFILE=" + password_file,
                                    "PGOPTIONS=" + session_options()});
    co_return co_await run_child(identity, std::move(how), after(limit));
}

Async<void> Job::must_run(std::vector<std::string> argv, Duration limit) const {
    const std::string name = std::filesystem::path(argv.front()).filename();
    PGHERD_CO_TRY(const ChildResult result, co_await run(std::move(argv), {}, limit));
    if (result.succeeded()) co_return Status{};
    // The last line often says only that the program gives up.
    const std::string gist = gist_of(result.output);
    co_return fail(gist.empty() ? fmt::format("{} {}", name, result.describe())
                                : fmt::format("{} failed: {}", name, gist));
}

Async<ControlData> Job::control(const Binaries& programs, std::string directory) const {
    if (*cancelled) co_return fail(ErrorCode::cancelled, "the upgrade is no longer running");
    co_return co_await read_controldata(identity, programs, std::move(directory), kLongestStep,
                                        {workspace.mark()});
}

Async<void> Job::with_files(std::function<Status()> work) const {
    co_return co_await upgrade::with_files(*loop, identity, std::move(work));
}

}  // namespace pgherd::postgres::upgrade
