#include "agent/brain/address_watch.h"

#include <algorithm>

#include <fmt/format.h>

namespace pgherd::agent {

namespace {

constexpr Duration kAddressAnswers = std::chrono::seconds(2);
// Nothing but a question reveals a new firewall rule, so an address that has answered is asked again.
constexpr Duration kAfterAnAnswer = std::chrono::seconds(20);
constexpr Duration kAfterSilence = std::chrono::seconds(1);

}  // namespace

void AddressWatch::see_postgres(const PostgresState& pg) {
    if (found_) return;
    found_ = pg.postmaster == Postmaster::stopped ? Found::nothing
             : pg.standby_configured              ? Found::standby
                                                  : Found::primary;
}

void AddressWatch::see(AgentState& state, bool lock_is_anothers) {
    // A copy stays out, or it would take the original's place with older data as soon as that one restarts.
    if (!state.seen.cluster || state.seen.displaced) return;
    watch_others(state);
    watch_self(state, lock_is_anothers);
}

void AddressWatch::watch_others(AgentState& state) {
    const ClusterView& view = *state.seen.cluster;
    Reaches& reaches = state.seen.reaches;
    reaches.clear();
    const bool led_before = std::exchange(led_, view.led_by(state.config.name));
    if (!led_) return watched_.clear();
    for (const auto& [name, member] : view.members) {
        if (name == state.config.name || member.agent_id.empty()) continue;
        Watched& watched = watched_[name];
        if (watched.agent_id != member.agent_id)
            watched = {.agent_id = member.agent_id, .joined = led_before, .answered_at = watched.answered_at};
        if (clock_.now() >= watched.due) ask(member, watched);
        if (!watched.silent_since) {
            if (!watched.has_answered) reaches[name] = Reach::unknown;
            continue;
        }
        const bool lasts = clock_.now() - *watched.silent_since >= state.seen.config.ttl;
        // The record of a dead agent would have expired by now. So the address has failed, and silence after
        // the agent's next start is no sign of a copy.
        if (lasts && watched.has_answered) watched.answered_at.clear();
        if (watched.joined && !watched.has_answered)
            reaches[name] =
                lasts && watched.answered_at == member.api_url ? Reach::moved : Reach::unreachable;
        else
            reaches[name] = lasts ? Reach::unreachable : Reach::silent;
    }
}

void AddressWatch::ask(const Member& member, Watched& watched) {
    watched.due = Instant::max();
    const auto answered = [this, name = member.name, id = member.agent_id,
                           url = member.api_url](const Result<PeerAgent>& answer) {
        const auto found = watched_.find(name);
        if (found == watched_.end() || found->second.agent_id != id) return;
        Watched& now = found->second;
        const bool is_there = answer && answer->id == id;
        now.due = clock_.now() + (is_there ? kAfterAnAnswer : kAfterSilence);
        if (is_there) {
            const bool is_news = !now.has_answered || now.silent_since;
            now.has_answered = true;
            now.answered_at = url;
            now.silent_since.reset();
            if (is_news) changed_();
        } else if (!now.silent_since) {
            now.silent_since = clock_.now();
            log_.info("address-silent",
                      fmt::format("{} does not respond at {}: {}", name.text(), url,
                                  answer ? "another agent responds there" : answer.error().message));
            changed_();
        }
    };
    peers_.identify(member.api_url, clock_.now() + kAddressAnswers, scope_.bind(answered));
}

void AddressWatch::watch_self(AgentState& state, bool lock_is_anothers) {
    ha::Observation& seen = state.seen;
    const MemberName& self = state.config.name;
    if (const Member* leader = seen.cluster->leader_member(); leader && !led_)
        listed_ = std::ranges::count(leader->unreachable, self.text()) > 0;
    // A record by another agent is usually that of this one's predecessor, which no longer answers.
    const Member* record = seen.cluster->member(self);
    const bool by_another = record && record->agent_id != state.agent_id;
    if (by_another) {
        other_writer_ = record->agent_id;
        writer_is_elsewhere_ =
            !record->api_url.contains("//" + to_string(state.config.restapi.connect_address));
    }
    const bool is_confirmed = at_own_address_ == state.agent_id;
    const bool matters = by_another || lock_is_anothers || (!listed_ && seen.cluster->unlocked());
    if (!is_confirmed && matters && clock_.now() >= own_due_) ask_own_address(state);
    seen.unreachable = listed_.value_or(!is_confirmed);
    seen.displaced = other_writer_ && at_own_address_ == other_writer_;
    if (!lock_is_anothers) found_ = Found::nothing;
    const bool inherits = found_ == Found::primary || (found_ == Found::standby && state.standby_cluster());
    seen.lock_disputed = lock_is_anothers && !inherits && (!is_confirmed || writer_is_elsewhere_);
}

void AddressWatch::ask_own_address(const AgentState& state) {
    own_due_ = Instant::max();
    const auto answered = [this, name = state.config.name,
                           scope = state.config.scope](const Result<PeerAgent>& answer) {
        own_due_ = clock_.now() + kAfterSilence;
        const bool has_our_name = answer && answer->member.name == name && answer->member.scope == scope;
        const auto found = has_our_name ? std::optional(answer->id) : std::nullopt;
        if (std::exchange(at_own_address_, found) != found) changed_();
    };
    peers_.identify(state.config.restapi.url(), clock_.now() + kAddressAnswers, scope_.bind(answered));
}

}  // namespace pgherd::agent
