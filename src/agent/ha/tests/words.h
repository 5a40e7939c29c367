// The one list of all words with which a case changes its world. More are in the other *_words.h.
#pragma once

#include "cluster/model/apply_delay.h"
#include "site_words.h"
#include "upgrade_words.h"
#include "wal_words.h"
#include "world.h"

namespace pgherd::ha::testing {

inline void set_self(World& w, const std::vector<std::string>& words) {
    Self& self = w.seen.self;
    Words({{"nofailover", [&](auto&) { self.may_lead = false; }},
           {"nobootstrap", [&](auto&) { self.may_bootstrap = false; }},
           {"no_leader_method", [&](auto&) { self.bootstrap_without_leader = true; }},
           {"cannot_rewind", [&](auto&) { self.can_rewind = false; }},
           {"keep_failed", [&](auto&) { self.remove_data_on_rewind_failure = false; }},
           {"keep_diverged", [&](auto&) { self.remove_data_on_divergence = false; }},
           {"former_voters", [&](auto& v) { w.seen.former_voters = names(v); }},
           {"qualifier", [&](auto& v) { self.qualifier = v; }},
           {"unreachable", [&](auto&) { w.seen.unreachable = true; }},
           {"displaced", [&](auto&) { w.seen.displaced = true; }},
           {"lock_disputed", [&](auto&) { w.seen.lock_disputed = true; }},
           {"no_watchdog", [&](auto&) { w.seen.watchdog_usable = false; }},
           {"priority", [&](auto& v) { self.priority = std::stoi(v); }}})
        .apply(words);
}

inline void set_store(World& w, const std::vector<std::string>& words) {
    Words(
        {{"never", [&](auto&) { w.never_read = true; }},
         {"silent",
          [&](auto&) {
              w.seen.store_ok = false;
              w.seen.store_silent_since = at(90);
          }},
         {"leader",
          [&](auto& v) {
              w.view.leader = LeaderRecord{MemberName(v), Revision(7), {}};
              if (Member* member = &w.view.members[MemberName(v)]) member->role = Role::primary;
          }},
         {"rumour", [&](auto&) { w.seen.peer_knows_more = true; }},
         {"free", [&](auto&) { w.view.leader->created = w.view.leader->modified; }},  // before it was taken
         {"new",
          [&](auto&) {
              w.view.initialize_exists = false;
              w.view.initialize.reset();
              w.view.config_revision.reset();
          }},
         {"initialize",
          [&](auto& v) {
              w.view.initialize_exists = true;
              w.view.initialize.reset();
              w.seen.initialize_mine = v == "mine";
              if (v != "mine" && v != "empty") w.view.initialize = SystemId(std::stoull(v));
          }},
         {"claim",
          [&](auto& v) {
              w.view.claim = {Timeline{std::uint32_t(std::stoul(v))}, w.seen.self.name, Revision(8)};
          }},
         {"claimed_by_b",
          [&](auto& v) {
              w.view.claim = {Timeline{std::uint32_t(std::stoul(v))}, MemberName("b"), Revision(6)};
          }},
         {"claimed_before",
          [&](auto& v) {
              w.view.claim = {Timeline{std::uint32_t(std::stoul(v))}, w.seen.self.name, Revision(6)};
          }},
         {"lost", [&](auto& v) { w.view.era = {1, true, SystemId(std::stoull(v)), {}}; }},  // this cluster
         {"for_restore", [&](auto&) { w.view.claim.for_restore = true; }},
         {"restored", [&](auto& v) { w.view.claim.restored = Timeline{std::uint32_t(std::stoul(v))}; }},
         {"optime", [&](auto& v) { w.view.status.optime = lsn(v); }},
         {"history", [&](auto& v) { w.view.history.push_back({wal(v).timeline, wal(v).lsn, "", "", {}}); }}})
        .apply(words);
}

// The store has lost records at 60 s, and says so as era 1. All members are recalled, and b as the leader.
inline void set_doubt(World& w, const std::vector<std::string>& words) {
    Doubt& doubt = w.seen.doubt.emplace(Doubt{.since = at(60),
                                              .last_leader = MemberName("b"),
                                              .witnesses = names("a,b,c"),
                                              .first_hand = true,
                                              .swept = true});
    w.view.era.number = 1;
    for (auto& [name, member] : w.view.members) member.era = 1;
    Words({{"since", [&](auto& v) { doubt.since = instant(v); }},
           {"leader", [&](auto& v) { doubt.last_leader = MemberName(v); }},
           {"right_until", [&](auto& v) { doubt.right_until = instant(v); }},
           {"witnesses", [&](auto& v) { doubt.witnesses = names(v); }},
           {"unswept", [&](auto&) { doubt.swept = false; }},
           {"no_config", [&](auto&) { w.view.config_revision.reset(); }},
           {"empty", [&](auto&) { doubt.store_is_empty = true; }}})
        .apply(words);
}

// This member has followed a server that is no longer in the store.
inline void set_followed(World& w, const std::vector<std::string>& /*words*/) {
    w.seen.former_upstream = {"db1:5432", {}};
}

// This member has never seen a leader in the store, and has followed another server before.
inline void set_stranger(World& w, const std::vector<std::string>& words) {
    w.seen.knows_store = false;
    w.seen.former_upstream = {"db1:5432", {}};
    Words({{"of_a_member", [&](auto&) { w.seen.former_upstream->member = MemberName("b"); }}}).apply(words);
}

inline void set_member(World& w, std::vector<std::string> words) {
    MemberName name(words.at(0));
    words.erase(words.begin());
    if (words == std::vector<std::string>{"gone"}) return void(w.view.members.erase(name));
    Member& m = w.view.members[name];
    m.name = name;
    Words({{"nofailover", [&](auto&) { m.tags.nofailover = true; }},
           {"nosync", [&](auto&) { m.tags.nosync = true; }},
           {"waits_out_delay", [&](auto&) { note_waiting_out_delay(m); }},
           {"clonefrom", [&](auto&) { m.tags.clonefrom = true; }},
           {"damaged", [&](auto&) { m.tags.all["damaged"] = true; }},
           {"nostream", [&](auto&) { m.tags.nostream = true; }},
           {"replicatefrom", [&](auto& v) { m.tags.replicatefrom = MemberName(v); }},
           {"stopped", [&](auto&) { m.state = MemberState::stopped; }},
           {"start_failed", [&](auto&) { m.state = MemberState::start_failed; }},
           {"patroni", [&](auto&) { m.failsafe_votes = m.leaves_former_leaders = false; }},
           {"qualifies", [&](auto&) { m.qualifies_names = true; }},
           {"pooler", [&](auto&) { m.proxy_url = "postgres://pooler"; }},
           {"successor", [&](auto& v) { m.successor = MemberName(v); }},
           {"crashed_lately", [&](auto&) { m.crashed_lately = true; }},
           {"streaming", [&](auto&) { m.replication_state = "streaming"; }},
           {"starting", [&](auto&) { m.state = MemberState::starting; }},
           {"no_data", [&](auto&) { m.role = Role::uninitialized; }},
           {"replica", [&](auto&) { m.role = Role::replica; }},
           {"timeline", [&](auto& v) { m.timeline = Timeline{std::uint32_t(std::stoul(v))}; }},
           {"no_checkpoint", [&](auto&) { m.checkpoint_after_promote = false; }}})
        .apply(words);
}

inline void set_config(World& w, const std::vector<std::string>& words) {
    DynamicConfig& c = w.seen.config;
    Words({{"ttl", [&](auto& v) { c.ttl = instant(v) - Instant{}; }},
           {"pause", [&](auto&) { c.pause = true; }},
           {"failsafe", [&](auto&) { c.failsafe_mode = true; }},
           {"check_timeline", [&](auto&) { c.check_timeline = true; }},
           {"lag", [&](auto& v) { c.maximum_lag_on_failover = std::stoll(v); }},
           {"start_timeout",
            [&](auto& v) {
                c.primary_start_timeout = instant(v) - Instant{};
                c.primary_start_timeout_is_set = true;
            }},
           {"sync",
            [&](auto& v) {
                c.synchronous_mode = pick<SynchronousMode>(
                    v, {{"on", SynchronousMode::on}, {"quorum", SynchronousMode::quorum}});
            }},
           {"strict", [&](auto&) { c.synchronous_mode_strict = true; }},
           {"standby_cluster", [&](auto&) { c.standby_cluster = StandbyClusterSpec{.host = "remote"}; }}})
        .apply(words);
}

inline void set_lock(World& w, const std::vector<std::string>& words) {
    w.view.leader = LeaderRecord{w.seen.self.name, Revision(7), {}};
    Words({{"until", [&](auto& v) { w.seen.lock_valid_until = instant(v); }},
           {"picture", [&](auto& v) { w.seen.lock_decided_at = Revision(std::stoll(v)); }},
           {"lost", [&](auto&) { w.seen.lock_lost = true; }},
           {"taken_over_until", [&](auto& v) { w.seen.former_leader_until = instant(v); }}})
        .apply(words);
}

// The agent of the leader, which has led for long.
inline void set_pulse(World& w, const std::vector<std::string>& words) {
    w.seen.replaces_silent_leaders = true;
    w.memory.leadership = Revision(7);
    w.memory.leader_since = at(50);
    Words({{"missed", [&](auto&) { w.seen.pulse = Pulse::missed; }},
           {"silent", [&](auto&) { w.seen.pulse = Pulse::silent; }},
           {"since", [&](auto& v) { w.memory.missed_since = instant(v); }},
           {"asked",  // the leader, in the store
            [&](auto& v) {
                w.memory.asks_leader = true;
                w.memory.leader_asked = instant(v);
                w.view.members[w.seen.self.name].asks_leader = question_to_leader(w.memory);
            }},
           {"answered",
            [&](auto&) {
                w.view.members[w.view.leader->name].answered[w.seen.self.name] = question_to_leader(w.memory);
            }},
           {"settled", [&](auto&) { w.seen.settled_leader = w.view.leader->modified; }},
           {"new", [&](auto&) { w.memory.leader_since = at(99); }}})
        .apply(words);
}

inline void set_failsafe(World& w, const std::vector<std::string>& words) {
    Words({{"members",
            [&](auto& v) {
                for (auto& name : names(v)) w.view.failsafe[name] = "url";
            }},
           {"until",  // of every member's confirmation
            [&](auto& v) {
                w.seen.failsafe_guarded_until = w.seen.failsafe_round_until = instant(v);
                for (const auto& [name, url] : w.view.failsafe) w.seen.confirmations[name] = {instant(v)};
            }},
           {"confirmed",
            [&](auto& v) {
                w.seen.failsafe_guarded_until = at(1000);
                w.seen.failsafe_round_until = at(125);
                for (auto& name : names(v)) w.seen.confirmations[name] = {at(125)};
            }},
           {"voted", [&](auto& v) { w.seen.confirmations[MemberName(v)] = {at(125), false}; }},
           {"vetoed", [&](auto&) { w.seen.failsafe_vetoed = true; }},
           {"list_uncertain", [&](auto&) { w.seen.failsafe_list_certain = false; }},
           {"unsure_until", [&](auto& v) { w.seen.failsafe_unsure_until = instant(v); }},
           {"leader", [&](auto& v) { w.seen.failsafe_leader = MemberName(v); }},
           {"leader_until", [&](auto& v) { w.seen.failsafe_leader_until = instant(v); }}})
        .apply(words);
}

inline void set_request(World& w, const std::vector<std::string>& words) {
    FailoverRequest request;
    request.modified = Revision(9);
    Words(
        {{"leader", [&](auto& v) { request.leader = MemberName(v); }},
         {"candidate", [&](auto& v) { request.candidate = MemberName(v); }},
         {"during_a_restore", [&](auto&) { w.seen.forbids_switchover = "a restore"; }},
         {"in", [&](auto& v) { request.scheduled_at = w.seen.wall + std::chrono::seconds(std::stoll(v)); }}})
        .apply(words);
    w.view.failover = request;
}

inline void set_sync(World& w, const std::vector<std::string>& words) {
    SyncRecord& sync = w.view.sync;
    sync.modified = Revision(8);
    Words({{"leader", [&](auto& v) { sync.leader = MemberName(v); }},
           {"standbys", [&](auto& v) { sync.standbys = names(v); }},
           {"quorum", [&](auto& v) { sync.quorum = std::stoi(v); }},
           {"revision", [&](auto& v) { sync.modified = Revision(std::stoll(v)); }},
           {"uncertain", [&](auto&) { w.seen.sync_uncertain = true; }},
           {"as_found", [&](auto&) { w.seen.sync_as_found = true; }},
           {"tried",  // a record with these standbys, otherwise the same
            [&](auto& v) {
                w.seen.sync_uncertain = true;
                w.seen.sync_attempts.push_back(sync);
                w.seen.sync_attempts.back().standbys = names(v);
            }},
           {"noted", [&](auto& v) { w.seen.sync_noted_lsn = lsn(v); }}})
        .apply(words);
}

inline void set_control(ControlData& control, const std::string& text) {
    control.system_id = SystemId(1);
    control.timeline = Timeline{1};
    control.checkpoint = control.redo = Lsn{0xf00};
    control.state = pick<ControlState>(text, {{"shut_down", ControlState::shut_down},
                                              {"shut_down_in_recovery", ControlState::shut_down_in_recovery},
                                              {"in_production", ControlState::in_production},
                                              {"in_archive_recovery", ControlState::in_archive_recovery}});
}

inline void set_postgres(World& w, const std::vector<std::string>& words) {
    PostgresState& pg = w.seen.pg;
    auto running = [&](std::optional<bool> in_recovery) {
        pg.postmaster = Postmaster::running;
        pg.in_recovery = in_recovery;
    };
    Words({{"primary", [&](auto&) { running(false); }},
           {"standby",
            [&](auto&) {
                running(true);
                pg.standby_configured = true;
            }},
           {"mute", [&](auto&) { running(std::nullopt); }},
           {"stuck",
            [&](auto&) {
                running(false);
                w.seen.wal_stands_still = true;
            }},
           {"starting", [&](auto&) { pg.postmaster = Postmaster::starting; }},
           {"stopping", [&](auto&) { pg.postmaster = Postmaster::stopping; }},
           {"down",
            [&](auto& v) {
                pg.system_id.reset();
                if (v != "unknown") set_control(pg.control.emplace(), v);
            }},
           {"crashed", [&](auto&) { pg.crashed = true; }},
           {"to_recover", [&](auto& v) { pg.control->to_recover = std::stoull(v) << 20; }},  // megabytes
           {"process_crashed", [&](auto&) { pg.process_crashed = true; }},
           {"writes_ended", [&](auto&) { pg.writes_ended = true; }},
           {"commits_wait", [&](auto&) { pg.all_commits_wait = true; }},
           {"room", [&](auto& v) { pg.room = std::stoull(v) << 20; }},  // megabytes
           {"unregistered", [&](auto&) { pg.unregistered = true; }},
           {"lacks_slots", [&](auto&) { w.seen.lacks_slots = true; }},
           {"would_lose_slots", [&](auto&) { w.seen.would_lose_slots = true; }},
           {"replayed", [&](auto& v) { pg.replayed = lsn(v); }},
           {"received", [&](auto& v) { pg.received = lsn(v); }},
           {"locked_out", [&](auto&) { pg.troubles["accounts"] = "why"; }},
           {"unreadable_wal", [&](auto&) { pg.troubles["unreadable-wal"] = "why"; }},
           {"hangs", [&](auto&) { pg.logins = Logins::unanswered; }},
           {"held",
            [&](auto& v) {
                pg.replayed = Lsn{0x800};
                pg.replay_held = pick<ReplayObstacle>(v, {{"readers", ReplayObstacle::readers},
                                                          {"paused", ReplayObstacle::paused},
                                                          {"low_limits", ReplayObstacle::low_limits},
                                                          {"unknown", ReplayObstacle::unknown}});
                pg.replay_paused = v == "paused";
            }},
           {"half_rewound", [&](auto&) { pg.half_rewound = true; }},
           {"standby_signal", [&](auto&) { pg.standby_configured = true; }},
           {"checkpoint",
            [&](auto& v) {
                pg.control->checkpoint = wal(v).lsn;
                pg.control->timeline = wal(v).timeline;
            }},
           {"at",
            [&](auto& v) {
                pg.position = wal(v).lsn;
                pg.timeline = wal(v).timeline;
            }},
           {"checkpointed", [&](auto& v) { pg.checkpoint = wal(v); }},
           {"knows", [&](auto& v) { pg.newest_timeline = Timeline{std::uint32_t(std::stoul(v))}; }},
           {"system", [&](auto& v) { pg.system_id = SystemId(std::stoull(v)); }},
           {"data",
            [&](auto& v) {
                pg.system_id.reset();
                pg.data = pick<DataDirectory>(v, {{"absent", DataDirectory::absent},
                                                  {"incomplete", DataDirectory::incomplete},
                                                  {"foreign", DataDirectory::foreign},
                                                  {"unreadable", DataDirectory::unreadable}});
            }},
           {"follows",
            [&](auto& v) {
                w.seen.following = MemberName(v);
                if (v == "?") w.seen.following.reset();
            }},
           {"streaming",
            [&](auto&) { pg.receiver = ReceiverState{.streaming = true, .timeline = pg.timeline}; }},
           {"reads_own_wal", [&](auto&) { pg.reads_own_wal = true; }},
           {"names", [&](auto& v) { pg.synchronous_standby_names = v; }},
           {"streams_to",
            [&](auto& v) {
                for (auto& name : names(v))
                    pg.replication.push_back({.application_name = name.text(),
                                              .state = "streaming",
                                              .flush_lsn = pg.position,
                                              .replay_lsn = pg.position});
            }}})
        .apply(words);
}

inline void set_running(World& w, std::vector<std::string> words) {
    RunningOperation running{pick(words.at(0), operations()), at(99), "test"};
    words.erase(words.begin());
    Words({{"primary", [&](auto&) { running.as_primary = true; }},
           {"without_a_leader", [&](auto&) { w.memory.operation_lacked_leader = true; }},
           {"since", [&](auto& v) { running.since = instant(v); }}})
        .apply(words);
    w.seen.running = running;
}

inline void set_finished(World& w, std::vector<std::string> words) {
    FinishedOperation finished{pick(words.at(0), operations()), "test", true, "", at(99)};
    words.erase(words.begin());
    Words({{"failed",
            [&](auto&) {
                finished.ok = false;
                finished.error = "why";
            }},
           {"may_retry", [&](auto&) { finished.may_retry = true; }},
           {"at", [&](auto& v) { finished.at = instant(v); }}})
        .apply(words);
    w.seen.finished = finished;
}

inline void set_round(World& w, const std::vector<std::string>& words) {
    w.seen.peers.complete = true;
    Words({{"asked", [&](auto& v) { w.seen.peers.asked = instant(v); }},
           {"open", [&](auto&) { w.seen.peers.complete = false; }}})
        .apply(words);
}

inline void set_answer(World& w, std::vector<std::string> words) {
    PeerAnswer answer{.reachable = true, .in_recovery = true, .position = {Timeline{1}, Lsn{0x1000}}};
    MemberName name(words.at(0));
    words.erase(words.begin());
    Words({{"unreachable", [&](auto&) { answer = {}; }},
           {"primary", [&](auto&) { answer.in_recovery = false; }},
           {"at", [&](auto& v) { answer.position = wal(v); }},
           {"down", [&](auto&) { answer.position = {}; }},
           {"nofailover", [&](auto&) { answer.nofailover = true; }},
           {"watchdog_failed", [&](auto&) { answer.watchdog_failed = true; }},
           {"room", [&](auto& v) { answer.room = std::stoull(v) << 20; }},  // megabytes
           {"replayed", [&](auto& v) { answer.replayed = lsn(v); }},
           {"held", [&](auto&) { answer.replay_held = true; }},
           {"lacks_slots", [&](auto&) { answer.lacks_slots = true; }},
           {"era",
            [&](auto& v) {
                answer.era = std::stoll(v);
                answer.recalls = true;
            }},
           {"newer_config", [&](auto&) { answer.newer_config = true; }},
           {"unverified", [&](auto&) { answer.wal_unverified = true; }},
           {"bound", [&](auto&) { answer.failsafe_bound = true; }},
           {"unsure", [&](auto&) { answer.failsafe_unsure = true; }},
           {"misses", [&](auto&) { answer.misses = Revision(7); }},
           {"left", [&](auto&) { answer.left = Revision(7); }},
           {"priority", [&](auto& v) { answer.priority = std::stoi(v); }}})
        .apply(words);
    w.seen.peers.answers[name] = answer;
}

inline void set_upstream(World& w, std::vector<std::string> words) {
    if (words.at(0) == "remote") words[0].clear();
    UpstreamAnswer answer{.member = words.at(0) == "former" ? former_upstream() : MemberName(words.at(0)),
                          .leader_revision = Revision(7),
                          .at = at(99.9),
                          .ok = true,
                          .system_id = SystemId(1),
                          .timeline = Timeline{1},
                          .position = Lsn{0x1000}};
    words.erase(words.begin());
    Words({{"timeline", [&](auto& v) { answer.timeline = Timeline{std::uint32_t(std::stoul(v))}; }},
           {"fork", [&](auto& v) { answer.switchpoints.emplace_back(wal(v).timeline, wal(v).lsn); }},
           {"system", [&](auto& v) { answer.system_id = SystemId(std::stoull(v)); }},
           {"recovering", [&](auto&) { answer.in_recovery = true; }},
           {"continues", [&](auto&) { answer.continues_own_wal = true; }},
           {"failed", [&](auto&) { answer.ok = false; }},
           {"silent", [&](auto&) { answer.ok = !(answer.silent = true); }},
           {"at", [&](auto& v) { answer.at = instant(v); }},
           {"revision", [&](auto& v) { answer.leader_revision = Revision(std::stoll(v)); }}})
        .apply(words);
    w.seen.upstream = answer;
}

inline void set_asked(World& w, const std::vector<std::string>& words) {
    Asked& asked = w.seen.asked;
    asked.reinitialize_until = at(110);
    Words({{"end", [&](auto& v) { asked.to_end = v.empty() ? at(99) : instant(v); }},
           {"restart", [&](auto&) { asked.to_restart = true; }},
           {"reinitialize", [&](auto&) { asked.to_reinitialize = true; }},
           {"force", [&](auto&) { asked.by_force = true; }},
           {"until", [&](auto& v) { asked.reinitialize_until = instant(v); }},
           {"from_leader", [&](auto&) { asked.clone_from_leader = true; }},
           {"reload", [&](auto&) { asked.to_reload = true; }},
           {"gave_up_lease", [&](auto& v) { w.seen.lease_given_up = instant(v); }}})
        .apply(words);
}

inline void set_poolers(World& w, const std::vector<std::string>& words) {
    Words({{"patience", [&](auto& v) { w.seen.pooler_patience = instant(v) - Instant{}; }},
           {"preparing", [&](auto& v) { w.seen.preparation_patience = instant(v) - Instant{}; }},
           {"gateways", [&](auto& v) { w.seen.gateway_patience = instant(v) - Instant{}; }},
           {"hold",
            [&](auto& v) {
                for (auto& name : names(v)) w.seen.poolers_that_hold.insert(name);
            }}})
        .apply(words);
}

inline void set_memory(World& w, const std::vector<std::string>& words) {
    Memory& m = w.memory;
    Words({{"led", [&](auto&) { m.led = m.was_primary = true; }},
           {"was_primary", [&](auto&) { m.was_primary = true; }},
           {"initialized", [&](auto&) { m.seen_initialized = true; }},
           {"lock_unchecked", [&](auto&) { m.lock_unchecked = true; }},
           {"bootstrapping", [&](auto&) { m.bootstrapping = true; }},
           {"rewind",
            [&](auto& v) {
                m.rewind = pick(v, rewinds());
                m.rewind_for = Revision(7);
            }},
           {"pointed_for", [&](auto& v) { m.pointed_for = Revision(std::stoi(v)); }},
           {"restarted_for", [&](auto& v) { m.restarted_for = Revision(std::stoi(v)); }},
           {"rewind_for", [&](auto& v) { m.rewind_for = Revision(std::stoi(v)); }},
           {"recovering", [&](auto& v) { m.recovering_since = instant(v); }},
           {"mute", [&](auto& v) { m.mute_since = instant(v); }},
           {"left", [&](auto& v) { m.left = Revision(std::stoll(v)); }},
           {"stuck",
            [&](auto& v) {
                m.stuck_since = instant(v);
                m.stuck_at = w.seen.pg.replayed;
            }},
           {"restarted_at", [&](auto& v) { m.restarted_at = lsn(v); }},
           {"archived", [&](auto&) { m.archived = true; }},
           {"unfit", [&](auto&) { m.unfit = true; }},
           {"disk_full", [&](auto&) { m.disk_full = true; }},
           {"led_until_the_end", [&](auto&) { m.led_until_the_end = true; }},
           {"returns", [&](auto&) { m.returns_in_pause = true; }},
           {"failed_starts",
            [&](auto& v) {
                m.failed_starts = std::stoi(v);
                m.finished_seen = at(99);
            }},
           {"failed_clones", [&](auto& v) { m.failed_clones = std::stoi(v); }},
           {"failed_bootstraps", [&](auto& v) { m.failed_bootstraps = std::stoi(v); }},
           {"failed_rewinds", [&](auto& v) { m.failed_rewinds = std::stoi(v); }},
           {"retry",
            [&](auto& v) {
                m.retry_after = instant(v);
                m.finished_seen = at(99);
            }},
           {"unlocked", [&](auto& v) { m.unlocked_since = instant(v); }},
           {"elections_suspended", [&](auto&) { m.elections_suspended = true; }},
           {"promote_failed", [&](auto& v) { m.pre_promote_failed = instant(v); }},
           {"handing_over", [&](auto& v) { m.handing_over_to = MemberName(v); }},
           {"released", [&](auto& v) { m.handover_released = instant(v); }},
           {"claim_used", [&](auto&) { m.claim_used = Revision(8); }},
           {"checkpoint_missed", [&](auto& v) { m.checkpoint_missed = instant(v); }},
           {"checkpoint_due", [&](auto&) { m.checkpoint_due = true; }},
           {"paused", [&](auto&) { m.resumed = false; }},
           {"leader_may_be_paused", [&](auto&) { m.leader_may_be_paused = true; }},
           {"checkpoint_made", [&](auto& v) { m.checkpoint_made = v.empty() ? at(95) : instant(v); }},
           {"starting", [&](auto& v) { m.starting_since = instant(v); }},
           {"doubted", [&](auto& v) { m.doubted_at = instant(v); }},
           {"crashed", [&](auto& v) { m.crashed_at = instant(v); }},
           {"preparation", [&](auto& v) { m.preparation = {instant(v), instant(v)}; }},
           {"poolers_asked", [&](auto& v) { m.poolers_asked = instant(v); }},
           {"poolers_done", [&](auto& v) { m.poolers_done = instant(v); }},
           {"request_seen",
            [&](auto& v) {
                m.request_for = Revision(9);
                m.request_since = instant(v);
            }}})
        .apply(words);
}

inline void apply(World& world, const std::string& line) {
    using Verb = void (*)(World&, std::vector<std::string>);
    auto plain = []<auto F>() -> Verb {
        return [](World& w, std::vector<std::string> words) { F(w, words); };
    };
    static const std::map<std::string, Verb> verbs = {{"self", plain.operator()<set_self>()},
                                                      {"store", plain.operator()<set_store>()},
                                                      {"doubt", plain.operator()<set_doubt>()},
                                                      {"stranger", plain.operator()<set_stranger>()},
                                                      {"followed", plain.operator()<set_followed>()},
                                                      {"member", set_member},
                                                      {"config", plain.operator()<set_config>()},
                                                      {"lock", plain.operator()<set_lock>()},
                                                      {"pulse", plain.operator()<set_pulse>()},
                                                      {"failsafe", plain.operator()<set_failsafe>()},
                                                      {"request", plain.operator()<set_request>()},
                                                      {"sync", plain.operator()<set_sync>()},
                                                      {"pg", plain.operator()<set_postgres>()},
                                                      {"wal", plain.operator()<set_wal>()},
                                                      {"site", plain.operator()<set_site>()},
                                                      {"other", plain.operator()<set_other_site>()},
                                                      {"running", set_running},
                                                      {"finished", set_finished},
                                                      {"round", plain.operator()<set_round>()},
                                                      {"answer", set_answer},
                                                      {"upstream", set_upstream},
                                                      {"asked", plain.operator()<set_asked>()},
                                                      {"poolers", plain.operator()<set_poolers>()},
                                                      {"upgrade", plain.operator()<set_upgrade>()},
                                                      {"reports", plain.operator()<set_reports>()},
                                                      {"beside", plain.operator()<set_beside>()},
                                                      {"memory", plain.operator()<set_memory>()}};
    std::vector<std::string> words = split(line, ' ');
    std::erase(words, "");
    auto verb = verbs.find(words.at(0));
    if (verb == verbs.end()) throw std::runtime_error("unknown verb: " + line);
    words.erase(words.begin());
    verb->second(world, words);
}

}  // namespace pgherd::ha::testing
