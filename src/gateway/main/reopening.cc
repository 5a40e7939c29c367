#include "gateway/main/reopening.h"

#include <algorithm>
#include <climits>

#include "gateway/session/link.h"
#include "lib/base/text.h"

namespace pgherd::gateway {
namespace {

using namespace std::chrono_literals;

constexpr Duration kOwnLogin = 15s;  // in a new cluster, a steward has to create it first
constexpr Duration kPromotion = 5s;  // after this, the sessions find out by themselves
constexpr Duration kAllSessions = 60s;
constexpr Duration kNextSession = 3s;
// Concurrent logins share the processors, so each one delays the first to finish.
constexpr Duration kPerConcurrentLogin = 20ms;
constexpr Duration kPeerListeners = kOwnListeners + 1s;
constexpr Duration kLookAgain = 5ms;
constexpr Duration kSuspectPeer = 100ms;
constexpr Duration kPeerAnswer = 500ms;

// If the server refuses the gateway for good, clients should get an error instead of waiting.
asio::awaitable<bool> reach_primary(const Reopening& reopening) {
    const Instant patience = after(kOwnLogin);
    for (Duration pause = 10ms; reopening.is_current(); pause = std::min<Duration>(2 * pause, 500ms)) {
        const Status reached = co_await reopening.directory.probe(reopening.primary);
        if (reached || sql::refused_as_full(reached.error())) co_return true;
        // A steward may be about to create the poolers' role. For an application's gateway, only a wrong
        // password is worth waiting out, as its file may be about to be replaced.
        const bool is_temporary = !reopening.is_for_application || reached.error().code == ErrorCode::denied;
        if (!is_outage(reached.error()) && (!is_temporary || boottime_now() >= patience)) co_return true;
        co_await pause_for(pause);
    }
    co_return false;
}

asio::awaitable<void> wait_for_none(const Reopening& reopening, int Census::* count, Instant deadline) {
    while (reopening.is_current() && reopening.board.census().*count > 0 && boottime_now() < deadline)
        co_await reopening.census_changed.wait(deadline);
}

asio::awaitable<bool> is_running(api::GatewayPeer peer) {
    const auto waker = std::make_shared<Waker>(co_await asio::this_coro::executor);
    waker->set_deadline(after(kPeerAnswer));
    co_return (co_await Link::connect(waker, {peer.host, peer.port})).has_value();
}

asio::awaitable<void> wait_for_peers(const Reopening& reopening, OwnSession& session) {
    const Instant deadline = after(kPeerListeners);
    for (const api::GatewayPeer& peer : reopening.peers) {
        for (Instant check_at = after(kSuspectPeer); reopening.is_current() && boottime_now() < deadline;) {
            const auto ready = co_await session.query(
                "SELECT FROM pg_stat_get_activity(NULL), pg_get_userbyid(usesysid) usename WHERE "
                "application_name = $1 AND "
                "(usename::text = $2 OR starts_with(usename, 'pgherd_pooler'))",
                {OwnSession::application_name(peer.name, true), peer.user});
            if (ready && !ready->rows.empty()) break;
            if (peer.port != 0 && boottime_now() >= check_at) {
                if (!co_await is_running(peer)) break;
                check_at = after(kSuspectPeer);
            }
            co_await pause_for(kLookAgain);
        }
    }
}

}  // namespace

asio::awaitable<bool> wait_until_promoted(Reopening reopening) {
    if (!co_await reach_primary(reopening)) co_return false;
    const std::shared_ptr<OwnSession> session = reopening.directory.session_on(reopening.primary);
    const Instant patience = after(kPromotion);
    while (reopening.is_current() && !reopening.standby_cluster && boottime_now() < patience) {
        const Instant asked = boottime_now();
        const auto server = co_await session->query(
            "SELECT pg_is_in_recovery() AS recovers, "
            "ceil(1000 * extract(epoch FROM clock_timestamp() - pg_postmaster_start_time()))::int8 AS age");
        if (!server || !reopening.is_current()) break;
        if (server->at(0, "recovers") != "t") {
            // No agent may have been reachable while it was down.
            if (const auto age = parse_int(server->at(0, "age")); age && *age >= 0)
                reopening.was_unpromoted(asked - std::chrono::milliseconds(*age));
            break;
        }
        reopening.was_unpromoted(asked);
        co_await pause_for(kLookAgain);
    }
    co_return reopening.is_current();
}

asio::awaitable<bool> wait_until_open(Reopening reopening) {
    const Instant began = boottime_now();
    const std::shared_ptr<OwnSession> session = reopening.directory.session_on(reopening.primary);
    co_await wait_for_none(reopening, &Census::parked_listeners, began + kOwnListeners);
    if (!reopening.is_current()) co_return false;
    // Without its own session, this gateway and its peers wait for each other until their time is up.
    static_cast<void>(co_await session->show_ready());
    co_await wait_for_peers(reopening, *session);
    // Running sessions would starve the remaining logins. So all sessions are held until those with a request
    // are back, or until their number has stopped falling.
    Instant deadline;
    for (int fewest = INT_MAX; reopening.is_current(); co_await reopening.census_changed.wait(deadline)) {
        const int parked = reopening.board.census().urgent;
        if (parked < fewest) deadline = after(kNextSession + parked * kPerConcurrentLogin);
        fewest = std::min(fewest, parked);
        if (parked == 0 || boottime_now() >= deadline) break;
    }
    co_return reopening.is_current();
}

asio::awaitable<bool> wait_until_moved(Reopening reopening) {
    co_await wait_for_none(reopening, &Census::parked, after(kAllSessions));
    co_return reopening.is_current();
}

}  // namespace pgherd::gateway
