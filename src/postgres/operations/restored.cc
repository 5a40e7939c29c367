#include "postgres/operations/restored.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "lib/base/files.h"
#include "postgres/backups/line.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"

namespace pgherd::postgres {

// Everything that can be known before the server is stopped.
Async<void> RestoredData::check_restored() {
    const std::string restored = restored_path(host_.data_dir());
    PGHERD_CO_TRY(const DataDirectory state, examine(restored));
    PGHERD_CO_TRY(const bool marked, is_there(restored_mark(restored)));
    if (state != DataDirectory::valid || !marked)
        co_return fail(ErrorCode::invalid,
                       fmt::format("there is no restored data directory in {}", restored));
    struct stat data{}, beside{};
    if (::stat(host_.data_dir().c_str(), &data) != 0 || ::stat(restored.c_str(), &beside) != 0 ||
        data.st_dev != beside.st_dev)
        co_return fail(ErrorCode::invalid, fmt::format("{} is a mount point, so it cannot be swapped with "
                                                       "the restored data; use a subdirectory instead",
                                                       host_.data_dir()));
    PGHERD_CO_TRY(const Binaries programs, host_.binaries());
    PGHERD_CO_TRY(const ControlData found, co_await read_controldata(host_.identity(), programs, restored));
    PGHERD_CO_TRY(const ControlData own, co_await control_.read());
    if (found.system_id != own.system_id)
        co_return fail(ErrorCode::invalid, "the restored instance belongs to another cluster");
    if (found.state != ControlState::shut_down)
        co_return fail(ErrorCode::invalid, "the restored instance was not shut down cleanly");
    co_return Status{};
}

// The history of the restored instance gets the moment from which it counts, and the end of the WAL that it
// sets aside. That WAL is archived to its end, so that a later restore can go back into it.
Async<void> RestoredData::record_takeover() {
    PGHERD_CO_TRY(const ControlData former, co_await control_.read());
    co_await unarchived_.keep();
    PGHERD_CO_TRY(const Timeline newest, newest_timeline(host_.data_dir()));
    care::Takeover takeover{.time = wall_now(),
                            .former = std::max(former.timeline, newest),
                            .first_unused = former.next_transaction};
    if (former.state == ControlState::shut_down)
        takeover.former_end = {*takeover.time, {former.timeline, former.checkpoint}};
    co_return add_to_history(host_.identity(), restored_path(host_.data_dir()),
                             care::takeover_comment(takeover));
}

Async<void> RestoredData::start_restored(StartSpec spec, Instant deadline) {
    const std::string restored = restored_path(host_.data_dir());
    const auto exchange = [&] {
        PGHERD_ASSERT(process_.gone(), "the data of a running server is about to be moved");
        control_.forget();
        return exchange_directories(host_.data_dir(), restored);
    };
    Status started = co_await record_takeover();
    if (started) started = exchange();
    if (started) {
        started = settings_.forget_kept_settings();
        if (started)
            started = co_await startup_.start(
                spec, std::max<Duration>(left_until(deadline), std::chrono::seconds(5)));
        if (started) co_return started;
        PGHERD_CO_CHECK(co_await shutdown_.stop(StopMode::immediate, {}, after(std::chrono::seconds(5))));
        PGHERD_CO_CHECK(exchange());
    }
    PGHERD_CO_CHECK(co_await startup_.start(std::move(spec), host_.config().postgres.pg_ctl_timeout));
    co_return std::unexpected(
        with_context(std::move(started).error(), "reverted to the previous data directory"));
}

Async<void> RestoredData::restart_restored(Duration timeout) {
    const Instant deadline = after(timeout);
    PGHERD_CO_CHECK(co_await check_restored());
    PGHERD_CO_CHECK(co_await reloader_.learn_upstream());
    PGHERD_CO_CHECK(co_await shutdown_.stop(StopMode::fast, MemberName(), deadline));
    PGHERD_CO_CHECK(
        co_await start_restored(configuration_.spec().value_or(StartSpec{.standby = false}), deadline));
    PGHERD_CO_CHECK(remove_file(restored_mark(host_.data_dir())));
    if (const auto former = keep_former_data(host_.data_dir()); former)
        log_.info("former-data", fmt::format("the pre-restore data directory is kept in {}", *former));
    else
        log_.warning("former-data", former.error().message);
    co_return Status{};
}

}  // namespace pgherd::postgres
