#include "postgres/upgrade/job.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include <fmt/format.h>
#include <sys/fsuid.h>

#include "lib/base/text.h"
#include "lib/eventloop/call_on.h"
#include "lib/eventloop/worker.h"
#include "postgres/host/controldata.h"
#include "postgres/host/limits.h"
#include "postgres/sql/own_session.h"
#include "postgres/upgrade/pg_upgrade.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr unsigned kMostJobs = 8;

}  // namespace

unsigned parallel_jobs() {
    return std::min(static_cast<unsigned>(usable_cores()), kMostJobs);
}

std::string jobs_option() {
    return fmt::format("--jobs={}", parallel_jobs());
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
    co_await log("$ " + join(argv, " "));
    if (*cancelled) co_return fail(ErrorCode::cancelled, "the upgrade is no longer running");
    how.argv = std::move(argv);
    if (how.working_directory == ChildSpec{}.working_directory) how.working_directory = workspace.root();
    how.environment =
        tool_environment(identity, {workspace.mark(), "LC_ALL=C", "LANGUAGE=C", "PGPASSFILE=" + password_file,
                                    "PGOPTIONS=" + session_options()});
    auto result = co_await run_child(identity, std::move(how), after(limit));
    if (*cancelled && result && !result->succeeded())
        result = fail(ErrorCode::cancelled, "stopped, because the upgrade is no longer running");
    co_await log(result ? fmt::format("{}\n{}", result->succeeded() ? "succeeded" : "failed", result->output)
                        : result.error().message);
    co_return result;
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

asio::awaitable<void> Job::log(std::string text) const {
    const std::string entry = fmt::format("{} {}\n", to_iso(loop->clock().wall()), trim(text));
    static_cast<void>(co_await with_files([&]() -> Status {
        // The rehearsal creates the file, with a mode that keeps it private.
        std::fstream(workspace.log(), std::ios::in | std::ios::out | std::ios::ate) << entry;
        return {};
    }));
}

}  // namespace pgherd::postgres::upgrade
