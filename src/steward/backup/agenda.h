// The backups and expiries that nobody has ordered: when each is due, and when it is repeated after a
// failure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "steward/backup/backup_ports.h"

namespace pgherd::steward {

class Agenda {
  public:
    using Backups = std::map<int, care::DueBackup>;  // by their repositories

    Agenda(const Clock& clock, const Archive& archive) : clock_(clock), archive_(archive) {}

    // `shift` is what the clock of the schedule is ahead of UTC.
    Backups due_backups(const BackupWish& wish, Duration shift) const;
    void begin(const Backups& backups);
    void backup_succeeded(int repository) { failed_.erase(repository); }
    void backup_failed(int repository, std::string why, Duration took);

    // The repositories in which backups should expire now, and not only after the next backup. Each call
    // counts as their beginning.
    std::set<int> begin_expiries(Duration keep);
    void expiry_succeeded(int repository) { unexpired_.erase(repository); }
    void expiry_failed(int repository, std::string why) { unexpired_[repository] = std::move(why); }

    std::vector<std::string> failures() const;  // for people
    // When a failed backup is next repeated.
    Instant next_attempt() const;
    // This member does not lead any more, or has other repositories.
    void forget_failures();

  private:
    struct Failure {
        std::string text;
        Duration pause{};
        Instant next_attempt;
    };
    // Each backup that replaces a damaged one waits longer than the one before, in case all are damaged.
    struct Replacement {
        Duration pause{};
        Instant began;
    };

    bool must_wait(int repository, const care::DueBackup& backup) const;

    const Clock& clock_;
    const Archive& archive_;
    std::map<int, Failure> failed_;
    std::map<int, Replacement> replaced_;
    std::map<int, std::string> unexpired_;
    std::optional<Duration> keep_;
    std::optional<Instant> expired_at_;
};

}  // namespace pgherd::steward
