// Carries out the actions of a decision: writes to the store and questions at once, operations of PostgreSQL
// one at a time. What is to be done was decided in src/agent/ha.
#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agent/brain/agent.h"
#include "agent/ha/failsafe.h"
#include "cluster/patroni/record_upgrade.h"
#include "cluster/patroni/records.h"
#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::agent {

using namespace std::chrono_literals;
using ha::Operation;

namespace {

constexpr Duration kBriefly = 400ms;  // for questions that whoever is well answers at once

template <class... Handlers>
struct Overloaded : Handlers... {
    using Handlers::operator()...;
};

Expectation unchanged_since(Revision modified) {
    return modified.value() == 0 ? Expectation(IfAbsent{}) : Expectation(IfRevision{modified});
}

}  // namespace

// There is no handler for "anything else": an action that nobody carries out does not compile.
void Agent::perform(const ha::Action& action, const ha::Decision& decision) {
    const std::string_view rule = decision.operation_rule;
    const bool stops = std::holds_alternative<ha::Stop>(action);
    if (ha::is_operation(action) && instance_.running() && !stops) return;
    std::visit(
        Overloaded{
            [&](const ha::AcquireLock&) { lease_.acquire(); },
            [&](const ha::TakeOverLock& from) { lease_.take_over(from.modified); },
            [&](const ha::RenewLock&) { renew_lock_ = true; },
            [&](const ha::ReleaseLock&) { release_lock(); },
            [&](const ha::TakeInitialize&) { take_initialize(); },
            [&](const ha::WriteInitialize& wanted) {
                write("initialize", as_seen("initialize"), std::to_string(wanted.id.value()));
            },
            [&](const ha::DropInitialize&) { write("initialize", as_seen("initialize"), std::nullopt); },
            [&](const ha::WriteConfig&) { write("config", as_seen("config"), known_config()); },
            [&](const ha::ClearRequest& request) {
                state_.request_refusal = decision.text;
                write("failover", IfRevision{request.modified}, std::nullopt);
            },
            [&](const ha::WriteSync& wanted) { write_sync_record(wanted.record); },
            [&](const ha::ClaimTimeline& wanted) { claim_timeline(wanted); },
            [&](const ha::AskPeers& ask) {
                ask_peers(ask.members, ask.briefly ? kBriefly : question_limit());
            },
            [&](const ha::AskFailsafe& ask) { ask_failsafe(ask.members); },
            [&](const ha::AskUpstream& ask) {
                ask_upstream(ask.member, ask.briefly ? kBriefly : 2 * question_limit());
            },
            [&](const ha::ReadWal& read) { instance_.read_wal(read.acknowledged); },
            [&](const ha::Bootstrap&) { bootstrap(rule); },
            [&](const ha::Clone& clone) { this->clone(clone.source, rule); },
            [&](const ha::StartPrimary&) { start_postgres({.standby = false, .upstream = {}}, rule); },
            [&](const ha::StartStandby& start) {
                start_postgres({.standby = true,
                                .upstream = upstream(start.upstream),
                                .own_wal_first = ha::replays_own_wal_first(state_.seen)},
                               rule);
            },
            [&](const ha::Stop& stop) { this->stop(stop.kind, rule); },
            [&](const ha::Promote& wanted) { promote(wanted.timeline, rule); },
            [&](const ha::Follow& follow) {
                point_to(upstream(follow.upstream));
                instance_.run(Operation::follow, rule,
                              [to = *pointed_to_](Postgres& postgres, Done<void> done) {
                                  postgres.follow(to, std::move(done));
                              });
            },
            [&](const ha::Rewind& wanted) { rewind(wanted.source, rule); },
            [&](const ha::Quarantine&) {
                instance_.run(Operation::quarantine, rule, [](Postgres& postgres, Done<void> done) {
                    postgres.quarantine(std::move(done));
                });
            },
            [&](const ha::Checkpoint& wanted) {
                instance_.run(Operation::checkpoint, rule, [wanted](Postgres& postgres, Done<void> done) {
                    postgres.checkpoint(wanted.before_stop, std::move(done));
                });
            },
            [&](const ha::ArchiveRemainingWal&) {
                instance_.run(Operation::archive, rule, [](Postgres& postgres, Done<void> done) {
                    postgres.archive_remaining_wal(std::move(done));
                });
            },
            [&](const ha::Interrupt&) { instance_.port().interrupt(); },
            [&](const ha::HurryReplay&) { instance_.hurry_replay(); },
            [&](const ha::Restart& restart) { this->restart(restart.as_primary, rule); },
            [&](const ha::Reinitialize&) { reinitialize(rule); },
            [&](const ha::CopySlots&) { slots_.copy(upstream(state_.seen.cluster->leader->name), rule); },
            [&](const ha::Reload&) { reload_postgres(rule); },
            [&](const ha::RefuseRestart&) { restarts_.refuse_restart(decision.text); },
            [&](const ha::RefuseReinitialize&) { restarts_.refuse_reinitialize(decision.text); },
            [&](const ha::GiveUpLease&) { give_up_lease(); },
            [&](const ha::PutStoreRight& put) { trust_.put_right(known_config(), put); },
            [&](const ha::ForgetCluster&) { trust_.end_doubt(); },
            [&](const ha::WriteUpgrade& wanted) {
                write("upgrade", IfRevision{wanted.record.modified}, write_upgrade(wanted.record));
            },
            [&](const ha::RecordUpgradedCluster& upgraded) { record_upgraded_cluster(upgraded.id); },
            [&](const ha::UpgradeData& wanted) {
                // What the others have answered is about the former data.
                questions_.forget_answers();
                upgrades_.run(wanted.step, rule);
            },
            [&](const ha::UpgradeBeside& wanted) { upgrades_.run_beside(wanted.step); },
            [&](const ha::WriteSite& wanted) { sites_.write(wanted.state); },
            [&](const ha::HandOverSite& wanted) { sites_.hand_over(wanted.term); },
            [&](const ha::AskOtherSite&) { sites_.ask(); },
            [&](const ha::EndAgent&) { end_agent(); },
            [&](const ha::SetSynchronousStandbyNames& wanted) { instance_.set_sync_names(wanted.names); },
            [&](const ha::Exit& exit) { exit_why_ = exit.why; },
        },
        action);
}

// --- records of the store

// A shutdown that this agent has not seen may be that of a server which was started by hand after a loss of
// WAL. The standbys would lag behind its position for ever.
void Agent::publish_final_position() {
    if (memory_.was_primary && memory_.wal.trusted())
        publisher_.publish_final_position(state_.seen.pg.control);
}

void Agent::release_lock() {
    if (!slots_.hand_on()) return;
    publish_final_position();
    if (memory_.led_until_the_end) publisher_.leave_failsafe_list();
    lease_.release();
}

void Agent::take_initialize() {
    // Without a lease the record would stay for ever if this agent died now.
    if (lease_.id().value() != 0) write("initialize", IfAbsent{}, "", lease_.id());
}

void Agent::write_sync_record(const SyncRecord& record) {
    if (mirror_.writing("sync")) return;
    const Revision modified = record.modified;
    sync_attempts_.push_back(record);
    write("sync", unchanged_since(modified), write_sync(record), {}, [this, modified](const Error& error) {
        if (error.maybe_done())
            uncertain_sync_ = modified;
        else if (!sync_attempts_.empty() && sync_attempts_.back().modified == modified)
            sync_attempts_.pop_back();
    });
}

void Agent::claim_timeline(const ha::ClaimTimeline& wanted) {
    const TimelineClaim& before = state_.seen.cluster->claim;
    TimelineClaim claim{.timeline = wanted.timeline,
                        .member = state_.config.name,
                        .restored = wanted.restored,
                        .unverified = before.unverified};
    if (wanted.unverified_from.known())
        claim.unverified.add({wanted.unverified_from, Timeline{wanted.timeline.value - 1}});
    write("timeline", unchanged_since(before.modified), write_timeline(claim));
}

// The claim is replaced and not deleted, because a member that recalls it would take that for a loss.
void Agent::record_upgraded_cluster(SystemId id) {
    const ClusterView& view = *state_.seen.cluster;
    if (view.claim.timeline > Timeline{1} || view.claim.restored.known())
        write("timeline", as_seen("timeline"),
              write_timeline({.timeline = {1}, .member = state_.config.name}));
    if (!view.history.empty()) write("history", as_seen("history"), std::nullopt);
    if (view.initialize != id) write("initialize", as_seen("initialize"), std::to_string(id.value()));
}

// --- questions

void Agent::ask_peers(const std::vector<MemberName>& members, Duration limit) {
    const auto& view = state_.seen.cluster;
    if (!view) return;
    if (state_.seen.doubt)
        return questions_.ask_peers(*view, members, limit, Asker::other, trust_.best().members);
    const bool as_primary = instance_.state().primary() || memory_.recovering_since;
    bool as_candidate = !as_primary && (view->unlocked() || view->led_by(state_.config.name));
    if (as_candidate && view->unlocked()) instance_.observe();
    const Asker otherwise = as_primary ? Asker::primary : Asker::other;
    questions_.ask_peers(*view, members, limit, as_candidate ? Asker::candidate : otherwise);
}

void Agent::ask_all_members() {
    std::vector<MemberName> others;
    for (const auto& [name, member] : state_.seen.cluster->members)
        if (name != state_.config.name) others.push_back(name);
    ask_peers(others, question_limit());
}

void Agent::ask_failsafe(const std::vector<MemberName>& members) {
    const auto& view = state_.seen.cluster;
    if (!view) return;
    FailsafeMessage message{
        .name = state_.config.name,
        .conn_url = state_.published.conn_url,
        .api_url = state_.published.api_url,
        .slots = slots_.positions(),
        .ttl = state_.seen.config.ttl,
        .leadership = view->leader ? view->leader->modified : Revision(),
    };
    questions_.ask_failsafe(*view, members, message, question_limit());
}

void Agent::ask_upstream(const MemberName& member, Duration limit) {
    const auto& view = state_.seen.cluster;
    Revision leadership = view && view->leader ? view->leader->modified : Revision();
    questions_.ask_upstream(member, upstream(member), leadership, limit);
}

// --- operations of PostgreSQL

void Agent::bootstrap(std::string_view rule) {
    // The primary may run only as long as our lease, and an old one would end too soon: wait for its renewal.
    if (lease_.end() < ports_.clock.now() + state_.seen.config.ttl / 2) return;
    configure_postgres();
    auto start = [this](Postgres& postgres, Done<void> done) {
        postgres.arm(lease_.end(),
                     scope_.bind([this, &postgres, done = std::move(done)](Status armed) mutable {
                         if (!armed) return done(std::move(armed));
                         postgres.bootstrap(instance_.progress_sink(), std::move(done));
                     }));
    };
    instance_.run(Operation::bootstrap, rule, start, true);
}

void Agent::clone(const MemberName& source, std::string_view rule) {
    // The last answer of the leader was compared with the former data.
    questions_.forget_answers();
    auto start = [this, from = upstream(source)](Postgres& postgres, Done<void> done) {
        postgres.clone(from, instance_.progress_sink(), std::move(done));
    };
    instance_.run(Operation::clone, rule, start);
}

void Agent::rewind(const MemberName& source, std::string_view rule) {
    Upstream from = upstream(source);
    if (const auto& site = state_.seen.config.site; site && !site->is_primary() && site->term.forced)
        from.keep_data_as = fmt::format("before-term-{}", site->term.number);
    instance_.run(Operation::rewind, rule, [this, from](Postgres& postgres, Done<void> done) {
        postgres.rewind(from, instance_.progress_sink(), std::move(done));
    });
}

void Agent::restart(bool as_primary, std::string_view rule) {
    auto wanted = restarts_.take_restart();
    const Timeline restored = wanted.restored;
    auto start = [timeout = wanted.timeout, restored](Postgres& postgres, Done<void> done) {
        if (restored.known()) return postgres.restart_restored(timeout, std::move(done));
        postgres.restart(timeout, std::move(done));
    };
    instance_.run(Operation::restart, rule, start, as_primary,
                  [this, restored, answer = std::move(wanted.answer)](Status result) mutable {
                      if (result && restored.known())
                          return restarts_.answer_restored(restored, std::move(answer));
                      answer(result ? CommandAnswer{200, "restarted successfully"}
                                    : CommandAnswer{503, "restart failed: " + result.error().message,
                                                    api::Reason::attempt_failed});
                  });
}

void Agent::reinitialize(std::string_view rule) {
    restarts_.take_reinitialize();
    auto start = [this](Postgres& postgres, Done<void> done) {
        auto move_aside = [&postgres, done = std::move(done)](Status) mutable {
            postgres.quarantine(std::move(done));
        };
        postgres.stop(StopMode::fast, {}, ports_.clock.now() + 30s, scope_.bind(std::move(move_aside)));
    };
    instance_.run(Operation::quarantine, rule, start);
}

void Agent::reload_postgres(std::string_view rule) {
    reload_.begin();
    configure_postgres();
    auto start = [](Postgres& postgres, Done<void> done) { postgres.reload(std::move(done)); };
    auto tell = [this](Status result) {
        if (result) {
            reload_.succeeded();
            ports_.postgres.callback("on_reload", state_.published.role);
        } else if (reload_.failed(result.error().message, ports_.clock.now())) {
            ports_.log.warning(
                "reload-failed",
                fmt::format("{} (the new settings are not applied yet; the reload will be retried)",
                            result.error().message));
        }
    };
    instance_.run(Operation::reload, rule, start, instance_.state().primary(), tell);
}

// The lock and the record of this member go with the lease.
void Agent::give_up_lease() {
    if (lease_.holds()) {
        if (!slots_.hand_on()) return;
        publish_final_position();
    }
    if (lease_.holds() || (memory_.led_until_the_end && state_.seen.cluster->unlocked()))
        publisher_.leave_failsafe_list();
    lease_.give_up();
}

void Agent::stop(ha::StopKind kind, std::string_view rule) {
    if (instance_.running()) {
        // Something else is under way. Only the loss of the right to be a primary is more urgent than that.
        if (kind != ha::StopKind::immediate) return;
        instance_.fence(rule);
        return lease_.repeat_pending_deadline();
    }
    StopMode mode = kind == ha::StopKind::immediate ? StopMode::immediate : StopMode::fast;
    Duration patience = state_.seen.config.primary_stop_timeout > Duration::zero()
                            ? state_.seen.config.primary_stop_timeout
                            : state_.config.postgres.pg_ctl_timeout;
    Instant deadline = state_.seen.now + patience;
    if (kind == ha::StopKind::offline)
        deadline =
            std::min(deadline, std::max(state_.seen.lock_valid_until, ha::failsafe_until(state_.seen)));
    std::optional<MemberName> successor;
    if (kind == ha::StopKind::graceful) successor = memory_.handing_over_to.value_or(MemberName());
    if (successor && !successor->empty()) successor = MemberName(naming().of(*successor));
    instance_.run(Operation::stop, rule, [mode, successor, deadline](Postgres& postgres, Done<void> done) {
        postgres.stop(mode, successor, deadline, std::move(done));
    });
}

void Agent::end_agent() {
    if (!on_end_) return;
    Then done = std::exchange(on_end_, nullptr);
    // Where a steward is configured, a supervisor ends everything together.
    const bool alone = !state_.config.document.contains("steward");
    if (state_.paused() && alone && instance_.state().running())
        return ports_.postgres.let_go(std::move(done));
    // on_stop takes an address from this host, so it may end before the agent does.
    ports_.postgres.finish_callback(ports_.clock.now() + 10s, std::move(done));
}

void Agent::point_to(const Upstream& upstream) {
    pointed_to_ = former_upstream_ = upstream;
}

void Agent::start_postgres(const StartSpec& spec, std::string_view rule) {
    configure_postgres(spec.standby);
    point_to(spec.upstream);
    Duration timeout = state_.seen.config.primary_start_timeout;
    if (timeout <= Duration::zero()) timeout = state_.config.postgres.pg_ctl_timeout;
    auto start = [this, spec, timeout](Postgres& postgres, Done<void> done) {
        // Who holds the lock is promoted next, and needs the deadline for that.
        if (!spec.standby || lease_.holds()) return postgres.start(spec, timeout, std::move(done));
        // A standby needs no lease: a deadline of its former life must not end it.
        postgres.disarm(scope_.bind([&postgres, spec, timeout, done = std::move(done)](Status) mutable {
            postgres.start(spec, timeout, std::move(done));
        }));
    };
    instance_.run(Operation::start, rule, start, !spec.standby);
}

void Agent::promote(Timeline timeline, std::string_view rule) {
    configure_postgres();
    auto start = [this, timeline](Postgres& postgres, Done<void> done) {
        postgres.pre_promote(
            scope_.bind([this, timeline, &postgres, done = std::move(done)](Status allowed) mutable {
                if (!allowed) return done(std::unexpected(allowed.error()));
                if (lease_.valid_until() <= ports_.clock.now() && !state_.paused())
                    return done(fail(ErrorCode::cancelled, "the leader lock was lost before the promotion"));
                postgres.promote(timeline, std::move(done));
            }));
    };
    instance_.run(Operation::promote, rule, start, true);
}

void Agent::write(const std::string& key, Expectation expect, std::optional<std::string> value, LeaseId lease,
                  std::function<void(const Error&)> failed) {
    if (mirror_.writing(key)) return;
    mirror_.write({key, std::move(expect), std::move(value), lease}, 2s,
                  [this, key, failed = std::move(failed)](Result<Revision> result) {
                      if (!result && failed) failed(result.error());
                      if (!result && result.error().code != ErrorCode::conflict)
                          ports_.log.warning("write-failed",
                                             fmt::format("cannot write {}: {}", key, result.error().message));
                  });
}

Expectation Agent::as_seen(const std::string& key) const {
    const Record* record = mirror_.record(key);
    return record ? Expectation(IfRevision{record->modified}) : Expectation(IfAbsent{});
}

std::string Agent::known_config() const {
    JsonObject document = state_.seen.config.document;
    if (document.empty()) document = {{"ttl", 30}, {"loop_wait", 10}, {"retry_timeout", 10}};
    return to_text(Json(document));
}

}  // namespace pgherd::agent
