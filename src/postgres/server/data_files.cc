#include "postgres/server/data_files.h"

#include <filesystem>

#include <fmt/format.h>

#include "cluster/model/wal_dir.h"
#include "lib/base/assert.h"
#include "lib/base/files.h"
#include "lib/eventloop/call_on.h"
#include "lib/eventloop/worker.h"
#include "postgres/config/rendering.h"
#include "postgres/host/child.h"
#include "postgres/host/conf_file.h"
#include "postgres/host/datadir.h"
#include "postgres/host/mounts.h"
#include "postgres/host/tablespaces.h"
#include "postgres/wal/common_wal.h"
#include "postgres/wal/room.h"
#include "postgres/wal/wal_volume.h"
#include "postgres/wal/write_back.h"

namespace pgherd::postgres {

namespace {

std::string fill_mark(const std::string& data_dir) {
    return "PGHERD_FILLS=" + data_dir;
}

}  // namespace

// The tools of a killed agent exit with it, but their children do not: the WAL receiver of pg_basebackup,
// which holds the slot, or the server that pg_rewind runs for recovery. They would write into the next copy.
Async<void> DataFiles::take_directory(std::string_view purpose) {
    PGHERD_CO_TRY(const bool interrupted, is_there(journal_path(host_.data_dir())));
    if (interrupted || has_rewind_scratch(host_.data_dir()))
        if (const Status ended = co_await end_processes_with(fill_mark(host_.data_dir())); !ended)
            co_return std::unexpected(with_context(ended.error(), fmt::format("cannot {}", purpose)));
    PGHERD_CO_TRY(const bool used, process_.in_use());
    if (used) co_return fail(ErrorCode::conflict, fmt::format("cannot {}: PostgreSQL is running", purpose));
    if (inspect(host_.data_dir()) == DataDirectory::valid && !exists(unregistered_path(host_.data_dir())))
        co_await unarchived_.keep();
    PGHERD_CO_CHECK(co_await remove_files(drop_rewind_scratch));
    co_return remove_file(secret_path(host_.data_dir()));
}

Async<void> DataFiles::prepare_directory() {
    PGHERD_CO_TRY(const DataDirectory state, examine(host_.data_dir()));
    if (state != DataDirectory::absent && state != DataDirectory::incomplete)
        co_return fail(
            ErrorCode::conflict,
            fmt::format("cannot initialize {}: it is {}", host_.data_dir(),
                        state == DataDirectory::valid ? "already a data directory"
                                                      : "not empty and not a PostgreSQL data directory"));
    PGHERD_ASSERT(process_.gone(), "the data of a running server is about to be removed");
    PGHERD_CO_CHECK(check_mounts({host_.data_dir(), wal_dir_of(host_.config())}));
    if (state == DataDirectory::incomplete) PGHERD_CO_CHECK(co_await remove_files(clear_incomplete));
    co_return make_directory(host_.identity(), host_.data_dir());
}

Status DataFiles::report_volumes(Status status) {
    if (status)
        runtime_.troubles().erase(kVolumeTopic);
    else
        runtime_.troubles()[kVolumeTopic] = status.error().message;
    return status;
}

Status DataFiles::check_mounts(const std::vector<std::string>& directories) {
    for (const std::string& directory : directories)
        if (const Status mounted = directory.empty() ? Status{} : check_mounted(directory); !mounted)
            return report_volumes(
                std::unexpected(with_context(mounted.error(), "cannot create data in " + directory)));
    return report_volumes({});
}

Status DataFiles::check_volumes() {
    runtime_.troubles().erase(kCloneTopic);
    const std::string& data_dir = host_.data_dir();
    const std::string wal_dir = wal_dir_of(host_.config());
    PGHERD_CHECK(report_volumes(check_linked_wal(data_dir, wal_dir)));
    if (const Status present = report_volumes(check_tablespaces_present(data_dir)); !present)
        return fail(ErrorCode::unavailable, "cannot start PostgreSQL: " + present.error().message);
    std::vector<std::string> places{data_dir, std::filesystem::path(data_dir).parent_path()};
    if (!wal_dir.empty()) {
        std::error_code error;
        // The start is about to move the WAL there.
        if (!std::filesystem::is_symlink(data_dir + "/pg_wal", error)) PGHERD_CHECK(check_mounts({wal_dir}));
        places.push_back(wal_dir);
    }
    for (const auto& [oid, location] : linked_tablespaces(data_dir).value_or(TablespaceLinks{}))
        places.insert(places.end(), {location, std::filesystem::path(location).parent_path()});
    const MountTables tables = read_mount_tables();
    for (const std::string& place : places)
        if (const Status recorded = record_mount(host_.identity(), place, tables); !recorded)
            log_.warning("mount", recorded.error().message);
    return {};
}

// The first attempts leave the steward time to release its reserve, which costs no standby its WAL.
void DataFiles::make_room(Lsn redo) {
    constexpr int kAttemptsBeforeRemoval = 2;
    full_starts_ = lacks_room_to_start(host_.data_dir()) ? full_starts_ + 1 : 0;
    if (full_starts_ <= kAttemptsBeforeRemoval) return;
    const auto removed = make_room_to_start(host_.data_dir(), redo);
    if (!removed)
        log_.warning("wal-removed", removed.error().message);
    else if (*removed > 0)
        log_.warning(
            "wal-removed",
            fmt::format("the volume is full, so {} WAL files that recovery does not need were removed",
                        *removed));
}

std::vector<std::string> DataFiles::filling_environment(std::vector<std::string> extra) const {
    extra.push_back(fill_mark(host_.data_dir()));
    return host_.environment(extra);
}

asio::awaitable<void> DataFiles::end_filling() {
    if (const Status ended = co_await end_processes_with(fill_mark(host_.data_dir())); !ended)
        log_.warning(kCloneTopic, ended.error().message);
}

Async<void> DataFiles::remove_files(Status (*how)(const std::string&)) {
    constexpr Duration kRemoval = std::chrono::hours(24);
    Worker worker(runtime_.loop(), "remove-files", 1);
    auto done =
        co_await call_on(worker, [how, directory = host_.data_dir()] { return how(directory); }, kRemoval);
    if (!done)
        co_return fail(
            ErrorCode::timeout,
            fmt::format("cannot remove files in {}: the disk is not responding", host_.data_dir()));
    co_return std::move(*done);
}

Status DataFiles::remove_former_locks() const {
    std::vector<std::string> socket_dirs =
        directories_in(file_parameters(configuration_.render_input())["unix_socket_directories"]);
    for (std::string& directory : socket_dirs) {
        directory = host_.socket_path(directory);
        // A directory under /run disappears at a reboot. If it cannot be created, PostgreSQL reports that.
        if (directory.starts_with('/')) static_cast<void>(make_directory(host_.identity(), directory, 0755));
    }
    return remove_stale_locks(host_.data_dir(), socket_dirs, host_.config().postgres.port);
}

Async<void> DataFiles::sync_copy(std::string place) {
    Worker worker(runtime_.loop(), "write-back", 1);
    static_cast<void>(co_await call_on(
        worker,
        [place] {
            write_back(place);
            return Status{};
        },
        std::chrono::hours(1)));
    co_return co_await host_.sync_data(std::move(place));
}

}  // namespace pgherd::postgres
