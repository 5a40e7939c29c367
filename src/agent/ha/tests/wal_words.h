// The words for WAL that a disk may have lost.
//
// Unless a case says otherwise, a running standby has caught up with a primary, and the WAL of a stopped
// instance was read at 99 s and goes further than anybody else's.
#pragma once

#include "world.h"

namespace pgherd::ha::testing {

inline void set_wal(World& w, const std::vector<std::string>& words) {
    WalMemory& memory = w.memory.wal;
    Words({{"unread", [&](auto&) { w.wal_unread = true; }},
           {"ends", [&](auto& v) { w.seen.stored_wal = {wal(v), at(99)}; }},
           {"rewritten", [&](auto&) { w.seen.stored_wal->rewritten = true; }},
           {"adopted",
            [&](auto& v) {
                w.seen.pg.ours = false;
                if (!v.empty())
                    w.seen.adopted_wal = v == "intact" ? AdoptedWal::intact : AdoptedWal::replaced;
            }},
           {"was_replaced", [&](auto&) { memory.adoption = WalMemory::Adoption::replaced; }},
           {"saw_it_down", [&](auto&) { memory.may_accept_loss = true; }},
           {"b_replayed",
            [&](auto& v) {
                Member& b = w.view.members[MemberName("b")];
                b.era = 0;
                b.timeline = wal(v).timeline;
                b.replay_lsn = wal(v).lsn;
            }},
           {"needs", [&](auto& v) { w.seen.pg.control->min_recovery_end = lsn(v); }},
           {"restarted",
            [&](auto& v) {
                w.seen.pg.sessions_since = w.seen.wall;
                memory.unready_at = instant(v);
            }},
           {"primary_at", [&](auto& v) { w.seen.pg.receiver->latest_end = lsn(v); }},
           {"ended", [&](auto& v) { memory.end_on_disk = wal(v); }},
           {"target", [&](auto& v) { memory.target = lsn(v); }},
           {"vouched", [&](auto&) { memory.vouched = true; }},
           {"starting_at", [&](auto& v) { memory.starting_at = instant(v); }},
           {"old_claim", [&](auto&) { memory.claim_before_start = w.view.claim.modified; }},
           {"b_had",
            [&](auto& v) {
                memory.ahead = MemberName("b");
                memory.ahead_at = wal(v);
            }},
           {"c_seen", [&](auto& v) { w.seen.last_in_store[MemberName("c")] = instant(v); }},
           {"retains", [&](auto& v) { w.view.status.retain_slots.emplace_back(v); }},
           {"acknowledged", [&](auto& v) { w.view.status.acknowledged = {SystemId(1), wal(v)}; }},
           {"before_upgrade", [&](auto&) { w.view.status.acknowledged->system_id = SystemId(9); }},
           {"unverified_promotion", [&](auto&) { w.view.claim.unverified.add({{1}, {1}}); }},
           {"own_commits", [&](auto&) { w.seen.upstream->own_commits_on = {1}; }}})
        .apply(words);
}

}  // namespace pgherd::ha::testing
