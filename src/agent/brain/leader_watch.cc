#include "agent/brain/leader_watch.h"

#include <algorithm>
#include <utility>

namespace pgherd::agent {

using namespace std::chrono_literals;

namespace {

constexpr Duration kShortestLimit = 750ms;  // three signs of life
constexpr Duration kLongestLimit = 3s;
constexpr Duration kAgain = 250ms;    // after an attempt to listen has failed …
constexpr Duration kMuchLater = 10s;  // … because this agent gives no signs of life
constexpr Duration kHeldUp = 100ms;   // a timer that is so late was held up by this machine
constexpr double kForget = 0.998;     // of a gap with each sign: half of it in a minute and a half

}  // namespace

void LeaderWatch::attend(const std::string& api_url) {
    if (api_url == api_url_) return;
    api_url_ = api_url;
    listening_.reset();
    look_.reset();
    again_.reset();
    longest_gap_ = {};
    refused_ = false;
    pulse_ = ha::Pulse::heard;
    heard_at_ = clock_.now();
    if (api_url_.empty()) return;
    connect();
    look_at(heard_at_ + limit());
}

void LeaderWatch::connect() {
    connected_ = false;
    again_.reset();
    listening_ = peers_.listen(api_url_, [this] { heard(); }, [this](const Status& how) { ended(how); });
}

Duration LeaderWatch::limit() const {
    return std::clamp<Duration>(2 * longest_gap_ + kAgain, kShortestLimit, kLongestLimit);
}

void LeaderWatch::heard() {
    const Instant now = clock_.now();
    const auto decayed = Duration(static_cast<Duration::rep>(double(longest_gap_.count()) * kForget));
    if (connected_) longest_gap_ = std::max(decayed, now - heard_at_);
    connected_ = true;
    refused_ = false;
    heard_at_ = now;
    set(ha::Pulse::heard);
    look_at(now + limit() / 2);
}

void LeaderWatch::ended(const Status& how) {
    const bool mute = !how && how.error().code == ErrorCode::invalid;
    const bool nobody_there = !how && how.error().code == ErrorCode::unavailable && !connected_;
    if (mute) {
        look_.reset();
        set(ha::Pulse::heard);
    }
    refused_ = nobody_there;
    if (nobody_there) set(ha::Pulse::silent);
    // A connection that has broken is made again at once: that tells whether the agent is there.
    const Duration pause = mute ? kMuchLater : connected_ ? Duration::zero() : kAgain;
    again_ = clock_.call_at(clock_.now() + pause, scope_.bind([this] { connect(); }));
}

void LeaderWatch::look_at(Instant when) {
    look_due_ = when;
    look_ = clock_.call_at(when, scope_.bind([this] { look(); }));
}

void LeaderWatch::look() {
    const Instant now = clock_.now();
    // Signs of life may have come meanwhile and not have been read yet.
    if (now - look_due_ > kHeldUp) heard_at_ = now;
    const Duration silence = now - heard_at_;
    if (silence >= limit()) return set(ha::Pulse::silent);
    if (silence >= limit() / 2 && pulse_ == ha::Pulse::heard) set(ha::Pulse::missed);
    look_at(heard_at_ + (pulse_ == ha::Pulse::heard ? limit() / 2 : limit()));
}

void LeaderWatch::set(ha::Pulse pulse) {
    if (std::exchange(pulse_, pulse) == pulse) return;
    if (pulse == ha::Pulse::silent) log_.warning("leader-silent", "no heartbeat from the leader's agent");
    if (pulse == ha::Pulse::heard) log_.info("leader-heard", "receiving heartbeats from the leader's agent");
    changed_();
}

}  // namespace pgherd::agent
