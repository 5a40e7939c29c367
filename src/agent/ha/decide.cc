// Walks through the tables. The first rule that applies decides; the duties that are due are added.
#include <algorithm>
#include <iterator>

#include "agent/ha/decision.h"
#include "agent/ha/rule.h"
#include "lib/base/assert.h"

namespace pgherd::ha {

namespace {

bool any(const Facts&) {
    return true;
}

template <class... Kinds>
bool is_any(const Action& action) {
    return (std::holds_alternative<Kinds>(action) || ...);
}

// What must hold for an action, whichever rule asks for it. Otherwise data could be lost.
void check_action(const Facts& f, const Action& action) {
    if (is_any<Promote, WriteSync, SetSynchronousStandbyNames>(action))
        PGHERD_ASSERT(f.lock_held, "only the holder of the lock may do this");
    if (is_any<StartPrimary>(action))
        PGHERD_ASSERT(f.lock_held || f.restarts_in_failsafe, "a primary starts only with the right to lead");
    if (is_any<Promote, StartPrimary>(action))
        PGHERD_ASSERT(f.upgrade.holds || !(f.wal.ahead || f.wal.behind_store),
                      "a member that is known to lack WAL takes no writes");
    if (is_any<Promote, StartPrimary>(action))
        PGHERD_ASSERT(f.upgrade.holds || !(f.site.closed || f.site.lacks_last_record),
                      "only the primary site takes writes, and only with all that the other has handed over");
    if (is_any<HandOverSite>(action))
        PGHERD_ASSERT(f.lock_held && f.site.has_stopped,
                      "a site hands over only when its primary has stopped");
    if (is_any<Promote>(action))
        PGHERD_ASSERT(
            f.timeline_claimed && !f.before_promotion && !f.failsafe_leader_lives && !f.takeover.must_recruit,
            "a promotion needs a claimed timeline, the synchronous set, and no other leader");
    if (is_any<Promote, TakeOverLock, WriteSync, ClaimTimeline, Bootstrap>(action))
        PGHERD_ASSERT(!f.seen.doubt, "a store that has lost records is no permission to lead");
    if (is_any<Promote, AcquireLock, TakeOverLock, Rewind, Clone>(action))
        PGHERD_ASSERT(!f.upgrade.holds, "nobody takes over during a major upgrade");
    if (is_any<UpgradeData>(action)) PGHERD_ASSERT(f.down, "the data of a running server is not upgraded");
    if (is_any<AcquireLock>(action))
        PGHERD_ASSERT(f.unlocked && (f.race.answered || f.memory.bootstrapping || f.doubt.settled),
                      "the lock is taken only when it is free and the other members have been asked");
    if (is_any<TakeOverLock>(action))
        PGHERD_ASSERT(f.takeover.leader_is_gone && f.race.recent,
                      "the lock is taken from a leader only when nobody hears it any more");
    if (const auto* restart = std::get_if<Restart>(&action); restart && restart->as_primary)
        PGHERD_ASSERT(f.entitled || f.paused, "a primary starts again only with the right to lead");
    if (is_any<GiveUpLease>(action)) PGHERD_ASSERT(f.down, "a running PostgreSQL keeps its lease");
    if (is_any<ReleaseLock>(action))
        PGHERD_ASSERT(!f.seen.pg.primary() && (!f.busy || f.seen.pg.writes_ended),
                      "a running primary keeps its lock");
    if (is_any<Bootstrap, Clone, StartPrimary, StartStandby, Rewind, Quarantine, Reinitialize>(action))
        PGHERD_ASSERT(f.seen.pg.data != DataDirectory::foreign && f.seen.pg.data != DataDirectory::unreadable,
                      "a directory that is not known to be ours is not touched");
}

void check(const Facts& f, const Decision& decision) {
    PGHERD_ASSERT(!decision.rule.empty(), "no rule applies");
    for (const Action& action : decision.actions) check_action(f, action);
}

Decision search_tables(const Facts& f) {
    Decision decision;
    decision.memory = f.memory;
    const auto applies = [&](const Rule& rule) { return !f.off(rule.name) && rule.when(f); };
    for (const Table& table : tables()) {
        if (!table.applies(f)) continue;
        const auto found = std::ranges::find_if(table.rules, applies);
        if (found == table.rules.end()) continue;
        decision.rule = found->name;
        decision.text = found->text;
        found->then(f, decision);
        break;
    }
    decision.operation_rule = decision.rule;
    const bool stops =
        std::ranges::any_of(decision.actions, [](const Action& action) { return is_any<Stop>(action); });
    if (stops || f.ends || f.upgrade.holds) return decision;
    const auto perform = [&](const Rule& duty) {
        duty.then(f, decision);
        decision.duties.push_back(duty.name);
    };
    for (const auto some : {duties(), upgrade_duties()})
        for (const Rule& duty : some)
            if (applies(duty)) perform(duty);
    if (f.busy || std::ranges::any_of(decision.actions, is_operation)) return decision;
    if (const auto due = std::ranges::find_if(upkeep(), applies); due != upkeep().end()) {
        perform(*due);
        decision.operation_rule = due->name;
    }
    return decision;
}

std::vector<RuleInfo> describe() {
    std::vector<RuleInfo> all;
    auto add = [&](const Rule& rule) {
        all.push_back({rule.name, rule.text, rule.source, rule.safety, rule.backs_up});
    };
    for (const Table& table : tables()) std::ranges::for_each(table.rules, add);
    std::ranges::for_each(duties(), add);
    std::ranges::for_each(upgrade_duties(), add);
    std::ranges::for_each(upkeep(), add);
    return all;
}

}  // namespace

bool is_operation(const Action& action) {
    return is_any<Bootstrap, Clone, StartPrimary, StartStandby, Stop, Promote, Follow, Rewind, Quarantine,
                  Checkpoint, ArchiveRemainingWal, Restart, Reinitialize, CopySlots, Reload, UpgradeData>(
        action);
}

std::span<const Table> tables() {
    static const Table all[] = {
        {"The right to be a primary", [](const Facts& f) { return f.store_read; }, kAuthorityRules},
        {"A major upgrade is past its rehearsal", [](const Facts& f) { return f.upgrade.holds && !f.ends; },
         kUpgradeRules},
        {"This site hands over to the other",
         [](const Facts& f) { return f.site.state && f.lock_held && !f.ends && !f.seen.doubt; },
         kSiteSwitchoverRules},
        {"A primary has crashed or is switching over", [](const Facts& f) { return f.lock_held; },
         kSuccessionRules},
        {"The agent is shutting down", [](const Facts& f) { return f.ends; }, kEndingRules},
        {"An operation is in progress", [](const Facts& f) { return f.busy; }, kInFlightRules},
        {"A major upgrade has finished",
         [](const Facts& f) { return f.store_read && !f.registered && !f.starting && !f.stopping; },
         kAfterUpgradeRules},
        {"A restart or a reinitialization was requested", any, kUserRules},
        {"The store has not been read yet", [](const Facts& f) { return !f.store_read; }, kUnreadRules},
        {"PostgreSQL is down, and this member does not hold the lock",
         [](const Facts& f) {
             const bool stays_down = (f.paused && !f.memory.returns_in_pause) ||
                                     (f.unlocked && f.seen.store_ok && f.race.stands_back);
             return f.down && f.data_valid && f.registered && !f.lock_recorded && !f.standby_cluster &&
                    !stays_down;
         },
         kStoredWalRules},
        // While the lease still runs, a crashed primary is treated as if the store answered.
        {"The store is unreachable",
         [](const Facts& f) {
             return !f.seen.store_ok && !(f.down && f.lock_held && f.now < f.stop_at) &&
                    !f.restarts_in_failsafe;
         },
         kSilenceRules},
        {"PostgreSQL is starting or stopping on its own",
         [](const Facts& f) { return f.starting || f.stopping; }, kTransitionRules},
        {"The name of this member", [](const Facts& f) { return f.down && !f.lock_recorded; }, kNameRules},
        {"The store has lost records", [](const Facts& f) { return f.seen.doubt.has_value(); }, kDoubtRules},
        {"A primary may run without the lock", [](const Facts& f) { return f.doubt.upstream_unguarded; },
         kUpstreamRules},
        {"A standby cluster needs a new copy",
         [](const Facts& f) { return (f.standby_cluster || f.site.state) && !f.paused; }, kNewCopyRules},
        {"A new cluster",
         [](const Facts& f) {
             return f.memory.bootstrapping || f.seen.pg.unregistered ||
                    (f.seen.initialize_mine && f.down && failed_bootstrap(f));
         },
         kBootstrapRules},
        {"The data directory",
         [](const Facts& f) { return !f.memory.bootstrapping || !f.data_valid || f.down; }, kDataRules},
        {"Paused", [](const Facts& f) { return f.paused; }, kPauseRules},
        {"The store lists this member as the lock holder",
         [](const Facts& f) { return f.lock_recorded && !f.restarts_in_failsafe; }, kOwnLockRules},
        {"This member holds the lock, and PostgreSQL is down",
         [](const Facts& f) { return f.lock_recorded && f.down; }, kRecoveryRules},
        {"This standby is unhealthy", [](const Facts& f) { return !f.may_write; }, kStandbyRules},
        {"There is no leader", [](const Facts& f) { return f.unlocked; }, kUnlockedRules},
        {"There is no leader: the election", [](const Facts& f) { return f.unlocked; }, kRaceRules},
        {"This member is the leader", [](const Facts& f) { return f.lock_recorded; }, kLeaderRules},
        {"This member holds the lock and is a standby",
         [](const Facts& f) { return f.lock_recorded && f.standby; }, kPromotionRules},
        {"The leader is unreachable, and its lease has not expired",
         [](const Facts& f) { return f.takeover.leader_is_gone; }, kSilentLeaderRules},
        {"Another member is the leader, and WAL may have been lost",
         [](const Facts& f) { return f.another_leads; }, kLostWalRules},
        {"Another member is the leader, and PostgreSQL is down",
         [](const Facts& f) { return f.another_leads && f.down; }, kRejoinRules},
        {"Another member is the leader", [](const Facts& f) { return f.another_leads; }, kReplicaRules},
    };
    return all;
}

Decision decide_without(std::string_view without, const Observation& seen, const Memory& memory) {
    const Facts facts = derive(seen, memory, without);
    Decision decision = search_tables(facts);
    if (without.empty()) check(facts, decision);
    PGHERD_ASSERT(std::ranges::count_if(decision.actions, is_operation) <= 1,
                  "two operations of PostgreSQL in one decision");
    // A moment that has already come needs no wake-up: deciding again at once would change nothing.
    if (decision.wake && *decision.wake <= seen.now) decision.wake.reset();
    return decision;
}

Decision decide(const Observation& seen, const Memory& memory) {
    return decide_without({}, seen, memory);
}

const std::vector<RuleInfo>& rules() {
    static const std::vector<RuleInfo> all = describe();
    return all;
}

}  // namespace pgherd::ha
