#include "postgres/backups/route.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/backups/combined.h"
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

// A restore detects a corrupt file, so trying a suspect backup costs only time. Invalid pages would be
// restored.
std::vector<Route> soundest_first(const std::vector<Route>& routes) {
    const auto rank = [](const BackupSeen& backup) { return backup.damaged ? 2 : backup.good() ? 0 : 1; };
    std::vector<Route> sorted;
    for (const int wanted : {0, 1, 2})
        std::ranges::copy_if(routes, std::back_inserter(sorted),
                             [&](const Route& route) { return rank(route.backup) == wanted; });
    return sorted;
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
                    .system_id = repository_.system_id,
                    .backup = backup,
                    .timeline = era.line().tip(),
                    .history = repository_.history(era.line().tip()),
                    .segment_size = repository_.segment_size,
                    .reach = era.reach(backup),
                    .if_absent = fmt::format("there is no \"{}\" in the archived WAL", target_.text)};
        if (route.reach < era.end_of_wal()) route.gap = era.segment_at(route.reach);
        return route;
    }

    // The same way from each older backup that unbroken WAL connects with it.
    static std::vector<Route> with_older(const Era& era, const Route& way) {
        std::vector<Route> ways;
        for (const BackupSeen& backup : era.backups())
            if (backup.ended <= way.backup.ended && backup.end.lsn <= way.backup.end.lsn &&
                era.reach(backup) == way.reach)
                ways.emplace_back(way).backup = backup;
        return ways;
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
        const auto backups = era.backups();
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
        const auto backups = era.backups();
        if (backups.empty()) return absent(window_text());
        const BackupSeen& backup = backups.front();
        if (present_ && present_->timeline != era.line().tip())
            return absent("the latest WAL is not reaching the repository, so nothing was restored");
        Route way = route(era, backup);
        // A running cluster archives several files at a time, so some may still be missing behind the
        // present.
        if (present_) way.gap.reset();
        if (present_ && way.reach == era.end_of_wal() && !era.reaches(backup, present_->lsn))
            return absent(
                fmt::format("WAL file {} has not reached any repository. Repair the archiving and try again, "
                            "or specify {} and "
                            "lose the later commits",
                            era.segment_at(way.reach).name(), pgherd::to_string(way.reach)));
        if (way.gap || (era.complete && !era.reaches(backup, era.complete->position.lsn)) ||
            (present_ && !era.reaches(backup, present_->lsn)))
            return absent(lacks_wal(era, backup) + "; specify that LSN to restore as much as possible");
        way.enough = std::max(about_the_end(era, way), present_ ? before(present_->lsn, kPageHeader) : Lsn{});
        return with_older(era, way);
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
        const auto backups = era->backups();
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
        return with_older(*era, way);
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
        for (const BackupSeen& backup : chosen->backups()) {
            if (backup.end.lsn > target_.lsn) continue;
            if (!chosen->reaches(backup, target_.lsn)) return absent(lacks_wal(*chosen, backup));
            Route way = route(*chosen, backup);
            // No record may begin behind a position in the last segment.
            if (last.value + repository_.segment_size >= way.reach.value)
                way.enough = about_the_end(*chosen, way);
            return with_older(*chosen, way);
        }
        return too_early(*chosen);
    }

    // An older backup has the same state when it is recovered up to the end of this one.
    std::vector<Route> substitutes(const Era& era, const BackupSeen& wanted) const {
        std::vector<Route> ways;
        for (const BackupSeen& backup : era.backups()) {
            if (backup.label == wanted.label || backup.end.lsn > wanted.end.lsn ||
                era.reach(backup) <= wanted.end.lsn)
                continue;
            Route& way = ways.emplace_back(route(era, backup));
            way.target = {
                .kind = Target::Kind::lsn, .text = pgherd::to_string(wanted.end.lsn), .lsn = wanted.end.lsn};
            way.stops_before_target = true;
        }
        return ways;
    }

    Routes to_backup() const {
        const auto backup = std::ranges::find(repository_.backups, target_.text, &BackupSeen::label);
        if (backup == repository_.backups.end()) return absent("there is no backup " + target_.text);
        const Era era(repository_, backup->end.timeline);
        if (!era.reaches(*backup, backup->end.lsn))
            return absent(fmt::format("WAL file {} required by backup {} is missing from the archive",
                                      era.segment_at(era.reach(*backup)).name(), backup->label));
        std::vector<Route> ways = substitutes(era, *backup);
        if (backup->flaw.empty()) ways.insert(ways.begin(), route(era, *backup));
        if (ways.empty()) return absent(backup->why_useless());
        return ways;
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

    // An older era is searched back to the newest backup that it shares with a later one, and that is not
    // known to be damaged.
    Routes to_unknown_place() const {
        if (target_.kind == Target::Kind::transaction && !target_.timeline.known())
            if (const auto timelines = reusing_timelines(); !timelines.empty()) return ambiguous(timelines);
        std::vector<Route> ways;
        std::set<std::pair<int, std::string>> searched;
        for (std::size_t at = 0; at < eras_.size(); ++at) {
            const Era& era = eras_[at];
            const Timeline older = at + 1 < eras_.size() ? eras_[at + 1].line().tip() : Timeline{};
            if (target_.timeline.known() &&
                (target_.timeline > era.line().tip() || target_.timeline <= older))
                continue;
            for (const BackupSeen& backup : era.backups()) {
                ways.push_back(route(era, backup));
                if (!searched.emplace(backup.repository, backup.label).second && backup.good()) break;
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

Routes routes_to(const Target& target, const std::vector<Repository>& repositories,
                 const std::optional<WalPosition>& present, WallTime now) {
    if (target.kind == Target::Kind::time && target.time > now)
        return invalid(fmt::format("{} is in the future; the current time is {}", target.text, to_iso(now)));
    if (!any_is_usable(repositories)) return fail(trouble_of(repositories));
    const Repository all = combined(repositories);
    Routes routes = Planner(target, all, present).routes();
    if (routes) return soundest_first(*routes);
    if (const std::string trouble = trouble_of(repositories); !trouble.empty())
        routes.error().message += "; " + trouble;
    return routes;
}

std::map<WalFile, std::vector<WalSource>> wal_sources(const Route& route,
                                                      const std::vector<Repository>& repositories) {
    std::vector<const Repository*> parts = parts_with(route.system_id, repositories);
    std::ranges::sort(parts, {}, [&](const Repository* part) {
        return std::pair(part->number != route.backup.repository, part->number);
    });
    const std::uint64_t size = route.segment_size;
    const Line line(route.timeline, route.history);
    std::map<WalFile, std::vector<WalSource>> sources;
    for (Lsn lsn{route.backup.begin.value / size * size}; lsn < route.reach; lsn.value += size) {
        const WalFile file = WalFile::at({line.timeline_at({lsn.value + size - 1}), lsn}, size);
        for (const bool damaged : {false, true})
            for (const Repository* part : parts)
                if (part->segments.contains(file) && part->damaged_wal.contains(file) == damaged)
                    sources[file].push_back({part->number, part->segments.at(file)});
    }
    return sources;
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
    if (route.stops_before_target) settings["recovery_target_inclusive"] = "off";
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
