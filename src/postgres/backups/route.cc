#include "postgres/backups/route.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/backups/window.h"

namespace pgherd::care {
namespace {

using Routes = Result<std::vector<Route>>;

// A position that PostgreSQL reports may lie behind the header of a page, and the end of a recovery before
// it.
constexpr std::uint64_t kPageHeader = 40;

Lsn before(Lsn lsn, std::uint64_t bytes) {
    return {lsn.value - std::min(lsn.value, bytes)};
}

std::unexpected<Error> absent(std::string why) {
    return fail(ErrorCode::not_found, std::move(why));
}

std::vector<BackupSeen> good_backups(const Era& era) {
    std::vector<BackupSeen> backups = era.backups();
    std::erase_if(backups, std::not_fn(&BackupSeen::good));
    return backups;
}

class Planner {
  public:
    Planner(const Target& target, const Repository& repository, const std::optional<WalPosition>& present)
        : target_(target), repository_(repository), present_(present), eras_(eras_of(repository)) {}

    Routes routes() const {
        if (repository_.backups.empty()) return absent("there is no backup");
        if (eras_.empty()) return absent("the archive has no WAL");
        switch (target_.kind) {
            case Target::Kind::latest: return to_latest();
            case Target::Kind::time: return to_time();
            case Target::Kind::lsn: return to_lsn();
            case Target::Kind::backup: return to_backup();
            case Target::Kind::transaction:
            case Target::Kind::name: break;
        }
        return to_unknown_place();
    }

  private:
    Route route(const Era& era, const BackupSeen& backup) const {
        Route route{.target = target_,
                    .repository = repository_.number,
                    .archive = repository_.archive,
                    .backup = backup,
                    .timeline = era.line().tip(),
                    .reach = era.reach(backup),
                    .if_absent = fmt::format("there is no \"{}\" in the archived WAL", target_.text)};
        if (route.reach < era.end_of_wal()) route.gap = era.segment_at(route.reach);
        return route;
    }

    std::string lacks_wal(const Era& era, const BackupSeen& backup) const {
        return fmt::format(
            "WAL file {} is missing from the archive, so backup {} can only be recovered up to {}",
            era.segment_at(era.reach(backup)).name(), backup.label, pgherd::to_string(era.reach(backup)));
    }

    std::string window_text() const {
        const auto window = window_of(repository_);
        if (!window) return window.error().message;
        return fmt::format("the earliest recovery target is {}, and the latest is {}", to_iso(window->begins),
                           to_iso(std::chrono::floor<std::chrono::seconds>(window->ends)));
    }

    std::unexpected<Error> too_early(const Era& era) const {
        const auto backups = good_backups(era);
        if (target_.kind == Target::Kind::lsn && !backups.empty())
            return absent(fmt::format(
                "{} is before the end of the oldest backup; the earliest recovery target is {} ({})",
                target_.text, to_iso(backups.back().restorable_from()),
                pgherd::to_string(backups.back().end.lsn)));
        return absent(
            fmt::format("{} is before the end of the oldest usable backup; {}", target_.text, window_text()));
    }

    // The last record may begin in the segment before the last one, and end in one that was never archived.
    Lsn about_the_end(const Era& era, const Route& route) const {
        const Lsn near = before(route.reach, 2 * repository_.segment_size);
        const bool vouched = era.complete && era.reaches(route.backup, era.complete->position.lsn);
        return vouched ? std::max(near, before(era.complete->position.lsn, kPageHeader)) : near;
    }

    Routes to_latest() const {
        const Era& era = eras_.front();
        const auto backups = good_backups(era);
        if (backups.empty()) return absent(window_text());
        const BackupSeen& backup = backups.front();
        if (present_ && present_->timeline != era.line().tip())
            return absent("the latest WAL is not reaching the repository, so nothing was restored");
        Route way = route(era, backup);
        // A running cluster archives several files at a time, so some may still be missing behind the
        // present.
        if (present_) way.gap.reset();
        if (way.gap || (era.complete && !era.reaches(backup, era.complete->position.lsn)) ||
            (present_ && !era.reaches(backup, present_->lsn)))
            return absent(lacks_wal(era, backup) + "; specify that LSN to restore as much as possible");
        way.enough = std::max(about_the_end(era, way), present_ ? before(present_->lsn, kPageHeader) : Lsn{});
        return std::vector{way};
    }

    // No backup had certainly ended by that time. If it is the one that is listed as the end of a backup,
    // that backup is meant.
    Routes to_end_of_backup(const Era& era) const {
        const auto backup = std::ranges::find(repository_.backups, target_.time, &BackupSeen::ended);
        if (backup == repository_.backups.end()) return too_early(era);
        return Planner({.kind = Target::Kind::backup, .text = backup->label}, repository_, present_).routes();
    }

    Routes to_time() const {
        const auto era =
            std::ranges::find_if(eras_, [&](const Era& one) { return one.begins <= target_.time; });
        if (era == eras_.end()) return to_end_of_backup(eras_.back());
        const auto backups = good_backups(*era);
        const auto backup = std::ranges::find_if(
            backups, [&](const BackupSeen& one) { return one.restorable_from() <= target_.time; });
        if (backup == backups.end()) return to_end_of_backup(*era);
        Route way = route(*era, *backup);
        const bool vouched = era->complete && target_.time <= era->complete->time;
        if (vouched && era->reaches(*backup, era->complete->position.lsn))
            way.enough = about_the_end(*era, way);
        else if (vouched || way.gap)
            way.if_absent = fmt::format("{} cannot be restored: {}", target_.text, lacks_wal(*era, *backup));
        else
            way.if_absent = fmt::format(
                "the archived WAL ends before {}; {}; use `latest` to recover to the end of the archive",
                target_.text, window_text());
        return std::vector{way};
    }

    std::unexpected<Error> ambiguous(const std::set<Timeline>& timelines) const {
        std::vector<std::string> choices;
        for (const Timeline timeline : timelines)
            choices.push_back(fmt::format("{}@{}", target_.text, timeline.value));
        return invalid(
            fmt::format("{} is ambiguous because it was reused after a restore; specify its timeline (the "
                        "lowest is the oldest): {}",
                        target_.text, join(choices, " or ")));
    }

    Routes to_lsn() const {
        const Lsn last = last_byte_before(target_.lsn, repository_.segment_size);
        std::set<Timeline> timelines;
        const Era* chosen = nullptr;
        for (const Era& era : eras_) {
            const Timeline timeline = era.line().timeline_at(before(target_.lsn, 1));
            if (last >= era.end_of_wal() || (target_.timeline.known() && timeline != target_.timeline))
                continue;
            timelines.insert(timeline);
            if (!chosen) chosen = &era;
        }
        if (timelines.size() > 1) return ambiguous(timelines);
        if (!chosen && target_.timeline.known())
            return absent(
                fmt::format("the archive has no {} on timeline {}", target_.text, target_.timeline.value));
        if (!chosen)
            return invalid(fmt::format("{} has not been written yet; the WAL ends at {}", target_.text,
                                       pgherd::to_string(eras_.front().end_of_wal())));
        for (const BackupSeen& backup : good_backups(*chosen)) {
            if (backup.end.lsn > target_.lsn) continue;
            if (!chosen->reaches(backup, target_.lsn)) return absent(lacks_wal(*chosen, backup));
            Route way = route(*chosen, backup);
            // No record may begin behind a position in the last segment.
            if (last.value + repository_.segment_size >= way.reach.value)
                way.enough = about_the_end(*chosen, way);
            return std::vector{way};
        }
        return too_early(*chosen);
    }

    Routes to_backup() const {
        const auto backup = std::ranges::find(repository_.backups, target_.text, &BackupSeen::label);
        if (backup == repository_.backups.end()) return absent("there is no backup " + target_.text);
        if (!backup->flaw.empty()) return absent(backup->why_useless());
        const Era era(repository_, backup->end.timeline);
        if (!era.reaches(*backup, backup->end.lsn))
            return absent(fmt::format("WAL file {} required by backup {} is missing from the archive",
                                      era.segment_at(era.reach(*backup)).name(), backup->label));
        return std::vector{route(era, *backup)};
    }

    // The timelines between which a restore has made the transaction's ID ambiguous.
    std::set<Timeline> reusing_timelines() const {
        std::set<Timeline> timelines;
        for (std::size_t at = 0; at + 1 < eras_.size(); ++at)
            if (const auto& takeover = eras_[at].line().takeover();
                takeover && takeover->reuses(static_cast<std::uint32_t>(target_.transaction)))
                timelines.insert({eras_[at].line().tip(), eras_[at + 1].line().tip()});
        return timelines;
    }

    // An older era is searched back to the newest backup that it shares with a later one.
    Routes to_unknown_place() const {
        if (target_.kind == Target::Kind::transaction && !target_.timeline.known())
            if (const auto timelines = reusing_timelines(); !timelines.empty()) return ambiguous(timelines);
        std::vector<Route> ways;
        std::set<std::string> searched;
        for (std::size_t at = 0; at < eras_.size(); ++at) {
            const Era& era = eras_[at];
            const Timeline older = at + 1 < eras_.size() ? eras_[at + 1].line().tip() : Timeline{};
            if (target_.timeline.known() &&
                (target_.timeline > era.line().tip() || target_.timeline <= older))
                continue;
            for (const BackupSeen& backup : good_backups(era)) {
                ways.push_back(route(era, backup));
                if (!searched.insert(backup.label).second) break;
            }
        }
        if (ways.empty())
            return absent(
                fmt::format("\"{}\" is not reachable from any backup; {}", target_.text, window_text()));
        return ways;
    }

    const Target& target_;
    const Repository& repository_;
    const std::optional<WalPosition>& present_;
    std::vector<Era> eras_;
};

}  // namespace

// A repository that was unreachable for a while may have less WAL than the others. It comes last, and is not
// used for `latest`.
Routes routes_to(const Target& target, const std::vector<Repository>& repositories,
                 const std::optional<WalPosition>& present, WallTime now) {
    if (target.kind == Target::Kind::time && target.time > now)
        return invalid(fmt::format("{} is in the future; the current time is {}", target.text, to_iso(now)));
    std::vector<std::vector<Route>> found;
    std::vector<Error> refusals;
    for (const Repository& repository : repositories) {
        if (!repository.trouble.empty()) continue;
        if (auto routes = Planner(target, repository, present).routes())
            found.push_back(std::move(*routes));
        else
            refusals.push_back(routes.error());
    }
    if (found.empty())
        return refusals.empty() ? fail(trouble_of(repositories)) : std::unexpected(refusals[0]);
    const auto progress = [](const std::vector<Route>& routes) {
        return WalPosition{routes.front().timeline, routes.front().reach};
    };
    std::ranges::sort(found, std::greater{}, [&](const std::vector<Route>& routes) {
        return std::tuple(progress(routes), routes.front().backup.ended, -routes.front().repository);
    });
    std::vector<Route> all;
    for (const auto& routes : found)
        if (target.kind != Target::Kind::latest || progress(routes) == progress(found.front()))
            all.insert(all.end(), routes.begin(), routes.end());
    return all;
}

Status check_end(const Route& route, Lsn end, bool found_target) {
    if (route.gap && end > route.reach)
        return absent(fmt::format("WAL file {} is missing from the archive", route.gap->name()));
    if (!found_target && route.enough && end < *route.enough)
        return fail(fmt::format(
            "recovery ended at {}, but the archive continues to {}: the WAL at that location is corrupt",
            pgherd::to_string(end), pgherd::to_string(route.reach)));
    return {};
}

// PostgreSQL needs no history to stay on the timeline of the backup, and the archive may have none of it.
std::map<std::string, std::string> recovery_settings(const Target& target, const Route& route) {
    std::map<std::string, std::string> settings{
        {"recovery_target_timeline",
         route.timeline == route.backup.end.timeline ? "current" : std::to_string(route.timeline.value)},
        {"recovery_target_action", "promote"}};
    switch (target.kind) {
        case Target::Kind::latest: break;
        case Target::Kind::time: settings["recovery_target_time"] = target.text; break;
        case Target::Kind::lsn: settings["recovery_target_lsn"] = target.text; break;
        case Target::Kind::transaction: settings["recovery_target_xid"] = target.text; break;
        case Target::Kind::name: settings["recovery_target_name"] = target.text; break;
        case Target::Kind::backup: settings["recovery_target"] = "immediate"; break;
    }
    return settings;
}

}  // namespace pgherd::care
