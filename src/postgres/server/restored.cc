// A restored instance takes the place of the data directory.
//
// The steward restores beside the data directory while the server runs on, and proves there that the instance
// starts. So all that clients notice is a restart. The two directories are exchanged in one step: whatever
// happens, one of them is the data directory.
#include <algorithm>
#include <filesystem>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "postgres/backups/line.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/server/instance.h"
#include "postgres/server/unarchived_wal.h"

namespace pgherd::postgres {
namespace {

constexpr std::string_view kFormer = ".before-";  // and the time

}  // namespace

Result<std::string> keep_former_data(const std::string& data_dir) {
    const auto now = std::chrono::floor<std::chrono::seconds>(wall_now());
    const std::string place = fmt::format("{}{}{:%Y%m%dT%H%M%SZ}", data_dir, kFormer, now);
    std::error_code error;
    std::filesystem::rename(restored_path(data_dir), place, error);
    if (error)
        return fail(
            fmt::format("cannot rename the data from before the restore to {}: {}", place, error.message()));
    return place;
}

std::string newest_former_data(const std::string& data_dir) {
    const std::string begin = data_dir + std::string(kFormer);
    std::string newest;
    std::error_code error;
    for (const auto& entry :
         std::filesystem::directory_iterator(std::filesystem::path(data_dir).parent_path(), error))
        if (entry.path().native().starts_with(begin)) newest = std::max(newest, entry.path().native());
    return newest;
}

// Everything that can be known before the server is stopped.
Async<void> Instance::check_restored() {
    const std::string restored = restored_path(data_dir());
    PGHERD_CO_TRY(const DataDirectory state, examine(restored));
    PGHERD_CO_TRY(const bool marked, is_there(restored_mark(restored)));
    if (state != DataDirectory::valid || !marked)
        co_return fail(ErrorCode::invalid, fmt::format("there is no restored instance in {}", restored));
    struct stat data{}, beside{};
    if (::stat(data_dir().c_str(), &data) != 0 || ::stat(restored.c_str(), &beside) != 0 ||
        data.st_dev != beside.st_dev)
        co_return fail(ErrorCode::invalid,
                       fmt::format("{} is a mount point, which cannot be exchanged for restored data; a "
                                   "directory in it could",
                                   data_dir()));
    PGHERD_CO_TRY(const Binaries programs, binaries());
    PGHERD_CO_TRY(const ChildResult result,
                  co_await run_child(identity_,
                                     {.argv = {programs.path("pg_controldata"), restored},
                                      .environment = tool_environment(identity_, {"LC_ALL=C", "LANGUAGE=C"})},
                                     after(std::chrono::seconds(10))));
    if (!result.succeeded())
        co_return fail(
            fmt::format("cannot read pg_control in {}: pg_controldata {}", restored, result.describe()));
    PGHERD_CO_TRY(const ControlData found, parse_controldata(result.output));
    PGHERD_CO_TRY(const ControlData own, co_await read_control());
    if (found.system_id != own.system_id)
        co_return fail(ErrorCode::invalid, "the restored instance belongs to another cluster");
    if (found.state != ControlState::shut_down)
        co_return fail(ErrorCode::invalid, "the restored instance was not shut down in order");
    co_return Status{};
}

// The history of the restored instance gets the moment from which it counts, and the end of the WAL that it
// sets aside. That WAL is archived to its end, so that a later restore can go back into it.
Async<void> Instance::record_takeover() {
    PGHERD_CO_TRY(const ControlData former, co_await read_control());
    co_await unarchived_->keep();
    PGHERD_CO_TRY(const Timeline newest, newest_timeline(data_dir()));
    care::Takeover takeover{.time = wall_now(),
                            .former = std::max(former.timeline, newest),
                            .first_unused = former.next_transaction};
    if (former.state == ControlState::shut_down)
        takeover.former_end = {*takeover.time, {former.timeline, former.checkpoint}};
    co_return add_to_history(identity_, restored_path(data_dir()), care::takeover_comment(takeover));
}

Async<void> Instance::start_restored(StartSpec spec, Instant deadline) {
    const std::string restored = restored_path(data_dir());
    const auto exchange = [&] {
        PGHERD_ASSERT(gone(), "the data of a running server is about to be moved");
        control_.reset();
        return exchange_directories(data_dir(), restored);
    };
    Status started = co_await record_takeover();
    if (started) started = exchange();
    if (started) {
        started = forget_kept_settings();
        if (started)
            started = co_await start(spec, std::max<Duration>(left_until(deadline), std::chrono::seconds(5)));
        if (started) co_return started;
        PGHERD_CO_CHECK(co_await stop(StopMode::immediate, {}, after(std::chrono::seconds(5))));
        PGHERD_CO_CHECK(exchange());
    }
    PGHERD_CO_CHECK(co_await start(std::move(spec), config_.postgres.pg_ctl_timeout));
    co_return std::unexpected(with_context(std::move(started).error(), "the former data is back"));
}

Async<void> Instance::restart_restored(Duration timeout) {
    const Instant deadline = after(timeout);
    PGHERD_CO_CHECK(co_await check_restored());
    PGHERD_CO_CHECK(co_await learn_upstream());
    PGHERD_CO_CHECK(co_await stop(StopMode::fast, MemberName(), deadline));
    PGHERD_CO_CHECK(co_await start_restored(spec_.value_or(StartSpec{.standby = false}), deadline));
    PGHERD_CO_CHECK(remove_file(restored_mark(data_dir())));
    if (const auto former = keep_former_data(data_dir()); former)
        log_.info("former-data", fmt::format("the data from before the restore is kept in {}", *former));
    else
        log_.warning("former-data", former.error().message);
    co_return Status{};
}

}  // namespace pgherd::postgres
