#include "agent/brain/questions.h"

#include <utility>

#include <fmt/format.h>

namespace pgherd::agent {

namespace {

constexpr std::string_view kAsCandidate = "?candidate=yes";
constexpr std::string_view kAsPrimary = "?fresh=yes";

// An answer from another member, which has got the address meanwhile, is no answer.
template <class Answer>
Result<Answer> from_whom_was_asked(const PeerIdentity& asked, Result<Answer> answer) {
    if (!answer || asked.may_be(answer->from)) return answer;
    return fail(ErrorCode::unavailable, "its address belongs to " + to_string(answer->from) + " now");
}

// Any other error means that the member has answered something, if only incompletely.
bool silent(const Error& error) {
    return error.code == ErrorCode::unavailable || error.code == ErrorCode::timeout;
}

}  // namespace

Questions::Questions(std::string cluster, Peers& peers, Postgres& postgres, Clock& clock, Log& log,
                     std::function<void()> changed)
    : cluster_(std::move(cluster)),
      peers_(peers),
      postgres_(postgres),
      clock_(clock),
      log_(log),
      changed_(std::move(changed)) {}

PeerIdentity Questions::whom(const MemberName& name, const ClusterView& view) const {
    return {name, cluster_, view.initialize.value_or(SystemId())};
}

void Questions::ask_peers(const ClusterView& view, const std::vector<MemberName>& members, Duration limit,
                          Asker asker, const std::map<MemberName, std::string>& recalled) {
    if (asking()) return;
    round_ = {.asked = clock_.now(), .complete = false, .answers = {}};
    std::uint64_t number = ++round_number_;
    for (const MemberName& name : members) {
        std::string url = recalled.contains(name) ? recalled.at(name) : "";
        if (view.failsafe.contains(name)) url = view.failsafe.at(name);
        if (const Member* member = view.member(name))
            url = member->api_url;
        else if (url.empty())
            continue;
        round_.answers[name] = {};
        ++outstanding_;
        if (asker != Asker::other) url += asker == Asker::candidate ? kAsCandidate : kAsPrimary;
        peers_.ask(url, clock_.now() + limit,
                   scope_.bind([this, number, era = view.era.number,
                                asked = whom(name, view)](Result<PeerStatus> result) {
                       answered(number, era, asked, from_whom_was_asked(asked, std::move(result)));
                   }));
    }
    if (outstanding_ == 0) {
        round_.complete = true;
        clock_.post(scope_.bind([this] { changed_(); }));
    }
}

void Questions::forget_answers() {
    ++round_number_;
    outstanding_ = 0;
    round_ = {};
    settled_leader_ = Revision();
    upstream_.reset();
}

void Questions::answered(std::uint64_t round, std::int64_t era, const PeerIdentity& asked,
                         const Result<PeerStatus>& result) {
    if (round != round_number_) return;
    const bool newer_config = result && hear && hear(result->recalls);
    if (round != round_number_) return changed_();  // what it recalls has shown that the store has gone back
    ha::PeerAnswer& answer = round_.answers[asked.name];
    answer.reachable = result.has_value();
    if (result) {
        answer.in_recovery = result->in_recovery;
        answer.position = result->position;
        answer.replayed = result->replayed;
        answer.replay_held = result->replay_held;
        answer.lacks_slots = result->lacks_slots;
        answer.wal_unverified = result->wal_unverified;
        answer.nofailover = result->nofailover;
        answer.priority = result->failover_priority;
        answer.watchdog_failed = result->watchdog_failed;
        answer.room = result->room;
        answer.failsafe_bound = result->failsafe_bound;
        answer.failsafe_unsure = result->failsafe_unsure;
        answer.era = result->era;
        answer.recalls = !result->recalls.empty() && !result->recalls.names_only;
        answer.newer_config = newer_config;
        if (result->era.value_or(era) == era) {
            answer.misses = result->misses;
            answer.left = result->left;
        }
    } else {
        log_.info("peer-silent",
                  fmt::format("{} is unreachable: {}", asked.name.text(), result.error().message));
    }
    round_.complete = --outstanding_ == 0;
    changed_();
}

void Questions::ask_failsafe(const ClusterView& view, const std::vector<MemberName>& members,
                             const FailsafeMessage& message, Duration limit) {
    Instant until = failsafe_round_until_ = clock_.now() + message.ttl;
    for (const MemberName& name : members) {
        auto url = view.failsafe.find(name);
        if (url == view.failsafe.end() || !confirming_.insert(name).second) continue;
        FailsafeMessage to_member = message;
        to_member.to = whom(name, view);
        ask_who_hears(url->second, std::move(to_member), until, clock_.now() + limit);
    }
    if (members.empty()) clock_.post(scope_.bind([this] { changed_(); }));
}

// A member that confirms this leader does not lead itself for the leader's ttl. If its answer cannot reach
// this leader, that would only hold up the next one. So a member is asked to confirm only after it has
// answered an ordinary question.
void Questions::ask_who_hears(const std::string& url, FailsafeMessage message, Instant until,
                              Instant deadline) {
    peers_.ask(url, deadline,
               scope_.bind([this, outage = failsafe_number_, url, message = std::move(message), until,
                            deadline](Result<PeerStatus> heard) mutable {
                   if (outage != failsafe_number_) return;
                   PeerIdentity asked = message.to;
                   heard = from_whom_was_asked(asked, std::move(heard));
                   if (!heard && silent(heard.error()))
                       return confirmed(asked, until, std::unexpected(std::move(heard).error()));
                   peers_.failsafe(url, std::move(message), deadline,
                                   scope_.bind([this, outage, asked, until](Result<FailsafeAnswer> result) {
                                       if (outage == failsafe_number_)
                                           confirmed(asked, until,
                                                     from_whom_was_asked(asked, std::move(result)));
                                   }));
               }));
}

// A member of Patroni confirms without telling its name. That is enough when all members have to confirm (see
// agent/ha/failsafe.h), but it does not count as the confirmation of a voter.
void Questions::confirmed(const PeerIdentity& asked, Instant until, const Result<FailsafeAnswer>& result) {
    const MemberName& member = asked.name;
    confirming_.erase(member);
    if (result) {
        vetoes_.erase(member);
        failsafe_positions_[member] = result->position;
        const bool named = !result->from.name.empty();
        confirmations_[member] = {.until = until, .counts = named && !result->voted};
    } else {
        bool refused = result.error().code == ErrorCode::conflict;
        log_.warning(refused ? "failsafe-refused" : "failsafe-silent",
                     member.text() + ": " + result.error().message);
        if (refused) vetoes_.insert(member);
    }
    changed_();
}

void Questions::forget_failsafe() {
    ++failsafe_number_;
    confirming_.clear();
    confirmations_.clear();
    vetoes_.clear();
    failsafe_positions_.clear();
    failsafe_round_until_ = Instant{};
}

void Questions::ask_if_settled(const ClusterView& view, Duration limit) {
    const Member* leader = view.leader_member();
    if (!leader || clock_.now() < ask_if_settled_at_) return;
    ask_if_settled_at_ = clock_.now() + std::chrono::seconds(1);
    peers_.ask(leader->api_url, clock_.now() + limit,
               scope_.bind([this, asked = whom(leader->name, view), era = view.era.number,
                            leadership = view.leader->modified](Result<PeerStatus> result) {
                   result = from_whom_was_asked(asked, std::move(result));
                   if (!result || result->era != era || result->settled != leadership) return;
                   settled_leader_ = leadership;
                   changed_();
               }));
}

void Questions::ask_upstream(const MemberName& member, const Upstream& upstream, Revision leadership,
                             Duration limit) {
    if (asking_upstream_) return;
    asking_upstream_ = true;
    postgres_.upstream_history(
        upstream, clock_.now() + limit,
        scope_.bind([this, member, leadership](Result<UpstreamHistory> result) {
            asking_upstream_ = false;
            ha::UpstreamAnswer answer{.member = member, .leader_revision = leadership, .at = clock_.now()};
            answer.ok = result.has_value();
            if (result) {
                answer.system_id = result->system_id;
                answer.timeline = result->timeline;
                answer.position = result->position;
                answer.in_recovery = result->in_recovery;
                answer.switchpoints = std::move(result->switchpoints);
                answer.continues_own_wal = result->continues_own_wal;
                answer.own_commits_on = result->own_commits_on;
            } else {
                answer.silent = silent(result.error());
                answer.error = result.error().message;
                log_.info("upstream-silent",
                          fmt::format("cannot fetch the timeline history of {}: {}",
                                      member.empty() ? "the source" : member.text(), answer.error));
            }
            upstream_ = std::move(answer);
            changed_();
        }));
}

}  // namespace pgherd::agent
