// Seeded histories of two repositories whose files are deleted, truncated and corrupted, and which become
// stale, full, empty or unreachable. The decisions are the real ones of postgres/backups; pgBackRest and
// PostgreSQL are modelled. Each restore is compared with a search over all backups and files as they really
// are.
#include <algorithm>
#include <array>
#include <ranges>
#include <span>

#include <gtest/gtest.h>

#include "postgres/backups/findings.h"
#include "postgres/backups/itinerary.h"
#include "postgres/backups/schedule.h"
#include "postgres/backups/window.h"
#include "sim/dice.h"
#include "sim/steward/histories.h"
#include "sim/steward/repository_model.h"

namespace pgherd::sim {
namespace {

using namespace std::chrono_literals;
using File = RepositoryModel::File;
using Mode = RepositoryModel::Mode;
using TargetKind = care::Target::Kind;

constexpr std::uint32_t kSteps = 40;
constexpr Duration kKeep = std::chrono::days(3);

// Decisions that are known to be wrong, to show that the histories notice.
enum class Shortcut : std::uint8_t { none, first_repository_only, first_route_only, expires_by_age_alone };

struct RestoreCounts {
    int exact = 0;
    int exact_after_a_setback = 0;
    int refused = 0;
};

class DamageHistory {
  public:
    DamageHistory(std::uint64_t seed, Shortcut shortcut, RestoreCounts& counts)
        : dice_(seed), shortcut_(shortcut), counts_(counts) {}

    std::string run() {
        for (step_ = 1; step_ <= kSteps && violation_.empty(); ++step_) {
            live();
            if (dice_.chance(0.4)) disturb(models_.at(dice_.below(2)));
            if (dice_.chance(0.3)) check_restore();
        }
        check_healing();
        return violation_;
    }

  private:
    void violation(const std::string& what) {
        if (violation_.empty()) violation_ = fmt::format("step {}: {}", step_, what);
    }
    std::vector<care::Repository> list() const { return {models_[0].list(), models_[1].list()}; }
    Timeline timeline() const { return histories_.rbegin()->first; }
    care::WalFile file_at(std::uint32_t step) const {
        return {care::Line(timeline(), histories_.at(timeline())).timeline_at(lsn_at(step, 0x1000)), 0, step};
    }

    // --- the cluster and its steward

    void live() {
        if (step_ > 1 && dice_.chance(0.06)) {
            const Timeline parent = timeline();
            histories_[{parent.value + 1}] =
                fmt::format("{}{}\t{}\tno recovery target specified\n", histories_.at(parent), parent.value,
                            to_string(lsn_at(step_, 0x800)));
        }
        for (RepositoryModel& model : models_) {
            if (model.mode != Mode::usable && dice_.chance(0.3)) model.mode = Mode::usable;
            if (model.mode == Mode::usable) look_after(model);
            if (model.mode != Mode::unreachable) expire(model);
        }
    }

    void look_after(RepositoryModel& model) {
        if (timeline().value > 1) model.histories[timeline()] = histories_.at(timeline());
        for (const care::WalRepair& repair : care::wal_repairs(model.list(), list()))
            for (const int source : repair.sources)
                if (models_.at(static_cast<std::size_t>(source) - 1).has_sound(repair.file)) {
                    model.segments[repair.file] = File::sound;
                    model.findings.erase(repair.file.name());
                }
        model.segments[file_at(step_)] = File::sound;
        model.seal = {.written = time_at(step_, 120s),
                      .complete = care::Checkmark{time_at(step_, 120s), {timeline(), lsn_at(step_ + 1, 0)}}};
        const care::Repository listed = model.list();
        const bool broken =
            !listed.backups.empty() && (!listed.backups.back().good() || !care::window_of(listed));
        const auto due = care::due_backup({.full = "0 0 */2 * *", .incremental = "0 0,12 * * *"}, listed,
                                          time_at(step_, 30s), broken ? "broken" : "");
        if (!due) return;
        model.back_up(due->kind, timeline(), step_);
        if (!model.list().backups.back().good())
            violation("a backup builds on one that is known to be damaged");
    }

    void expire(RepositoryModel& model) {
        const WallTime now = time_at(step_, 180s);
        const auto before = care::window_of(model.list());
        const auto days = shortcut_ == Shortcut::expires_by_age_alone
                              ? kKeep / 24h
                              : care::retention_days(kKeep, model.list(), now);
        if (days) model.expire(*days, now);
        const auto after = care::window_of(model.list());
        if (before && (!after || (after->begins > before->begins && after->begins > now - kKeep + 1s)))
            violation("an expiry has shortened the recovery window within the retention period");
    }

    void disturb(RepositoryModel& model) {
        const auto harm = static_cast<File>(1 + dice_.below(3));
        const auto any_of = [&](auto& range) {
            return std::next(range.begin(), static_cast<std::ptrdiff_t>(dice_.below(range.size())));
        };
        const double roll = dice_.unit();
        if (roll < 0.25 && !model.backups.empty()) {
            (dice_.chance(0.5) ? model.backups.back() : *any_of(model.backups)).files = harm;
        } else if (roll < 0.55 && !model.segments.empty()) {
            any_of(model.segments)->second = harm;
            std::erase_if(model.segments, [](const auto& entry) { return entry.second == File::deleted; });
        } else if (roll < 0.6 && !model.histories.empty()) {
            model.histories.rbegin()->second.resize(5);
        } else if (roll < 0.63) {
            model.seal.reset();
        } else if (roll < 0.78) {
            model.mode = dice_.chance(0.5) ? Mode::full : Mode::unreachable;
        } else if (roll < 0.81) {
            model = {.number = model.number};
        } else if (roll < 0.9) {
            std::swap(model, snapshots_.at(static_cast<std::size_t>(model.number) - 1));
        } else if (model.mode == Mode::usable) {
            model.verify();
            check_window(model);
        }
    }

    // --- a restore

    struct Wish {
        care::Target target;
        std::uint32_t commit;  // the last one that the restored cluster must have
        std::uint32_t needs;   // the last segment that a recovery must read to be sure of that
        Timeline along = {};   // the recovery's target timeline; by default, that of the segment `needs`
    };

    // The latest step of which the repositories that can be read have any sign, or a seal.
    std::uint32_t latest_known(bool sealed) const {
        std::uint32_t latest = 0;
        for (const RepositoryModel& model : models_) {
            if (model.mode == Mode::unreachable) continue;
            if (model.seal && model.seal->complete)
                latest = std::max(latest, step_of(model.seal->complete->position.lsn) - 1);
            if (!sealed && !model.segments.empty())
                latest = std::max(latest, model.segments.rbegin()->first.low);
        }
        return latest;
    }

    Wish any_wish() {
        const auto step = static_cast<std::uint32_t>(step_ - dice_.below(std::min<std::uint32_t>(step_, 14)));
        const RepositoryModel& model = models_.at(dice_.below(2));
        const double roll = dice_.unit();
        if (roll < 0.3) return {{}, latest_known(false), latest_known(false)};
        if (roll < 0.7)
            return {care::time_target(time_at(step, 100s)), step,
                    step + (step == latest_known(true) ? 0 : 1)};
        if (roll < 0.85 || model.backups.empty() || model.mode == Mode::unreachable)
            return {
                {.kind = TargetKind::lsn, .lsn = lsn_at(step, 0x4000), .timeline = file_at(step).timeline},
                step,
                step};
        const care::BackupSeen& backup = model.backups[dice_.below(model.backups.size())].seen;
        return {
            {.kind = TargetKind::backup, .text = backup.label}, step_of(backup.begin), step_of(backup.begin)};
    }

    bool has_sound_route(const Wish& wish, std::span<const RepositoryModel> models) const {
        const Timeline tip = wish.along.known() ? wish.along : file_at(wish.needs).timeline;
        const bool has_history = std::ranges::any_of(models, [&](const RepositoryModel& model) {
            return model.mode != Mode::unreachable && model.histories.contains(tip) &&
                   model.histories.at(tip) == histories_.at(tip);
        });
        for (const RepositoryModel& model : models)
            for (const auto& [backup, files] : model.backups) {
                const auto is_there = [&](std::uint32_t step) {
                    return std::ranges::any_of(models,
                                               [&](const auto& one) { return one.has_sound(file_at(step)); });
                };
                if (step_of(backup.begin) <= wish.commit && model.can_restore(backup) &&
                    (has_history || backup.end.timeline == tip) &&
                    std::ranges::all_of(std::views::iota(step_of(backup.begin), wish.needs + 1), is_there))
                    return true;
            }
        return false;
    }

    // What steward/backup/recovery.cc does with pgBackRest and PostgreSQL. Gives the last commit.
    std::expected<std::uint32_t, care::Setback> recover(const care::Route& route,
                                                        const std::vector<care::Repository>& listed) const {
        using Cause = care::Setback::Cause;
        const auto model = [&](int number) -> const auto& {
            return models_.at(static_cast<std::size_t>(number) - 1);
        };
        if (!model(route.backup.repository).can_restore(route.backup))
            return std::unexpected(care::Setback{Cause::backup, {.message = "a backup is damaged"}});
        const care::Target& target = route.target;
        std::optional<care::Setback> unreadable;
        std::uint32_t end = step_of(route.backup.begin);
        for (const auto& [file, sources] : care::wal_sources(route, listed)) {
            if (std::ranges::none_of(sources,
                                     [&](auto source) { return model(source.repository).has_sound(file); })) {
                unreadable = {Cause::wal, {.message = "WAL is damaged"}, file};
                break;
            }
            if (target.kind == TargetKind::time && time_at(file.low) > target.time) return file.low - 1;
            if (target.kind == TargetKind::backup ||
                (target.kind == TargetKind::lsn && step_of(target.lsn) == file.low))
                return file.low;
            end = file.low + 1;
        }
        if (route.enough && (!unreadable || target.kind == TargetKind::time) &&
            end > step_of(route.backup.begin) && care::check_end(route, lsn_at(end, 0), false))
            return end - 1;
        return std::unexpected(unreadable.value_or(care::Setback{Cause::absent}));
    }

    Result<std::uint32_t> restore(const care::Target& target) {
        std::vector<care::Repository> listed = list();
        if (shortcut_ == Shortcut::first_repository_only) listed.pop_back();
        PGHERD_TRY(auto routes, care::routes_to(target, listed, std::nullopt, time_at(step_ + 1)));
        if (shortcut_ == Shortcut::first_route_only) routes.resize(1);
        care::Itinerary itinerary(routes);
        while (const auto route = itinerary.next()) {
            const auto commit = recover(*route, listed);
            counts_.exact_after_a_setback += commit && !itinerary.damage().empty() ? 1 : 0;
            if (commit) return *commit;
            itinerary.failed(*route, commit.error());
        }
        return std::unexpected(itinerary.why());
    }

    void check_restore() {
        const Wish wish = any_wish();
        const auto commit = restore(wish.target);
        const std::string what =
            fmt::format("a restore of kind {} to commit {}", static_cast<int>(wish.target.kind), wish.commit);
        ++(commit ? counts_.exact : counts_.refused);
        if (commit && *commit != wish.commit)
            violation(fmt::format("{} has ended at commit {}", what, *commit));
        if (!commit && commit.error().message.empty()) violation(what + " was refused without a cause");
        if (!commit && has_sound_route(wish, models_))
            violation(fmt::format("{} was refused although there is a sound route: {}", what,
                                  commit.error().message));
    }

    // Once all damage is known, the repository alone has what its window promises.
    void check_window(const RepositoryModel& model) {
        const auto window = care::window_of(model.list());
        if (!window) return;
        // A restore reads only the newest timeline's history file, so those of earlier ones may be lost.
        const Timeline newest = model.segments.rbegin()->first.timeline;
        for (std::uint32_t step = 1; time_at(step, 100s) <= window->ends; ++step)
            if (time_at(step, 100s) >= window->begins &&
                !has_sound_route({{}, step, step, newest}, {&model, 1}))
                violation(fmt::format("commit {} is in the window, but cannot be restored", step));
    }

    void check_healing() {
        for (RepositoryModel& model : models_) {
            model.mode = Mode::usable;
            model.verify();
        }
        live();
        for (const RepositoryModel& model : models_)
            if (!has_sound_route({{}, step_, step_}, {&model, 1}))
                violation(fmt::format("repository {} has not healed", model.number));
    }

    Dice dice_;
    Shortcut shortcut_;
    RestoreCounts& counts_;
    std::uint32_t step_ = 0;
    std::map<Timeline, std::string> histories_{{Timeline{1}, ""}};
    std::array<RepositoryModel, 2> models_{{{.number = 1}, {.number = 2}}};
    std::array<RepositoryModel, 2> snapshots_ = models_;  // that a repository may be rolled back to
    std::string violation_;
};

std::string damage_violation(Shortcut shortcut, RestoreCounts& counts) {
    return first_violation([&](std::uint64_t seed) { return DamageHistory(seed, shortcut, counts).run(); });
}

TEST(DamageHistories, RestoreExactlyWheneverTheRepositoriesTogetherHaveASoundRoute) {
    RestoreCounts counts;
    EXPECT_EQ(damage_violation(Shortcut::none, counts), "");
    fmt::print("{} restores were exact, {} of them after a failed attempt; {} were refused\n", counts.exact,
               counts.exact_after_a_setback, counts.refused);
    EXPECT_GT(counts.exact, counts.refused);
}

TEST(DamageHistories, NoticeTheShortcuts) {
    RestoreCounts counts;
    EXPECT_TRUE(damage_violation(Shortcut::first_repository_only, counts).contains("a restore"));
    EXPECT_TRUE(damage_violation(Shortcut::first_route_only, counts).contains("sound route"));
    EXPECT_TRUE(damage_violation(Shortcut::expires_by_age_alone, counts).contains("an expiry"));
}

}  // namespace
}  // namespace pgherd::sim
