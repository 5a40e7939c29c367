#include "agent/brain/requests.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/brain/gate.h"
#include "agent/ha/failsafe.h"
#include "agent/health/risky_steps.h"
#include "cluster/patroni/dynamic_config.h"
#include "cluster/patroni/records.h"
#include "cluster/patroni/site_state.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/hashes_apart.h"
#include "lib/base/assert.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"

namespace pgherd::agent {

using namespace std::chrono_literals;
using api::Reason;

namespace {
constexpr std::string_view kConfig = "config";
constexpr std::string_view kTimeline = "timeline";
}  // namespace

Requests::Requests(AgentState& state, StoreMirror& mirror, Instance& instance, Clock& clock, Log& log,
                   std::function<void()> changed)
    : state_(state),
      mirror_(mirror),
      instance_(instance),
      clock_(clock),
      log_(log),
      changed_(std::move(changed)),
      switchovers_(state, mirror, clock) {}

void Requests::step() {
    switchovers_.step();
    // Poolers pause for as long as this member announces a stop, so their answers count for no later one.
    if (!state_.published.handing_over) poolers_that_hold_.clear();
    forget_gateways();
    dry_run_.step();
    look_at_restored();
    if (instance_.running()) return;
    // The copy has been made.
    if (!asked_.to_reinitialize && instance_.state().running()) asked_.clone_from_leader = false;
    look_at_schedule();
}

// --- configuration

void Requests::patch_config(JsonObject patch, Answer answer) {
    const Record* record = mirror_.record(std::string(kConfig));
    auto document = record ? parse_json_object(record->value)
                           : fail(ErrorCode::not_found, "no configuration in the store");
    if (!document) return answer({503, "cannot change the configuration: " + document.error().message});
    if (!merge_patch(*document, patch)) return answer({200, to_text(*document)});
    write_config(std::move(*document), IfRevision{record->modified}, std::move(answer));
}

void Requests::put_config(JsonObject document, Answer answer) {
    // The site's state is carried over, and must not go back to an earlier one.
    const Record* record = mirror_.record(std::string(kConfig));
    const bool linked = record && state_.seen.config.site;
    write_config(std::move(document), linked ? Expectation(IfRevision{record->modified}) : Always{},
                 std::move(answer));
}

// Only what changes is looked at closely, by PostgreSQL if it is a parameter: a mistake of yesterday does not
// forbid other changes.
void Requests::check_config(JsonObject document, Answer answer) {
    if (const std::string key = key_with_lost_hash(state_.seen.config.document, document); !key.empty())
        return answer(
            {400, fmt::format("invalid configuration: key \"{}\" contains (hidden) in place of a "
                              "hash; read the configuration with the REST API's login before you edit it",
                              key)});
    auto understood = parse_dynamic_config(document);
    if (!understood) return answer({400, "invalid configuration: " + understood.error().message});
    if (const Status care = check_new_care(document, state_.seen.config.document); !care)
        return answer({400, "invalid configuration: " + care.error().message});
    auto changed = std::move(understood->parameters);
    for (const auto& [name, value] : state_.seen.config.parameters)
        if (auto found = changed.find(name); found != changed.end() && found->second == value)
            changed.erase(found);
    if (changed.empty()) return answer({200, ""});
    instance_.port().check_parameters(
        std::move(changed),
        scope_.bind([answer = std::move(answer)](Result<std::map<std::string, std::string>> refused) mutable {
            if (!refused) return answer({503, refused.error().message});
            std::vector<std::string> reasons;
            for (const auto& [name, why] : *refused)
                reasons.push_back(fmt::format("key \"postgresql.parameters.{}\": {}", name, why));
            if (reasons.empty()) return answer({200, ""});
            answer({400, "invalid configuration: " + join(reasons, "; ")});
        }));
}

void Requests::write_config(JsonObject document, Expectation expect, Answer answer) {
    if (const Record* record = mirror_.record(std::string(kConfig))) {
        const JsonObject before = parse_json_object(record->value).value_or(JsonObject{});
        keep_site_state(before, document);
        keep_restrictions(before, document);
    }
    std::string text = to_text(document);
    check_config(std::move(document),
                 [this, text, expect, answer = std::move(answer)](CommandAnswer checked) mutable {
                     if (checked.status == 200)
                         write_checked_config(std::move(text), std::move(expect), std::move(answer));
                     else
                         answer(std::move(checked));
                 });
}

void Requests::write_checked_config(std::string text, Expectation expect, Answer answer) {
    std::string key(kConfig);
    if (mirror_.writing(key)) return answer({409, "another configuration change is in progress"});
    mirror_.write({key, std::move(expect), text, {}}, kWriteLimit,
                  [text, answer = std::move(answer)](Result<Revision> result) mutable {
                      if (result)
                          answer({200, text});
                      else if (result.error().code == ErrorCode::conflict)
                          answer({409, "the configuration was modified concurrently"});
                      else
                          answer({502, "cannot write the configuration: " + result.error().message});
                  });
}

// --- poolers

void Requests::pooler_holds(const MemberName& member, Answer answer) {
    if (!state_.leads()) return answer({409, "this member does not lead", Reason::not_leader});
    if (!mirror_.view()->member(member)) return answer({404, "no such member: " + member.text()});
    poolers_that_hold_.insert(member);
    answer({200, "noted"});
    changed_();
}

// --- gateways, and the preparation of a stop

void Requests::check_switchover(MemberName candidate, Answer answer) {
    if (!state_.leads()) return answer({409, "this member does not lead", Reason::not_leader});
    if (auto refusal = switchovers_.why_not({state_.config.name, candidate}))
        return answer(std::move(*refusal));
    dry_run_.begin(candidate, std::move(answer));
}

Duration Requests::preparation_patience(const ha::Memory& memory) const {
    return std::max(state_.gateways.preparation_patience(memory), warm_up_patience(memory));
}

// The steward may be dead, so it gets only a moment to say that it has begun.
Duration Requests::warm_up_patience(const ha::Memory& memory) const {
    constexpr Duration kRoundTrip = 1s;
    const api::DutyReport& duty = state_.steward.report.duty("warm_up");
    const bool switches = state_.seen.cluster && state_.seen.cluster->failover && !asked_.to_restart;
    if (!switches || duty.name.empty() || steward_has_left_ || state_.steward_is_silent()) return {};
    if (!memory.preparation || !duty.warming) return kRoundTrip;
    return *duty.warming ? api::kLongestWarmUp + kRoundTrip : Duration();
}

Status Requests::take_gateway_report(api::GatewayReport report, std::string host) {
    Gateways& gateways = state_.gateways;
    const ha::Memory& memory = state_.decision.memory;
    const auto known = gateways.entries().find(report.name);
    const bool repeated = known != gateways.entries().end() && known->second.report.move == report.move;
    if (!repeated && report.move && report.move->to == state_.config.name.text() && on_move)
        on_move(report.name, *report.move);
    PGHERD_CHECK(gateways.take(std::move(report), std::move(host), clock_.now(), memory));
    const bool prepares = !memory.poolers_asked && (memory.preparation || gateways.dry_run());
    if (prepares && preparation_patience(memory) != state_.seen.preparation_patience) changed_();
    if (memory.poolers_asked && gateways.patience(memory) != state_.seen.gateway_patience) changed_();
    return {};
}

// Gateways go on reporting to a former leader only if they have readers on it, and those report again.
void Requests::forget_gateways() {
    state_.gateways.forget_silent(clock_.now());
    const auto view = mirror_.view();
    if (!view || view->unlocked()) return;
    const bool leads = view->led_by(state_.config.name);
    // The leader of a standby cluster keeps its server, and its sessions.
    if (std::exchange(led_, leads) && !leads && !instance_.state().standby()) state_.gateways.forget_all();
}

// --- restart, reinitialise, reload

bool Requests::meets_conditions(const RestartRequest& request) const {
    const PostgresState& pg = instance_.state();
    if (request.role && *request.role != state_.published.role) return false;
    if (request.restart_pending && pg.pending_restart.empty()) return false;
    if (request.postgres_version.empty()) return true;
    auto parts = split(request.postgres_version, '.');
    std::int64_t wanted =
        parse_int(parts[0]).value_or(0) * 10000 + (parts.size() > 1 ? parse_int(parts[1]).value_or(0) : 0);
    return pg.server_version < wanted;
}

void Requests::restart(RestartRequest request, Answer answer) {
    if (request.schedule) {
        if (state_.paused()) return answer({500, "Can't schedule restart in the paused state"});
        if (state_.scheduled_restart) return answer({409, "Another restart is already scheduled"});
        const auto& started = instance_.state().postmaster_start_time;
        state_.scheduled_restart =
            ScheduledRestart{*request.schedule, started ? to_iso_with_blank(*started) : "",
                             request.role,      request.postgres_version,
                             request.timeout,   request.restart_pending};
        return answer({202, "Restart scheduled"});
    }
    // A restore itself ends with a restart.
    if (state_.leads() && !request.restored_timeline.known())
        if (auto refused = refuse_overlap(state_, api::OperationKind::restart))
            return answer(std::move(*refused));
    ask_restart(request, std::move(answer));
}

// Restored data takes the place of everybody's, so nobody may have led since its timeline was claimed.
std::optional<CommandAnswer> Requests::refuse_restored(const RestartRequest& request) const {
    if (!request.restored_timeline.known()) return std::nullopt;
    auto view = mirror_.view();
    if (!view || !state_.leads() || !instance_.state().primary())
        return CommandAnswer{409,
                             "only the leader can switch to restored data, and this member does not lead",
                             Reason::not_leader};
    if (view->claim.member != state_.config.name || view->claim.timeline != request.restored_timeline)
        return CommandAnswer{409, "another timeline was claimed after the restore started"};
    if (auto why = health::why_not_restore(*view)) return CommandAnswer{409, std::move(*why)};
    return std::nullopt;
}

void Requests::claim_timeline(Answer answer) {
    auto view = mirror_.view();
    const std::string key(kTimeline);
    if (!view || !state_.leads()) return answer({409, "this member does not lead", Reason::not_leader});
    if (auto why = health::why_not_restore(*view)) return answer({409, std::move(*why)});
    if (mirror_.writing(key)) return answer({409, "another timeline is being claimed"});
    const Timeline claimed = ha::unused_timeline(state_.seen);
    const Record* record = mirror_.record(key);
    mirror_.write({key,
                   record ? Expectation(IfRevision{record->modified}) : Expectation(IfAbsent{}),
                   write_timeline({.timeline = claimed,
                                   .member = state_.config.name,
                                   .modified = {},
                                   .for_restore = true,
                                   .restored = view->claim.restored,
                                   .unverified = view->claim.unverified}),
                   {}},
                  kWriteLimit, [claimed, answer = std::move(answer)](Result<Revision> result) mutable {
                      answer(result
                                 ? CommandAnswer{200, std::to_string(claimed.value)}
                                 : CommandAnswer{502, "cannot claim a timeline: " + result.error().message});
                  });
}

// Whether the current operation makes the agent refuse a request. A request waits for a reload, a checkpoint
// or a change of the upstream server, because the member is listed as running during those. It also waits
// for a promotion once the new role is published, which the request's conditions are compared with.
bool Requests::is_busy() const {
    using enum ha::Operation;
    const auto& running = instance_.running();
    if (!running) return false;
    if (running->operation == promote) return state_.published.role != Role::primary;
    return running->operation != reload && running->operation != checkpoint && running->operation != follow;
}

void Requests::ask_restart(const RestartRequest& request, Answer answer) {
    if (auto refusal = refuse_restored(request)) return answer(std::move(*refusal));
    if (!meets_conditions(request)) return answer({503, "restart conditions are not satisfied"});
    // The checks for restored data may no longer hold after a longer wait.
    const auto& running = instance_.running();
    if (is_busy() ||
        (request.restored_timeline.known() && running && running->operation != ha::Operation::reload))
        return answer(
            {503, fmt::format("{} already in progress", ha::to_string(running->operation)), Reason::busy});
    if (restart_) return answer({503, "restart already in progress", Reason::busy});
    Duration timeout = request.timeout.value_or(state_.seen.config.primary_start_timeout);
    if (timeout <= Duration::zero()) timeout = 60s;
    restart_ = Restart{timeout, request.restored_timeline, std::move(answer)};
    asked_.to_restart = true;
    changed_();
}

Requests::Restart Requests::take_restart() {
    PGHERD_ASSERT(restart_, "an unrequested restart");
    asked_.to_restart = false;
    Restart granted = std::move(*restart_);
    restart_.reset();
    return granted;
}

void Requests::answer_restored(Timeline restored, Answer answer) {
    restored_ = Restored{restored, clock_.now() + 2 * kWriteLimit, std::move(answer)};
    changed_();
}

void Requests::look_at_restored() {
    if (!restored_) return;
    const auto view = mirror_.view();
    const bool recorded = view && view->claim.restored == restored_->timeline;
    if (!recorded && clock_.now() < restored_->until) return;
    Restored done = std::move(*std::exchange(restored_, std::nullopt));
    if (recorded) return done.answer({200, "restarted successfully"});
    done.answer({503,
                 "PostgreSQL is running with the restored data, but the store has not recorded that yet: a "
                 "failover may still bring back the data from before the restore"});
}

void Requests::refuse_restart(const std::string& why) {
    take_restart().answer({503, why});
}

void Requests::look_at_schedule() {
    auto& scheduled = state_.scheduled_restart;
    if (!scheduled || state_.paused() || clock_.wall() < scheduled->at) return;
    if (state_.leads() && forbidding_operation(state_, api::OperationKind::restart)) return;
    ScheduledRestart due = *std::exchange(scheduled, std::nullopt);
    // PostgreSQL has been restarted meanwhile, so this restart is no longer needed.
    const auto& started = instance_.state().postmaster_start_time;
    if (!due.postmaster_start_time.empty() &&
        (!started || to_iso_with_blank(*started) != due.postmaster_start_time))
        return;
    ask_restart({std::nullopt, due.role, due.postgres_version, due.timeout, due.restart_pending},
                scope_.bind([this](CommandAnswer result) { log_.info("scheduled-restart", result.text); }));
}

void Requests::cancel_restart(Answer answer) {
    if (!state_.scheduled_restart) return answer({404, "no restarts are scheduled"});
    state_.scheduled_restart.reset();
    answer({200, "scheduled restart deleted"});
}

void Requests::reload(Answer answer) {
    if (on_reload) clock_.post(scope_.bind([this] { on_reload(); }));
    answer({202, "reload scheduled"});
}

void Requests::reinitialize(bool force, bool from_leader, Answer answer) {
    auto view = mirror_.view();
    if (!view || view->unlocked()) return answer({503, "Cluster has no leader, can not reinitialize"});
    if (view->led_by(state_.config.name)) return answer({503, "I am the leader, can not reinitialize"});
    if (instance_.state().data == DataDirectory::foreign)
        return answer(
            {503,
             "The data directory is not empty and is not a PostgreSQL data directory, can not reinitialize"});
    if (state_.decision.memory.rewind == ha::Memory::Rewind::refused && !force)
        return answer(
            {503, "This member has commits that are missing on the leader. Use force to discard them."});
    if (const auto& running = instance_.running(); (is_busy() && !force) || asked_.to_reinitialize)
        return answer({503,
                       fmt::format("{} already in progress",
                                   running ? ha::to_string(running->operation) : "reinitialize"),
                       Reason::busy});
    asked_.to_reinitialize = true;
    asked_.by_force = force;
    // As long as the leader may take to replace this member in the synchronous set.
    asked_.reinitialize_until = clock_.now() + std::max<Duration>(10s, 3 * state_.seen.config.loop_wait);
    asked_.clone_from_leader = from_leader;
    answer({200, "reinitialize started"});
    changed_();
}

void Requests::refuse_reinitialize(const std::string& why) {
    asked_.to_reinitialize = false;
    log_.error("reinitialize", why);
}

// --- failsafe

Result<FailsafeAnswer> Requests::failsafe(const FailsafeMessage& message) {
    if (!state_.seen.config.failsafe_mode) return fail(ErrorCode::invalid, "failsafe mode is off");
    if (state_.leads() || instance_.state().primary())
        return fail(ErrorCode::conflict, "Running as a leader");
    auto view = mirror_.view();
    if (view && mirror_.ok() && !view->unlocked() && !view->led_by(message.name) &&
        view->leader->modified > message.leadership)
        return fail(ErrorCode::conflict, view->leader->name.text() + " is the leader");
    Instant now = clock_.now();
    // An earlier confirmation holds until its end.
    failsafe_leader_ = message.name;
    state_.failsafe_slots = message.slots;
    failsafe_leader_until_ =
        std::max(failsafe_leader_until_, now + std::max(state_.seen.config.ttl, message.ttl));
    // A candidate may ask before the next round, and must be told already.
    state_.seen.failsafe_leader = failsafe_leader_;
    state_.seen.failsafe_leader_until = failsafe_leader_until_;
    bool voted = now < std::max(voted_until_, state_.started + ha::kVoteIsKept);
    return FailsafeAnswer{instance_.state().position, voted};
}

void Requests::take_steward_report(api::StewardUpdate update) {
    note_report(state_, update.report);
    state_.steward = std::move(update);
    state_.steward_reported = clock_.now();
    steward_has_left_ = false;
    if (state_.published.preparing || exclusive_operations(state_) != state_.published.operations) changed_();
}

void Requests::steward_leaves() {
    steward_has_left_ = true;
    changed_();
}

void Requests::order(JsonObject order, Answer answer) {
    if (state_.steward.report.duties.empty() || !on_order)
        return answer({503, "no steward has reported to this agent, so the request cannot be carried out",
                       Reason::no_steward});
    // An order is repeated if it seems to have been lost.
    const auto wanted = from_json_as<api::Order>(order);
    if (!state_.steward.report.duty(wanted.duty).orders.contains(wanted.id))
        if (auto refused = refuse_overlap(state_, wanted.kind)) return answer(std::move(*refused));
    note_order(state_, wanted);
    // Everybody may read the events.
    if (const Json* secret = order.if_contains(api::kOrderSecret)) {
        constexpr std::size_t kMostSecrets = 16;
        if (order_secrets_.size() == kMostSecrets) order_secrets_.erase(order_secrets_.begin());
        order_secrets_[text_in(order, "id")] = to_text(*secret);
        order.erase(api::kOrderSecret);
    }
    on_order(std::move(order));
    answer({202, "request forwarded to the steward"});
}

void Requests::take_order_secret(const std::string& id, Answer answer) {
    auto entry = order_secrets_.extract(id);
    answer(entry ? CommandAnswer{200, std::move(entry.mapped())}
                 : CommandAnswer{404, "no order with this ID has a secret"});
}

// The last look at PostgreSQL may be from before the last commits that it has confirmed.
void Requests::asked_by_candidate(Then answer) {
    if (!state_.bound_in_failsafe() && !state_.unsure_in_failsafe())
        voted_until_ = clock_.now() + ha::kVoteIsKept;
    look_anew(std::move(answer));
}

void Requests::look_anew(Then answer) {
    if (!state_.seen.pg.standby()) return answer();
    instance_.observe_anew([this, answer = std::move(answer)]() mutable {
        state_.seen.pg = instance_.state();
        answer();
    });
}

}  // namespace pgherd::agent
