// Makes space for a clone by removing the old copy, unless that may have commits which the source lacks.
#include <fmt/format.h>

#include "lib/base/files.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/host/old_copies.h"
#include "postgres/operations/copying.h"
#include "postgres/wal/room.h"
#include "postgres/wal/stored_wal.h"

namespace pgherd::postgres {

// The error says why the old copy must be kept.
Async<void> Copying::check_old_copy_is_redundant(const Upstream& source) {
    if (source.none()) co_return fail("there is no server to compare it with");
    const std::string copy = old_copy_path(host_.data_dir());
    PGHERD_CO_TRY(const auto major, data_version(copy));
    PGHERD_CO_TRY(const Binaries programs, find_binaries(host_.config().postgres, major));
    PGHERD_CO_TRY(const ControlData control, co_await read_controldata(host_.identity(), programs, copy));
    PGHERD_CO_TRY(const UpstreamHistory history,
                  co_await histories_.upstream_history(source, after(std::chrono::seconds(10))));
    if (control.system_id != history.system_id) co_return fail("it has a different system identifier");
    PGHERD_CO_TRY(const Surplus surplus,
                  co_await runtime_.on_thread<Surplus>(
                      "old-copy", [copy, control, history] { return surplus_over(copy, control, history); }));
    if (surplus == Surplus::none) co_return Status{};
    if (surplus == Surplus::diverged_commits)
        PGHERD_CO_CHECK(mark_old_copy_as_unique(host_.identity(), host_.data_dir()));
    co_return fail(fmt::format("it may have commits that {} lacks",
                               source.member.empty() ? source.host : source.member.text()));
}

Async<void> Copying::remove_old_copy() {
    log_.warning("clone",
                 fmt::format("removing {} to make space for the clone; the source has all its commits",
                             old_copy_path(host_.data_dir())));
    return files_.remove_files(discard_old_copy);
}

Async<void> Copying::fill_making_space(const Upstream& source, const Postgres::Progress& progress) {
    const std::string copy = old_copy_path(host_.data_dir());
    PGHERD_CO_TRY(const bool has_copy, is_there(copy));
    const Status redundant = has_copy ? co_await check_old_copy_is_redundant(source) : Status{};
    const bool removable = has_copy && redundant;
    if (removable && exists(copy)) {
        PGHERD_CO_TRY(const bool fits, co_await runtime_.on_thread<bool>(
                                           "old-copy", [data_dir = host_.data_dir()]() -> Result<bool> {
                                               return has_space_beside_old_copy(data_dir);
                                           }));
        if (!fits) PGHERD_CO_CHECK(co_await remove_old_copy());
    }
    while (true) {
        out_of_space_ = false;
        const Status filled = co_await fill(source, progress);
        if (filled || !(out_of_space_ || room_left(host_.data_dir()) == 0)) {
            runtime_.troubles().erase(kCloneTopic);
            co_return filled;
        }
        if (removable && exists(copy)) {
            PGHERD_CO_CHECK(co_await remove_old_copy());
            continue;
        }
        const std::string remedy =
            redundant ? "Enlarge the volume or free some space."
                      : fmt::format(
                            "The old copy {} was not removed: {}. Save what you need from it and delete "
                            "it, or enlarge the volume.",
                            copy, redundant.error().message);
        runtime_.troubles()[kCloneTopic] =
            fmt::format("There is not enough space for a clone ({}). {}", filled.error().message, remedy);
        co_return filled;
    }
}

}  // namespace pgherd::postgres
