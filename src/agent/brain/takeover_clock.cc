#include "agent/brain/takeover_clock.h"

#include <algorithm>
#include <variant>

namespace pgherd::agent {
namespace {

void mark(std::optional<Instant>& moment, Instant now) {
    if (!moment) moment = now;
}

// The same for something that may have been a false alarm.
void mark_while(bool holds, std::optional<Instant>& moment, Instant now) {
    if (!holds) moment.reset();
    if (holds) mark(moment, now);
}

bool takes_over(const ha::Decision& decision) {
    return std::ranges::any_of(decision.actions, [](const ha::Action& action) {
        return std::holds_alternative<ha::TakeOverLock>(action);
    });
}

bool promotes(const ha::Observation& seen) {
    return seen.running && seen.running->operation == ha::Operation::promote;
}

}  // namespace

// A silent leader may be replaced before its lock is free.
void TakeoverClock::watch_leader(const AgentState& state) {
    const ha::Observation& seen = state.seen;
    const bool hears = seen.pg.streaming() && seen.pulse != ha::Pulse::silent;
    marks_ = {.silent = marks_.silent, .noticed = marks_.noticed};
    mark_while(seen.pg.standby() && !hears, marks_.silent,
               seen.pulse == ha::Pulse::silent ? seen.leader_heard : seen.now);
    mark_while(takes_over(state.decision), marks_.noticed, seen.now);
}

void TakeoverClock::see(AgentState& state) {
    const ha::Observation& seen = state.seen;
    if (!seen.cluster) return;
    if (seen.cluster->unlocked()) {
        marks_ = {.silent = marks_.silent, .noticed = marks_.noticed};
        if (seen.pg.standby()) mark(marks_.noticed, seen.now);
        return;
    }
    if (!seen.cluster->led_by(state.config.name)) return watch_leader(state);
    if (!marks_.noticed || !state.leads()) return;
    mark(marks_.chosen, seen.now);
    if (promotes(seen) || seen.pg.primary()) mark(marks_.fenced, seen.now);
    if (!seen.pg.primary()) return;
    mark(marks_.promoted, seen.now);
    const Member* self = seen.cluster->member(state.config.name);
    if (!self || !self->takes_writes()) return;
    add(marks_, state);
    marks_ = {};
}

void TakeoverClock::add(const Marks& marks, AgentState& state) {
    state.takeovers["notice"].add(*marks.noticed - marks.silent.value_or(*marks.noticed));
    state.takeovers["choose"].add(*marks.chosen - *marks.noticed);
    state.takeovers["fence"].add(*marks.fenced - *marks.chosen);
    state.takeovers["promote"].add(*marks.promoted - *marks.fenced);
    state.takeovers["route"].add(state.seen.now - *marks.promoted);
}

}  // namespace pgherd::agent
