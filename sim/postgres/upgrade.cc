// The steps of a major upgrade, on a data directory and on what lies beside it.
//
// The upgraded instance keeps the records of the former one with their ids, so that the judge finds every
// commit in it. The two share their tables: whichever goes on spoils the other.
#include <fmt/format.h>

#include "lib/base/text.h"
#include "sim/postgres/server.h"
#include "sim/postgres/server_detail.h"

namespace pgherd::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr std::string_view kLinks = "a standby links only tables that are at the leader's last checkpoint";
constexpr std::string_view kSpoilt = "data whose tables another version has changed is never started";
constexpr std::string_view kExchange = "only the two instances of one upgrade change places";

std::uint64_t last_id(const Wal& wal) {
    return wal.empty() ? 0 : wal[wal.size() - 1].id;
}

bool stopped_in_order(const Disk& disk) {
    return disk.control == ControlState::shut_down || disk.control == ControlState::shut_down_in_recovery;
}

// `first` is the checkpoint that pg_upgrade leaves.
Workspace linked_to(const Disk& former, int major, SystemId system_id, const WalRecord& first) {
    Disk disk{.directory = DataDirectory::valid, .system_id = system_id, .major = major};
    for (std::size_t place = 0; place < former.wal.size(); ++place) {
        WalRecord record = former.wal[place];
        record.timeline = Timeline{1};
        disk.wal.append(record);
    }
    disk.checkpoint = kFirstCheckpoint;
    disk.wal.append(first);
    disk.flushed = disk.wal.size();
    return {.exists = true,
            .instance = disk,
            .system_id = system_id,
            .former_system_id = former.system_id,
            .checkpoint = disk.checkpoint.lsn,
            .tables = last_id(former.wal)};
}

}  // namespace

void Server::upgrade(UpgradeStep step, UpgradePlan plan, Done<void> done) {
    if (step == UpgradeStep::abandon) return quarantine(std::move(done));
    if (step == UpgradeStep::statistics) return restore_statistics(std::move(done));
    if (step == UpgradeStep::rehearse || step == UpgradeStep::discard) {
        note(step == UpgradeStep::rehearse ? "rehearse an upgrade" : "discard what an upgrade has left");
        begin_step(std::move(done));
        return step == UpgradeStep::rehearse ? rehearse() : discard();
    }
    const bool converts = step == UpgradeStep::convert;
    if (!begin(step == UpgradeStep::exchange ? "exchange the data" : converts ? "convert" : "link", done))
        return;
    begin_step([this](Status status) { finish(std::move(status)); });
    if (disk_.directory == DataDirectory::foreign)
        world_.witness.violation(kForeign, name() + " would upgrade a directory that is not its own");
    if (Status allowed = may_upgrade(); !allowed)
        return in_step(milliseconds(5), [this, allowed] { end_step(allowed); });
    if (step == UpgradeStep::exchange) return exchange();
    converts ? convert(plan.upgrade.to) : fetch_catalogs(std::move(plan));
}

// --- the frame of a step

void Server::begin_step(Done<void> done) {
    end_step(fail("the step was cancelled"));
    step_done_ = std::move(done);
}

void Server::in_step(Duration delay, std::function<void()> then) {
    world_.clock.after(delay, [this, step = step_, then = std::move(then)] {
        if (step != step_) return;
        hang_ == Hang::no ? then() : in_step(milliseconds(100), then);
    });
}

void Server::end_step(Status status) {
    ++step_;
    if (auto done = std::exchange(step_done_, nullptr)) done(std::move(status));
}

Status Server::may_upgrade() {
    if (process_ != Process::stopped) return fail(ErrorCode::conflict, "PostgreSQL runs.");
    if (blind_ || disk_.directory != DataDirectory::valid) return fail("There is no instance here.");
    if (std::exchange(fail_next_, false) || (full_ && world_.dice.chance(0.5)))
        return fail("The step has failed.");
    return {};
}

// --- the steps

void Server::rehearse() {
    workspace_ = {.exists = true};
    in_step(world_.dice.about(milliseconds(800)), [this, run = run_] {
        const bool served = run == run_ && process_ == Process::running;
        workspace_.rehearsed = served && !blind_ && !full_ && !std::exchange(fail_next_, false);
        end_step(workspace_.rehearsed ? Status{} : fail("The rehearsal has failed."));
    });
}

// The restore may outlast the phase `open`.
void Server::restore_statistics(Done<void> done) {
    note("restore the planner statistics");
    begin_step(std::move(done));
    in_step(world_.dice.about(seconds(2)), [this] {
        workspace_.statistics = false;
        end_step({});
    });
}

// The note goes first, so what an interruption leaves is no instance.
void Server::discard() {
    workspace_ = {.exists = workspace_.exists};
    in_step(world_.dice.about(milliseconds(100)), [this] {
        if (blind_ || disk_.directory != DataDirectory::valid) return end_step(fail("there is no instance"));
        workspace_ = {};
        end_step({});
    });
}

void Server::convert(int major) {
    in_step(world_.dice.about(seconds(1)), [this, major] {
        if (Status allowed = may_upgrade(); !allowed) return end_step(allowed);
        if (!workspace_.rehearsed || disk_.control != ControlState::shut_down)
            return end_step(fail("pg_upgrade refuses this instance."));
        const WalRecord first{.id = ++world_.last_record_id,
                              .end = Lsn{disk_.wal.end().value + 4096},
                              .timeline = Timeline{1},
                              .checkpoint = true};
        workspace_ = linked_to(disk_, major, SystemId{world_.last_system_id += 1}, first);
        workspace_.statistics = workspace_.system_id.value() % 2 == 0;  // for every other upgrade
        offers_catalogs_ = true;
        end_step({});
    });
}

// One piece stands for all: the system identifier, the first record, and the last one of the former data.
Result<std::string> Server::catalogs() const {
    const auto& instance = workspace_.instance;
    if (!offers_catalogs_ || !instance || instance->system_id != workspace_.system_id)
        return fail("this member has no such piece");
    return fmt::format("{} {} {} {}", workspace_.system_id.value(), last_id(instance->wal),
                       instance->wal.end().value, workspace_.tables);
}

void Server::fetch_catalogs(UpgradePlan plan) {
    workspace_ = {.exists = true};
    plan.fetch(0, [this, step = step_, upgrade = plan.upgrade](const Result<std::string>& piece) {
        if (step != step_) return;
        if (!piece) return end_step(std::unexpected(piece.error()));
        in_step(world_.dice.about(milliseconds(300)),
                [this, upgrade, catalogs = *piece] { end_step(link_tables(upgrade, catalogs)); });
    });
}

// Like the real step, it does not know whether the tables here fit the catalogs.
Status Server::link_tables(const UpgradeRecord& upgrade, const std::string& catalogs) {
    PGHERD_CHECK(may_upgrade());
    const auto words = split(catalogs, ' ');
    const auto number = [&](std::size_t place) { return parse_uint(words.at(place)).value_or(0); };
    if (SystemId{number(0)} != upgrade.system_id) return fail("These are the catalogs of another upgrade.");
    const Lsn last_checkpoint = disk_.wal.end_at(disk_.wal.size() - 1);
    if (last_id(disk_.wal) != number(3) || !stopped_in_order(disk_) ||
        disk_.checkpoint.lsn != last_checkpoint) {
        world_.witness.violation(kLinks, name() + " has stopped elsewhere");
        return fail("The tables do not fit.");
    }
    const WalRecord first{
        .id = number(1), .end = Lsn{number(2)}, .timeline = Timeline{1}, .checkpoint = true};
    workspace_ = linked_to(disk_, upgrade.to, upgrade.system_id, first);
    return {};
}

// The directories change places at once. The brain hears of it later, if it still lives.
void Server::exchange() {
    auto& other = workspace_.instance;
    if (!other) return in_step(milliseconds(1), [this] { end_step(fail("There is no second instance.")); });
    const bool from_former = disk_.system_id == workspace_.former_system_id;
    if (!from_former && (disk_.system_id != workspace_.system_id || other->system_id == disk_.system_id))
        world_.witness.violation(kExchange, name() + " exchanges other data");
    if (from_former && last_id(disk_.wal) != workspace_.tables) other->spoilt = true;
    std::swap(disk_, *other);
    offers_catalogs_ = false;
    in_step(world_.dice.about(milliseconds(10)), [this] { end_step({}); });
}

// --- what a server and its agent see of it

void Server::use_tables() {
    if (disk_.spoilt)
        world_.witness.violation(kSpoilt, fmt::format("{} starts PostgreSQL {}", name(), disk_.major));
    if (workspace_.instance && disk_.system_id == workspace_.system_id) workspace_.instance->spoilt = true;
}

void Server::show_workspace(PostgresState& out) const {
    out.has_upgrade_files = workspace_.exists;
    out.statistics_pending = workspace_.statistics;
    if (!workspace_.instance) return;
    const auto& control = out.control;
    const bool as_made =
        control && control->state == ControlState::shut_down && control->checkpoint == workspace_.checkpoint;
    out.upgraded = {.system_id = workspace_.system_id,
                    .former_system_id = workspace_.former_system_id,
                    .unused = as_made || (control && control->system_id == workspace_.former_system_id)};
}

}  // namespace pgherd::sim
