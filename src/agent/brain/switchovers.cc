#include "agent/brain/switchovers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "agent/health/judgement.h"
#include "cluster/patroni/records.h"

namespace pgherd::agent {

using namespace std::chrono_literals;
using api::Reason;

namespace {
constexpr Duration kSynchronousSoon = 10s;
constexpr std::string_view kFailover = "failover";

std::string_view kind_of(const FailoverRequest& request) {
    return request.leader.empty() ? "failover" : "switchover";
}
// The same for the beginning of a sentence.
std::string_view kind_in_capitals(const FailoverRequest& request) {
    return request.leader.empty() ? "Failover" : "Switchover";
}
Duration patience_of(const AgentState& state) {
    return 2 * std::max<Duration>(10s, state.seen.config.loop_wait);
}

}  // namespace

Switchovers::Switchovers(const AgentState& state, StoreMirror& mirror, Clock& clock)
    : state_(state), mirror_(mirror), clock_(clock) {}

void Switchovers::step() {
    early_.remove_if([this](Early& early) { return begin(early); });
    for (auto it = waiting_.begin(); it != waiting_.end();) {
        // The time that the gateways take to prepare does not count.
        if (const auto& preparation = state_.decision.memory.preparation)
            it->until = std::max(it->until, preparation->last_wait + patience_of(state_));
        auto answer = outcome(*it);
        if (answer) it->answer(std::move(*answer));
        it = answer ? waiting_.erase(it) : std::next(it);
    }
}

std::optional<CommandAnswer> Switchovers::refuse(const FailoverRequest& request) const {
    auto view = mirror_.view();
    if (!view || !mirror_.ok())
        return CommandAnswer{503, "the store is unreachable, so the leader cannot be changed"};
    bool paused = view->config && view->config->pause;
    if (paused && request.scheduled_at)
        return CommandAnswer{400, fmt::format("Can't schedule {} in the paused state", kind_of(request))};
    if (paused && request.candidate.empty())
        return CommandAnswer{400, fmt::format("{} is possible only to a specific candidate in a paused state",
                                              kind_in_capitals(request))};
    if (!request.leader.empty() && !view->led_by(request.leader))
        return CommandAnswer{412, "leader name does not match"};
    const auto impossible = [&](std::string_view why) {
        return CommandAnswer{412, fmt::format("{} is not possible: {}", kind_of(request), why)};
    };
    if (!request.candidate.empty()) {
        if (view->led_by(request.candidate)) return CommandAnswer{400, "the candidate is already the leader"};
        if (!view->member(request.candidate)) return CommandAnswer{412, "candidate does not exists"};
    }
    const auto is_candidate = [&](const auto& entry) {
        return request.candidate.empty() ? !view->led_by(entry.first) : entry.first == request.candidate;
    };
    if (std::ranges::none_of(view->members, is_candidate))
        return impossible("cluster does not have members except leader");
    if (std::ranges::none_of(view->members, [&](const auto& entry) {
            return is_candidate(entry) && entry.second.tags.may_lead();
        }))
        return impossible("no good candidates have been found");
    return std::nullopt;
}

// Only a synchronous standby is sure to have all that was acknowledged.
std::optional<CommandAnswer> Switchovers::lacks_synchronous(const FailoverRequest& request) const {
    const auto view = mirror_.view();
    if (request.leader.empty() || !view->config || view->config->synchronous_mode == SynchronousMode::off)
        return std::nullopt;
    if (view->config->standby_cluster) return std::nullopt;  // it acknowledges no commits
    if (request.candidate.empty() && view->sync.standbys.empty())
        return CommandAnswer{412, "switchover is not possible: can not find sync_standby",
                             Reason::not_synchronous};
    if (!request.candidate.empty() && !view->sync.contains(request.candidate))
        return CommandAnswer{412, "candidate name does not match with sync_standby", Reason::not_synchronous};
    return std::nullopt;
}

// After a change of the leader, or a restart of its PostgreSQL, it takes a moment until standbys are
// synchronous.
bool Switchovers::synchronous_soon(const FailoverRequest& request) const {
    const auto view = mirror_.view();
    if (view->config->synchronous_mode != SynchronousMode::quorum && !view->sync.standbys.empty())
        return false;
    return std::ranges::any_of(view->members, [&](const auto& entry) {
        const auto& [name, member] = entry;
        const bool wanted = request.candidate.empty() || request.candidate == name;
        return wanted && !view->led_by(name) && member.running() && member.tags.may_lead() &&
               member.tags.may_sync();
    });
}

std::optional<CommandAnswer> Switchovers::why_not(const FailoverRequest& request) const {
    return refuse(request).or_else([&] { return lacks_synchronous(request); });
}

void Switchovers::ask(FailoverRequest request, Answer answer) {
    early_.push_back({std::move(request), clock_.now() + kSynchronousSoon, std::move(answer)});
    if (begin(early_.back())) early_.pop_back();
}

// Gives false as long as the request has to wait.
bool Switchovers::begin(Early& early) {
    auto refusal = why_not(early.request);
    const bool only_lacks_synchronous = refusal && refusal->reason == Reason::not_synchronous;
    if (only_lacks_synchronous && clock_.now() < early.until && synchronous_soon(early.request)) return false;
    if (refusal)
        early.answer(std::move(*refusal));
    else
        write(std::move(early.request), std::move(early.answer));
    return true;
}

void Switchovers::write(FailoverRequest request, Answer answer) {
    std::string key(kFailover);
    if (mirror_.writing(key)) return answer({503, "another request is being written"});
    auto view = mirror_.view();
    MemberName old_leader = view->leader ? view->leader->name : MemberName();
    waiting_.push_back({request, old_leader, clock_.now() + patience_of(state_), false, std::move(answer)});
    auto entry = std::prev(waiting_.end());
    mirror_.write(
        {key, Always{}, write_failover(request), {}}, kWriteLimit, [this, entry](Result<Revision> result) {
            entry->written = result.has_value();
            if (result && !entry->request.scheduled_at) return;
            CommandAnswer reply =
                result
                    ? CommandAnswer{202, fmt::format("{} scheduled", kind_in_capitals(entry->request))}
                    : CommandAnswer{503, "failed to write failover key into DCS: " + result.error().message};
            entry->answer(std::move(reply));
            waiting_.erase(entry);
        });
}

std::optional<CommandAnswer> Switchovers::outcome_of_new_leader(const Waiting& waiting) const {
    const auto view = mirror_.view();
    const bool over = health::change_is_over(*view);
    if (!over && clock_.now() < waiting.until) return std::nullopt;
    const MemberName& wanted = waiting.request.candidate;
    const bool planned = !waiting.request.leader.empty();
    const std::string& leader = view->leader->name.text();
    std::string done = fmt::format("{} over to \"{}\"", planned ? "Switched" : "Failed", leader);
    const bool as_asked = wanted.empty() || view->led_by(wanted);
    if (!as_asked) done += fmt::format(" instead of \"{}\"", wanted.text());
    if (const auto problem = health::why_no_writes(*view))
        return CommandAnswer{
            over ? 200 : 503,
            fmt::format("{}, but it is not accepting writes. {}", done, problem->with_hint()),
            over ? Reason::not_as_asked : Reason::attempt_failed};
    if (!as_asked) return CommandAnswer{200, std::move(done), Reason::not_as_asked};
    return CommandAnswer{
        200, fmt::format("Successfully {} over to \"{}\"", planned ? "switched" : "failed", leader)};
}

// Gives nothing as long as the outcome is not known.
std::optional<CommandAnswer> Switchovers::outcome(const Waiting& waiting) const {
    if (!waiting.written) return std::nullopt;
    auto view = mirror_.view();
    if (!view->unlocked() && !view->led_by(waiting.old_leader)) return outcome_of_new_leader(waiting);
    bool still_there = mirror_.record(std::string(kFailover)) != nullptr;
    if (!still_there && view->led_by(waiting.old_leader))
        return CommandAnswer{503,
                             fmt::format("{} failed{}", kind_in_capitals(waiting.request),
                                         state_.leads() ? ": " + state_.request_refusal : ""),
                             Reason::attempt_failed};
    if (clock_.now() >= waiting.until)
        return CommandAnswer{503,
                             fmt::format("{} status unknown after {}; check the member list",
                                         kind_in_capitals(waiting.request), to_text(patience_of(state_))),
                             Reason::attempt_failed};
    return std::nullopt;
}

void Switchovers::cancel(Answer answer) {
    auto view = mirror_.view();
    std::string key(kFailover);
    if (!view || !view->failover || !view->failover->scheduled_at)
        return answer({404, "no pending scheduled switchover"});
    if (mirror_.writing(key)) return answer({409, "another request is being written"});
    mirror_.write({key, IfRevision{view->failover->modified}, std::nullopt, {}}, kWriteLimit,
                  [answer = std::move(answer)](Result<Revision> result) mutable {
                      answer(result ? CommandAnswer{200, "scheduled switchover deleted"}
                                    : CommandAnswer{409, "cannot delete the scheduled switchover: " +
                                                             result.error().message});
                  });
}

}  // namespace pgherd::agent
