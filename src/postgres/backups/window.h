// Which moments can be restored from one repository, and from nothing else.
//
// Restores divide the life of a cluster into eras. In each of them one line of timelines was live. A moment
// can be restored if a backup on the line of its era had ended by then, and the WAL from there on is
// unbroken.
#pragma once

#include <optional>
#include <vector>

#include "postgres/backups/catalog.h"

namespace pgherd::care {

// WAL of one line in which no segment is missing.
struct Run {
    Lsn begin;
    Lsn end;
};

class Era {
  public:
    Era(const Repository& repository, Timeline tip);

    const Line& line() const { return line_; }
    // The backups on the line that have all the WAL which makes them consistent, the newest first.
    std::vector<BackupSeen> backups() const;
    // How far a recovery from this backup gets.
    Lsn reach(const BackupSeen& backup) const;
    bool reaches(const BackupSeen& backup, Lsn end) const;
    // The end of the last archived segment.
    Lsn end_of_wal() const { return runs_.empty() ? Lsn{} : runs_.back().end; }
    // The segment that a recovery along the line reads for the byte at this position.
    WalFile segment_at(Lsn lsn) const;

    WallTime begins = WallTime::min();
    std::optional<Checkmark> complete;  // the last moment of it that the repository vouches for

  private:
    const Repository* repository_;
    Line line_;
    std::vector<Run> runs_;
};

// The newest first. They refer to the repository, and end where a history has not been read.
std::vector<Era> eras_of(const Repository& repository);
// A history that eras_of() needs, and that has not been read yet.
std::optional<Timeline> unread_history(const Repository& repository);

// Each moment from `begins` to `ends` can be restored.
struct Window {
    WallTime begins;
    WallTime ends;
    std::optional<WalFile>
        gap;  // a missing or damaged segment, without which an earlier backup does not get here
};
// Error: not_found, with the reason why the latest moments cannot be restored.
Result<Window> window_of(const Repository& repository);

}  // namespace pgherd::care
