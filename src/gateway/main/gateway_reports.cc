// What the gateway tells the agents, and what it learns from their answers.
#include <fmt/format.h>

#include "gateway/main/gateway.h"
#include "gateway/session/backend.h"
#include "lib/base/text.h"
#include "lib/eventloop/resolve.h"

namespace pgherd::gateway {
namespace {

constexpr Duration kAskForPeers = std::chrono::milliseconds(100);  // anybody can announce a peer
constexpr Duration kNoProgress = std::chrono::seconds(1);
constexpr Duration kWhileBusy = std::chrono::milliseconds(200);
constexpr Duration kTroubleCounts = std::chrono::seconds(10);

}  // namespace

void Gateway::use_credentials() {
    CtlConfig ctl = settings_.config.ctl;
    if (const std::string& password = report_password_.text(); !password.empty()) {
        ctl.username = settings_.config.user;
        ctl.password = password;
    }
    watch_.configure(ctl, settings_.config.members);
}

void Gateway::password_derived(const std::string& member, const Status& outcome) {
    if (!outcome) return report_failed(member, outcome.error());
    use_credentials();
    reporter_.repeat();
    report();
}

// A mistake in an application's gateway would otherwise show only at the next switchover.
void Gateway::report_failed(const std::string& leader, const Error& error) {
    if (error.code == ErrorCode::denied && settings_.is_for_application() && !was_accepted_) {
        outcome_ = std::unexpected(error);
        return loop_.stop();
    }
    if (std::exchange(report_trouble_, error.message) != error.message)
        log_.warning("report-failed", fmt::format("{} will not wait for this gateway before a switchover: {}",
                                                  leader, error.message));
}

void Gateway::census_changed() {
    if (census_is_new_.exchange(true)) return;
    loop_.post([this] {
        census_is_new_ = false;
        census_changed_.notify();
        keep_checking_agent();
        if (board_.take_new_peer() && !peers_timer_)
            peers_timer_ = loop_.clock().call_at(after(kAskForPeers), [this] {
                reporter_.repeat();
                report();
                peers_timer_.reset();
            });
        if (view_.routes.preparing || !view_.routes.stopping.empty()) return update_routes();
        report();
    });
}

// Failures are normal while there is no primary, and for a moment afterwards. A standby cluster has only the
// roles of its source.
std::string Gateway::trouble() {
    const bool fails = primary_ && !view_.routes.standby_cluster && !directory_.trouble().empty();
    troubled_since_ = fails ? std::min(troubled_since_, boottime_now()) : Instant::max();
    return fails && boottime_now() - troubled_since_ >= kTroubleCounts ? directory_.trouble() : "";
}

// `drain` limits transactions. Idle sessions are waited for as long as reading them back makes progress. An
// upgrade stops all members at once, and only the leader waits, so all stopping members count.
bool Gateway::awaits_sessions(const Census& census) {
    int awaited = 0;
    bool drained = true;
    for (const auto& [member, count] : census.awaited) {
        if (!view_.routes.stopping.contains(member)) continue;
        awaited += count;
        drained = drained && router_.has_drained(member);
    }
    if (std::exchange(awaited_, awaited) != awaited) progress_at_ = boottime_now();
    return awaited > 0 && (!drained || boottime_now() < progress_at_ + kNoProgress);
}

void Gateway::report() {
    const Census census = board_.census();
    const Routes& routes = view_.routes;
    api::GatewayReport common = board_.counters();
    common.name = settings_.config.name;
    common.port = stopping_since_ ? 0 : settings_.config.listen.port;
    common.listens = census.listeners > 0;
    common.trouble = trouble();
    common.warning = board_.recent_refusal();
    common.clients = static_cast<std::uint64_t>(census.clients);
    common.waiting = static_cast<std::uint64_t>(census.waiting);
    common.move = move_;
    for (const auto& [member, count] : census.sessions) informed_.insert(member);
    const bool awaits = awaits_sessions(census);
    if ((awaits || (routes.preparing && !router_.is_prepared())) && !busy_timer_)
        busy_timer_ = loop_.clock().call_at(after(kWhileBusy), [this] {
            const Timer fired = std::move(busy_timer_);
            reporter_.repeat();
            report();
        });
    const bool finished = stopping_since_ && census.clients == 0 && (census.logins == 0 || view_.closing);
    const bool is_silent = finished || report_password_.is_missing();
    Reporter::Reports reports;
    for (const api::ClusterMember& member : watch_.cluster().members) {
        if (is_silent || member.api_url.empty() || !(member.leads() || informed_.contains(member.name)))
            continue;
        api::GatewayReport& report = reports[member.api_url] = common;
        const bool stops = routes.stopping.contains(member.name),
                   prepares = routes.preparing && member.leads();
        report.ready = stops && !awaits;
        report.prepared = prepares && router_.is_prepared();
        report.busy = (stops && awaits) || (prepares && !router_.is_prepared());
        if (prepares && member.dry_run) report.forecast = board_.forecast(member.name);
    }
    reporter_.update(reports);
    if (finished && reporter_.finished()) loop_.stop();
}

void Gateway::answered(const std::string& api_url, Result<api::GatewayAnswer> answer) {
    if (stopping_since_) report();
    const api::ClusterMember* leader = watch_.cluster().leader();
    if (view_.closing || !leader || leader->api_url != api_url) return;
    // A new leader has not heard from all gateways yet, and the former one's list says whom to wait for.
    const bool counts = view_.open || view_.routes.stopping.contains(leader->name);
    const bool is_denied = !answer && answer.error().code == ErrorCode::denied;
    // The agent of a leader that stops may exit before the next one leads.
    if (counts && (answer || is_denied || view_.open)) is_known_ = answer.has_value();
    if (is_denied && settings_.is_for_application()) return report_password_.renew_after_refusal();
    if (!answer) return report_failed(leader->name, answer.error());
    report_trouble_.clear();
    was_accepted_ = true;
    if (!answer->login.empty() && !settings_.is_for_application()) directory_.learn_login(answer->login);
    if (!counts) return;
    peers_ = std::move(answer->peers);
    view_.peers.clear();
    for (const api::GatewayPeer& peer : peers_)
        if (peer.port != 0 && !settings_.is_for_application()) view_.peers.push_back({peer.host, peer.port});
    if (!std::exchange(introduced_, true))
        for (const Endpoint& peer : view_.peers) tasks_.spawn(send_cancel(peer, {.forwarded = true}));
    publish();
}

void Gateway::tick() {
    tick_timer_ = loop_.clock().call_at(after(api::kGatewayReportInterval), [this] { tick(); });
    if (!published_)
        return log_.warning("no-cluster", "none of the members' REST APIs is reachable: " +
                                              join(settings_.config.members, ", "));
    directory_.close_unused(view_.routes.leader ? view_.routes.leader->member : "");
    if (const std::string why = trouble(); !why.empty()) log_.error("trouble", why);
    // It also finds out that it is cut off before a client does.
    if (primary_ && (troubled_since_ != Instant::max() || !is_loopback(primary_->address.host)))
        tasks_.spawn(probe(*primary_));
    watch_.check_agent();
    report_password_.obtain_if_missing();
    informed_.clear();
    reporter_.repeat();
    report();
}

}  // namespace pgherd::gateway
