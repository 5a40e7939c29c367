#include "steward/backup/wal_queue.h"

#include <csignal>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "postgres/host/datadir.h"
#include "postgres/host/server_processes.h"

namespace pgherd::steward {

std::string WalQueue::status_path(std::string_view name) const {
    return fmt::format("{}/pg_wal/archive_status/{}", tools_.data_dir(), name);
}

Result<WalQueue::State> WalQueue::read() const {
    namespace fs = std::filesystem;
    State state;
    std::error_code error;
    for (fs::directory_iterator entry(status_path(""), error), end; !error && entry != end;
         entry.increment(error)) {
        const auto file = care::WalFile::named(entry->path().stem().string());
        if (file && entry->path().extension() == ".done") state.done.insert(*file);
        if (!file || entry->path().extension() != ".ready") continue;
        state.ready.insert(*file);
        std::error_code gone;
        const auto written = entry->last_write_time(gone);
        if (!gone)
            state.behind = std::max<Duration>(state.behind, fs::file_time_type::clock::now() - written);
    }
    if (error) return fail(fmt::format("cannot read {}: {}", status_path(""), error.message()));
    return state;
}

// PostgreSQL removes a file that is marked as done, also if it is marked as ready, too. It passes over a mark
// whose file is gone.
Status WalQueue::mark_ready(const care::WalFile& file) const {
    PGHERD_CHECK(postgres::remove_file(status_path(file.name() + ".done")));
    return tools_.write_file(status_path(file.name() + ".ready"), "", Sync::later);
}

Status WalQueue::mark_done(const care::WalFile& file) const {
    std::error_code error;
    std::filesystem::rename(status_path(file.name() + ".ready"), status_path(file.name() + ".done"), error);
    if (error && error != std::errc::no_such_file_or_directory)
        return fail(fmt::format("cannot discard WAL file {}: {}", file.name(), error.message()));
    return {};
}

void WalQueue::wake_archiver() const {
    const auto postmaster = postgres::running_postmaster(tools_.data_dir());
    if (!postmaster || !*postmaster) return;
    if (const pid_t archiver = postgres::find_process(**postmaster, postgres::ProcessKind::archiver))
        ::kill(archiver, SIGHUP);
}

asio::awaitable<bool> WalQueue::await_archived(care::WalFile file, Instant deadline) const {
    while (is_there(status_path(file.name() + ".ready")).value_or(true)) {
        if (boottime_now() >= deadline) co_return false;
        co_await pause_for(std::chrono::milliseconds(25));
    }
    co_return true;
}

}  // namespace pgherd::steward
