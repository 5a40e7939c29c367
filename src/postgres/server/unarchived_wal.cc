#include "postgres/server/unarchived_wal.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/backups/catalog.h"
#include "postgres/config/archive.h"
#include "postgres/host/child.h"
#include "postgres/wal/wal_files.h"

namespace pgherd::postgres {

namespace {

constexpr Duration kOneFile = std::chrono::minutes(2);
constexpr Duration kRemainingWal = std::chrono::seconds(20);
constexpr Duration kBeforeUpgrade = std::chrono::seconds(2);
constexpr Duration kTroublingWait = std::chrono::seconds(30);

// pgBackRest archives only what lies in the data directory, so a link leads from there to the kept files. All
// tools that copy a data directory pass over a name that begins like this.
constexpr const char* kWayToKeptFiles = "pgsql_tmp.unarchived";

std::string status_file(const std::string& directory, const std::string& name, std::string_view status) {
    return fmt::format("{}/archive_status/{}.{}", directory, name, status);
}

// Oldest first.
Result<std::vector<std::string>> ready_files(const std::string& directory) {
    PGHERD_TRY(const auto marks, names_in(directory + "/archive_status"));
    std::vector<std::string> names;
    for (const std::filesystem::path mark : marks) {
        if (mark.extension() != ".ready") continue;
        const std::string name = mark.stem();
        // A file that cannot be examined fails in its turn, and does not cost the files before it.
        if (is_there(fmt::format("{}/{}", directory, name)).value_or(true)) names.push_back(name);
    }
    std::ranges::sort(names);
    return names;
}

}  // namespace

std::string archive_command_for(std::string_view command, const std::string& directory,
                                std::string_view name) {
    std::string text;
    for (std::size_t at = 0; at < command.size(); ++at) {
        const std::string_view pair = command.substr(at, 2);
        if (pair == "%p" || pair == "%f" || pair == "%%") ++at;
        if (pair == "%p") text += directory + "/";
        text += pair == "%p" || pair == "%f" ? name : pair.substr(0, 1);
    }
    return text;
}

// A file that may still be written is copied, and so is one on another file system.
Async<void> UnarchivedWal::keep_file(std::string name, bool is_complete) {
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    const Identity& identity = host_.identity();
    const std::string directory = unarchived_path(host_.data_dir(), control.system_id);
    PGHERD_CO_CHECK(make_directory(identity, directory));
    PGHERD_CO_CHECK(make_directory(identity, directory + "/archive_status"));
    if (std::exchange(directory_, directory).empty()) waits_since_ = boottime_now();
    const std::string from = host_.data_dir() + "/pg_wal/" + name, to = directory + "/" + name;
    PGHERD_CO_CHECK(is_there(from));
    PGHERD_CO_CHECK(remove_file(to));
    if (!is_complete || ::link(from.c_str(), to.c_str()) != 0) {
        const ChildSpec cp{.argv = {"/bin/cp", "--reflink=auto", from, to},
                           .environment = host_.environment()};
        PGHERD_CO_CHECK(co_await host_.run("cannot copy " + name + ": cp", cp, kOneFile));
    }
    co_return write_file(identity, status_file(directory, name, "ready"), "", 0600, Sync::later);
}

Async<void> UnarchivedWal::keep_ready_files() {
    const std::string wal = host_.data_dir() + "/pg_wal";
    PGHERD_CO_TRY(const auto names, ready_files(wal));
    if (names.empty()) co_return Status{};
    for (const std::string& name : names) PGHERD_CO_CHECK(co_await keep_file(name, true));
    PGHERD_CO_CHECK(co_await host_.sync_data());
    // If this server is promoted again, it shall not archive them a second time.
    for (const std::string& name : names)
        PGHERD_CO_CHECK(rename_file(status_file(wal, name, "ready"), status_file(wal, name, "done"),
                                    "cannot mark " + name + " as archived"));
    co_return Status{};
}

asio::awaitable<void> UnarchivedWal::keep() {
    if (const Status kept = co_await keep_ready_files(); !kept)
        log_.warning("wal-not-archived", "WAL files may be missing from the archive, so take a new backup: " +
                                             kept.error().message);
}

// The program tells it, so that ALTER SYSTEM counts and no server need run.
Async<std::string> UnarchivedWal::archive_command() {
    PGHERD_CO_TRY(const Binaries programs, host_.binaries());
    const ChildSpec ask{
        .argv = {programs.path("postgres"), "-C", "archive_command", "-D", host_.data_dir(),
                 "--log_min_messages=fatal", "--config-file=" + host_.config_dir() + "/postgresql.conf"},
        .environment = host_.environment({"LC_ALL=C"})};
    PGHERD_CO_TRY(const std::string told, co_await host_.run("cannot determine archive_command: postgres",
                                                             ask, std::chrono::seconds(10)));
    if (trim(told).empty()) co_return fail("archive_command is not set");
    co_return std::string(trim(told));
}

Async<void> UnarchivedWal::archive(Instant deadline) {
    const std::string directory = directory_;
    PGHERD_CO_TRY(const std::string command, co_await archive_command());
    const bool archive_is_off = command == "(disabled)";
    const std::string way = fmt::format("{}/{}", host_.data_dir(), kWayToKeptFiles);
    if (::symlink(directory.c_str(), way.c_str()) != 0 && errno != EEXIST)
        co_return fail(fmt::format("cannot create {}: {}", way, std::strerror(errno)));
    while (!archive_is_off) {
        if (directory_ != directory) co_return Status{};
        PGHERD_CO_TRY(const auto names, ready_files(directory));
        if (names.empty()) break;
        const std::string& name = names.front();
        const auto ran = co_await run_child(
            host_.identity(),
            {.argv = {"/bin/sh", "-c", archive_command_for(command, kWayToKeptFiles, name)},
             .environment = host_.environment(),
             .working_directory = host_.data_dir()},
            std::min(deadline, after(kOneFile)));
        if (!ran || !ran->succeeded())
            co_return fail(fmt::format("cannot archive {}: archive_command {}", name,
                                       ran ? ran->describe() : "timed out"));
        PGHERD_CO_CHECK(remove_file(status_file(directory, name, "ready")));
        PGHERD_CO_CHECK(remove_file(fmt::format("{}/{}", directory, name)));
        waits_since_ = boottime_now();
    }
    PGHERD_CO_CHECK(remove_file(way));
    PGHERD_CO_CHECK(remove_tree(directory));
    directory_.clear();
    failure_.clear();
    co_return Status{};
}

asio::awaitable<void> UnarchivedWal::archive_in_background() {
    const Status archived = co_await archive(Instant::max());
    if (!archived && archived.error().message != std::exchange(failure_, archived.error().message))
        log_.warning("wal-not-archived", failure_);
    next_attempt_ = after(std::min<Duration>((boottime_now() - waits_since_) / 4, std::chrono::minutes(1)));
    archives_ = false;
}

void UnarchivedWal::resume_archiving(const PostgresState& state) {
    // After a major upgrade the archive is another one. The steward pushes the former data's files.
    if (state.control && std::exchange(system_, state.control->system_id) != state.control->system_id)
        if (std::string own = unarchived_path(host_.data_dir(), state.control->system_id);
            own != directory_) {
            if (waits())
                log_.warning("wal-not-archived",
                             fmt::format("the WAL of the previous data directory in {} will not be archived",
                                         directory_));
            directory_ = std::move(own);
            waits_since_ = boottime_now();
        }
    // An administrator may have removed it.
    if (waits() && !is_there(directory_).value_or(true)) directory_.clear();
    if (waits() && boottime_now() - waits_since_ >= kTroublingWait)
        runtime_.troubles()["archive"] = fmt::format(
            "WAL files of this former primary are not archived ({}); repair the archive, or archive the "
            "files in {} manually and remove that directory",
            failure_.empty() ? "archive_command is hanging" : failure_, directory_);
    else
        runtime_.troubles().erase("archive");
    if (waits() && state.running() && boottime_now() >= next_attempt_ && !std::exchange(archives_, true))
        runtime_.spawn(archive_in_background());
}

// Without the note, the last moments before a major upgrade are only missing from the recovery window.
void UnarchivedWal::note_end(const ControlData& control) const {
    const WallTime now = wall_now();
    const care::Seal end{.written = now,
                         .complete = care::Checkmark{now, {control.timeline, control.checkpoint}}};
    const Status noted = write_file(host_.identity(), end_of_wal_note(host_.config(), control.system_id),
                                    care::write_seal(end), 0600, Sync::later);
    if (!noted) log_.warning("wal-not-archived", noted.error().message);
}

// PostgreSQL begins a new file for its last checkpoint, and does not archive that one. What is not archived
// in time is kept for later.
Async<void> UnarchivedWal::archive_with_last_checkpoint() {
    const Instant deadline = after(kRemainingWal);
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    if (!process_.gone() || control.state != ControlState::shut_down)
        co_return fail(ErrorCode::conflict,
                       "cannot archive the last WAL file: PostgreSQL was not shut down cleanly as a primary");
    PGHERD_CO_CHECK(co_await keep_ready_files());
    PGHERD_CO_TRY(std::string last, wal_file_name(host_.data_dir(), {control.timeline, control.checkpoint}));
    const std::string done = status_file(host_.data_dir() + "/pg_wal", last, "done");
    if (!exists(done)) {
        PGHERD_CO_CHECK(co_await keep_file(last, false));
        PGHERD_CO_CHECK(write_file(host_.identity(), done, ""));
    }
    if (!waits()) co_return Status{};
    co_return co_await archive(deadline);
}

// Clients wait meanwhile. What pgherd's own repositories do not take at once, the steward pushes later.
Async<void> UnarchivedWal::archive_complete_files() {
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    const bool permitted = exists(archive_permit(host_.config()));
    if (permitted && control.state == ControlState::shut_down) note_end(control);
    PGHERD_CO_CHECK(co_await keep_ready_files());
    if (!waits()) co_return Status{};
    PGHERD_CO_TRY(const std::string command, co_await archive_command());
    if (!permitted || command != push_command(host_.config()))
        co_return co_await archive(after(kRemainingWal));
    if (const Status archived = co_await archive(after(kBeforeUpgrade)); !archived)
        log_.warning("wal-not-archived",
                     "the steward will retry after the upgrade: " + archived.error().message);
    co_return Status{};
}

}  // namespace pgherd::postgres
