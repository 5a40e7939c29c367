// The WAL files of the primary, and what PostgreSQL has noted about archiving them in pg_wal/archive_status.
#pragma once

#include <set>
#include <string>

#include "postgres/backups/wal_file.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class WalQueue {
  public:
    explicit WalQueue(const Tools& tools) : tools_(tools) {}

    struct State {
        std::set<care::WalFile> ready;  // they wait for the archive
        std::set<care::WalFile> done;   // PostgreSQL takes them for archived, and has not removed them yet
        Duration behind{};              // for how long the oldest ready one has been waiting
    };
    Result<State> read() const;
    // PostgreSQL archives it once more.
    Status mark_ready(const care::WalFile& file) const;
    // PostgreSQL does not archive it, and may remove it.
    Status mark_done(const care::WalFile& file) const;
    // After failures the archiver rests for a minute, unless another file becomes ready.
    void wake_archiver() const;
    // Until PostgreSQL has archived this file. False: the deadline has passed.
    asio::awaitable<bool> await_archived(care::WalFile file, Instant deadline) const;

  private:
    std::string status_path(std::string_view name) const;

    const Tools& tools_;
};

}  // namespace pgherd::steward
