#include "gateway/main/cluster_watch.h"

#include <algorithm>

namespace pgherd::gateway {
namespace {

constexpr Duration kCalm = std::chrono::seconds(1);  // without news, before it changes agents by choice
constexpr Duration kWhileStale = std::chrono::seconds(5);
constexpr Duration kAgentAnswer = std::chrono::seconds(1);

std::uint32_t leading_timeline(const api::ClusterSnapshot& cluster) {
    const api::ClusterMember* leader = cluster.leader();
    return leader ? leader->timeline.value_or(0) : 0;
}

// A primary that has been promoted, or a standby leader that runs.
bool has_working_leader(const api::ClusterSnapshot& cluster) {
    const api::ClusterMember* leader = cluster.leader();
    return cluster.primary || (leader && leader->role == api::ListedRole::standby_leader && leader->runs());
}

int weight(api::Change change) {
    return change == api::Change::config ? 3 : change == api::Change::other ? 2 : change != api::Change::none;
}

}  // namespace

ClusterWatch::ClusterWatch(EventLoop& loop, const CtlConfig& ctl, std::function<void(api::Change)> changed)
    : loop_(loop),
      changed_(std::move(changed)),
      agents_(loop, ctl, [this](const ServerEvent& event) { heard(event); }) {}

void ClusterWatch::configure(const CtlConfig& ctl, const std::vector<std::string>& seeds) {
    agents_.use_credentials(ctl);
    seeds_.clear();
    // A member publishes the URL of one route.
    for (const std::string& seed : seeds)
        seeds_.push_back(std::ranges::count(seed, '/') > 2 ? seed : seed + "/patroni");
    agents_.follow(agent_urls(false));
}

void ClusterWatch::check_agent() {
    if (!agents_.events().connected()) return agents_.events().retry_now();
    if (std::exchange(is_checking_, true)) return;
    const std::string url = agents_.events().url();
    const Instant began = boottime_now();
    agents_.call("GET", url, "liveness", {}, began + kAgentAnswer,
                 [this, url, began, heard = events_heard_](const Result<HttpClientResponse>& answer) {
                     is_checking_ = false;
                     EventReader& events = agents_.events();
                     if (!events.connected() || events.url() != url) return;
                     if (!answer) return events.leave();
                     // The answer can overtake the events that have piled up while this process stalled.
                     if (events_heard_ == heard && !heard_.stale) confirmed_at_ = began;
                 });
}

void ClusterWatch::heard(const ServerEvent& event) {
    ++events_heard_;
    const api::Change change = api::apply_event(heard_, event.type, event.data);
    if (weight(change) <= weight(change_)) return;
    if (std::exchange(change_, change) == api::Change::none) loop_.clock().post([this] { settle(); });
}

bool ClusterWatch::is_outdated(const api::ClusterSnapshot& other) const {
    const std::uint32_t timeline = leading_timeline(other);
    return other.lock_holder != cluster_.lock_holder && timeline != 0 && has_working_leader(other) &&
           timeline < leading_timeline(cluster_);
}

void ClusterWatch::settle() {
    const api::Change change = std::exchange(change_, api::Change::none);
    const bool is_snapshot = change == api::Change::config;
    const bool doubtful = heard_.stale || (is_snapshot && is_outdated(heard_));
    if (doubtful && ++agents_left_ < agent_urls(false).size()) return agents_.events().leave();
    if (!doubtful) agents_left_ = 0;
    cluster_ = heard_;
    if (change != api::Change::positions) {
        agents_.follow(agent_urls(false));
        calm_ =
            loop_.clock().call_at(after(cluster_.stale ? kWhileStale : kCalm), [this] { choose_agent(); });
    }
    changed_(change);
}

std::vector<std::string> ClusterWatch::agent_urls(bool only_standbys) const {
    std::vector<std::string> urls;
    for (const api::ClusterMember& member : cluster_.members)
        if (!member.leads() && !member.stopping && member.runs()) urls.push_back(member.api_url);
    if (only_standbys) return urls;
    const auto add = [&](const std::string& url) {
        if (!url.empty() && std::ranges::count(urls, url) == 0) urls.push_back(url);
    };
    for (const api::ClusterMember& member : cluster_.members) add(member.api_url);
    std::ranges::for_each(seeds_, add);
    return urls;
}

// follow() stays with the current agent if that is in the list.
void ClusterWatch::choose_agent() {
    if (cluster_.stale) {
        agents_left_ = 0;
        return agents_.events().leave();
    }
    if (cluster_.handing_over || !has_working_leader(cluster_)) return;
    if (const auto standbys = agent_urls(true); !standbys.empty()) agents_.follow(standbys);
    agents_.follow(agent_urls(false));
}

}  // namespace pgherd::gateway
