#include "postgres/backups/itinerary.h"

#include <algorithm>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

// After so many failures without a known cause, the cause is taken to be this machine.
constexpr int kMostUnexplained = 2;
constexpr std::size_t kMostShown = 3;

// Otherwise the target may lie before the backup, and only a recovery from an older one can tell.
bool follows_the_backup(const Target& target) {
    return target.kind != Target::Kind::name && target.kind != Target::Kind::transaction;
}

}  // namespace

std::optional<Route> Itinerary::next() {
    if (routes_.empty()) return std::nullopt;
    Route route = std::move(routes_.front());
    routes_.pop_front();
    return route;
}

bool Itinerary::is_ruled_out(const Route& other, const Route& route, const Setback& setback) const {
    using Cause = Setback::Cause;
    switch (setback.cause) {
        case Cause::too_young:
        case Cause::backup: return false;
        case Cause::absent:
            return other.target.kind == route.target.kind && other.timeline == route.timeline &&
                   other.reach == route.reach &&
                   (follows_the_backup(route.target) || other.backup.end.lsn >= route.backup.end.lsn);
        case Cause::repository: return other.backup.repository == route.backup.repository;
        case Cause::wal:
            return follows_the_backup(route.target) &&
                   other.backup.begin.value <
                       setback.file.begin(route.segment_size).value + route.segment_size;
        case Cause::unknown: return unexplained_ >= kMostUnexplained;
        case Cause::hopeless: break;
    }
    return true;
}

void Itinerary::failed(const Route& route, const Setback& setback) {
    using Cause = Setback::Cause;
    if (setback.cause == Cause::unknown) ++unexplained_;
    std::erase_if(routes_, [&](const Route& other) { return is_ruled_out(other, route, setback); });
    if (setback.cause == Cause::hopeless) {
        verdict_ = setback.error;
        damage_.clear();
    } else if (setback.cause == Cause::absent || setback.cause == Cause::too_young) {
        if (!verdict_) verdict_ = {ErrorCode::not_found, route.if_absent};
    } else if (std::ranges::count(damage_, setback.error.message) == 0) {
        damage_.push_back(setback.error.message);
    }
}

Error Itinerary::why() const {
    if (damage_.empty()) return verdict_.value_or(Error{ErrorCode::not_found, "there is no backup"});
    std::vector<std::string> reasons = damage_;
    if (reasons.size() > kMostShown) reasons.erase(reasons.begin() + kMostShown - 1, reasons.end() - 1);
    if (verdict_) reasons.push_back(verdict_->message);
    return {ErrorCode::failed, join(reasons, "; ")};
}

}  // namespace pgherd::care
