// A rule, and the tables they are in. The first rule whose condition holds decides; its name is the reason in
// the log, the label in the metrics, the name of its test case and a line of docs/internals/rules.md.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "agent/ha/decision.h"
#include "agent/ha/facts.h"

namespace pgherd::ha {

struct Rule {
    std::string_view name;
    std::string_view text;  // what is so, and what is done then
    std::string_view source;
    bool safety;
    bool (*when)(const Facts&);
    void (*then)(const Facts&, Decision&);
    // For a second line of defence: the rules (with commas between) that hold when this one does not, or
    // "guard" for the guard's deadline. A simulation switches them off together.
    std::string_view backs_up = {};
};

struct Table {
    std::string_view situation;
    bool (*applies)(const Facts&);
    std::span<const Rule> rules;
};

// In the order in which they are searched.
std::span<const Table> tables();
// Rules that add something to the decision. All that are due apply.
std::span<const Rule> duties();
// The same for a major upgrade before its first stop and after its end. In between, no duty applies.
std::span<const Rule> upgrade_duties();
// Operations that can wait: the first that is due applies, if PostgreSQL has nothing else to do.
std::span<const Rule> upkeep();

extern const std::span<const Rule> kEndingRules;
extern const std::span<const Rule> kAuthorityRules;
extern const std::span<const Rule> kUpgradeRules;
extern const std::span<const Rule> kAfterUpgradeRules;
extern const std::span<const Rule> kSiteSwitchoverRules;
extern const std::span<const Rule> kNewCopyRules;
extern const std::span<const Rule> kSuccessionRules;
extern const std::span<const Rule> kInFlightRules;
extern const std::span<const Rule> kUserRules;
extern const std::span<const Rule> kUnreadRules;
extern const std::span<const Rule> kStoredWalRules;
extern const std::span<const Rule> kSilenceRules;
extern const std::span<const Rule> kTransitionRules;
extern const std::span<const Rule> kDoubtRules;
extern const std::span<const Rule> kUpstreamRules;
extern const std::span<const Rule> kBootstrapRules;
extern const std::span<const Rule> kDataRules;
extern const std::span<const Rule> kPauseRules;
extern const std::span<const Rule> kOwnLockRules;
extern const std::span<const Rule> kRecoveryRules;
extern const std::span<const Rule> kNameRules;
extern const std::span<const Rule> kStandbyRules;
extern const std::span<const Rule> kUnlockedRules;
extern const std::span<const Rule> kRaceRules;
extern const std::span<const Rule> kLeaderRules;
extern const std::span<const Rule> kPromotionRules;
extern const std::span<const Rule> kSilentLeaderRules;
extern const std::span<const Rule> kLostWalRules;
extern const std::span<const Rule> kRejoinRules;
extern const std::span<const Rule> kReplicaRules;

// --- what rules do
inline void act(Decision& d, Action action) {
    d.actions.push_back(std::move(action));
}

inline void wake_at(Decision& d, Instant when) {
    if (!d.wake || when < *d.wake) d.wake = when;
}

template <class... Args>
void say(Decision& d, fmt::format_string<Args...> format, Args&&... args) {
    d.text = fmt::format(format, std::forward<Args>(args)...);
}

// The configuration says to keep the data, so an operator has to decide.
inline void hold(Decision& d, std::string_view what, std::string_view setting) {
    say(d,
        "{}, and postgresql.{} is false: the data directory is kept. To re-clone it from the leader, "
        "reinitialize this member (pgherd ctl reinit); after a manual repair, restart its agent.",
        what, setting);
    d.needs_operator = true;
}

inline void keep_lock(const Facts& f, Decision& d) {
    if (f.lock_recorded || f.failsafe_holds || f.memory.bootstrapping || f.seen.initialize_mine)
        act(d, RenewLock{});
}

// Clients go on meanwhile. Otherwise they would wait for it during the stop.
inline void make_checkpoint(const Facts& f, Decision& d) {
    keep_lock(f, d);
    act(d, Checkpoint{.before_stop = true});
}

// Announces the stop to the gateways, whose clients go on meanwhile.
inline void let_gateways_prepare(const Facts& f, Decision& d) {
    keep_lock(f, d);
    if (!d.memory.preparation) d.memory.preparation = {f.now, f.now, f.request.likely_successor};
    d.memory.preparation->last_wait = f.now;
    wake_at(d, f.preparation_ends);
}

// Asks poolers and gateways to hold their clients (the agent tells them), and waits for them.
inline void wait_for_poolers(const Facts& f, Decision& d) {
    keep_lock(f, d);
    if (!d.memory.poolers_asked) d.memory.poolers_asked = f.now;
    wake_at(d, f.patience_ends);
}

inline void release_lock(const Facts& f, Decision& d) {
    if (f.lock_recorded) act(d, ReleaseLock{});
}

inline void ask_peers_again(const Facts& f, Decision& d) {
    if (f.race.ask_again)
        act(d, AskPeers{f.race.others});
    else
        wake_at(d, f.seen.peers.asked + kAskAgain);
}

// Clients wait for these answers, so they are asked for more often than others.
inline void ask_everybody(const Facts& f, Decision& d) {
    const bool due = !f.wal.compared || f.now - f.seen.peers.asked >= kAskUpstreamAgain;
    if (due && !f.race.in_progress && !f.wal.everybody.empty()) act(d, AskPeers{f.wal.everybody});
    wake_at(d, f.now + kAskUpstreamAgain);
}

// PostgreSQL stays down here while the candidate, or with an empty name any member, has its chance.
inline void stand_back_for(const MemberName& candidate, Decision& d) {
    d.memory.handing_over_to = candidate;
    d.memory.handover_released.reset();
    d.memory.handover_timed_out = false;
}

inline void perform_step(Decision& d, const syncrep::Step& step) {
    if (const auto* swap = std::get_if<syncrep::SwapRecord>(&step)) act(d, WriteSync{swap->record});
    if (const auto* names = std::get_if<syncrep::SetNames>(&step))
        act(d, SetSynchronousStandbyNames{names->names});
}

inline bool failed_bootstrap(const Facts& f) {
    return f.seen.finished && f.seen.finished->operation == Operation::bootstrap && !f.seen.finished->ok;
}

inline bool starts_without_a_leader(const Facts& f) {
    return f.busy && f.starting && f.seen.running->operation == Operation::start &&
           !f.seen.running->as_primary && f.memory.operation_lacked_leader;
}

inline void nothing(const Facts&, Decision&) {}

}  // namespace pgherd::ha
