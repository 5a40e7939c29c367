#include "steward/backup/agenda.h"

#include <algorithm>
#include <utility>

#include "postgres/backups/diagnosis.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kFirstPause = 2s;  // after a backup that has failed; doubles each time
constexpr Duration kLongestPause = 1min;
constexpr int kPausePerAttempt = 4;              // and at least so many times as long as it had been running
constexpr Duration kFirstReplacementPause = 5s;  // grows sixfold
constexpr Duration kLongestReplacementPause = 24h;
constexpr Duration kSearchForRoom = 10min;

}  // namespace

bool Agenda::must_wait(int repository, const care::DueBackup& backup) const {
    const auto failure = failed_.find(repository);
    if (failure != failed_.end() && clock_.now() < failure->second.next_attempt) return true;
    const auto last = replaced_.find(repository);
    return backup.replaces && last != replaced_.end() &&
           clock_.now() < last->second.began + last->second.pause;
}

Agenda::Backups Agenda::due_backups(const BackupWish& wish, Duration shift) const {
    Backups backups;
    for (const care::Repository& repository : archive_.repositories()) {
        if (!repository.trouble.empty() || !archive_.obstacle().empty()) continue;
        auto due = care::due_backup(wish, repository, clock_.wall(), archive_.broken(repository), shift);
        if (due && !must_wait(repository.number, *due)) backups[repository.number] = std::move(*due);
    }
    return backups;
}

void Agenda::begin(const Backups& backups) {
    for (const auto& [repository, backup] : backups) {
        if (!backup.replaces) continue;
        Replacement& last = replaced_[repository];
        if (clock_.now() - last.began > 2 * kLongestReplacementPause) last.pause = {};
        last = {std::clamp(6 * last.pause, kFirstReplacementPause, kLongestReplacementPause), clock_.now()};
    }
}

void Agenda::backup_failed(int repository, std::string why, Duration took) {
    Failure& failure = failed_[repository];
    failure.text = std::move(why);
    failure.pause = std::clamp(2 * failure.pause, kFirstPause, kLongestPause);
    failure.next_attempt = clock_.now() + std::max(failure.pause, kPausePerAttempt * took);
}

std::set<int> Agenda::begin_expiries(Duration keep) {
    const bool lowered = keep < std::exchange(keep_, keep).value_or(keep);
    const Duration since = clock_.now() - expired_at_.value_or(clock_.now() - kSearchForRoom);
    std::set<int> numbers;
    for (const care::Repository& repository : archive_.repositories()) {
        const bool is_full =
            care::says_full(repository.trouble) || care::says_full(archive_.backlog().trouble);
        const bool is_due = is_full ? since >= kSearchForRoom
                                    : unexpired_.contains(repository.number) && since >= kLongestPause;
        if (repository.own && (lowered || is_due)) numbers.insert(repository.number);
    }
    if (!numbers.empty()) expired_at_ = clock_.now();
    return numbers;
}

std::vector<std::string> Agenda::failures() const {
    std::vector<std::string> texts;
    texts.reserve(failed_.size() + unexpired_.size());
    for (const auto& [repository, failure] : failed_)
        texts.push_back("the last backup failed: " + failure.text);
    for (const auto& [repository, why] : unexpired_)
        texts.push_back("expired backups cannot be removed: " + why);
    return texts;
}

Instant Agenda::next_attempt() const {
    Instant next = Instant::max();
    for (const auto& [repository, failure] : failed_)
        if (failure.next_attempt > clock_.now()) next = std::min(next, failure.next_attempt);
    return next;
}

void Agenda::forget_failures() {
    failed_.clear();
    unexpired_.clear();
}

}  // namespace pgherd::steward
