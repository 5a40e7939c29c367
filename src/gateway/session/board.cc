#include "gateway/session/board.h"

#include <algorithm>

namespace pgherd::gateway {
namespace {

constexpr Duration kRefusalIsShown = std::chrono::minutes(10);

void add_to(std::map<std::string, int>& counts, const std::string& member, int sign) {
    if ((counts[member] += sign) == 0) counts.erase(member);
}

void add_move(api::SessionCounts& counts, std::optional<api::SessionLoss> loss) {
    ++(loss ? counts.ended[std::string(to_string(*loss))] : counts.moved);
}

}  // namespace

void Board::add(const Presence& presence, int sign) {
    census_.clients += sign * presence.client;
    census_.waiting += sign * presence.waiting;
    census_.parked += sign * presence.parked;
    census_.urgent += sign * (presence.parked && presence.urgent);
    census_.slow += sign * presence.slow;
    census_.listeners += sign * presence.listens;
    census_.parked_listeners += sign * (presence.parked && presence.listens);
    if (!presence.member.empty()) add_to(census_.sessions, presence.member, sign);
    if (presence.awaited) add_to(census_.awaited, presence.member, sign);
    if (presence.awaited && !presence.prepared) add_to(census_.unprepared, presence.member, sign);
}

bool Board::change(const Presence& from, const Presence& to) {
    {
        const std::scoped_lock lock(mutex_);
        const bool arrives = to.awaited && !(from.awaited && from.member == to.member);
        if (arrives && stopping_.contains(to.member)) return false;
        if (to.client && !from.client && census_.clients >= max_clients_) return false;
        add(from, -1);
        add(to, 1);
    }
    changed_();
    return true;
}

void Board::restrict(std::set<std::string> stopping, int max_clients) {
    const std::scoped_lock lock(mutex_);
    stopping_ = std::move(stopping);
    max_clients_ = max_clients;
}

Census Board::census() const {
    const std::scoped_lock lock(mutex_);
    Census census = census_;
    census.logins = static_cast<int>(logins_.size());
    return census;
}

std::uint64_t Board::begin_login(std::function<void()> evict, std::size_t limit) {
    const std::scoped_lock lock(mutex_);
    while (!logins_.empty() && logins_.size() >= limit) logins_.extract(logins_.begin()).mapped()();
    logins_.emplace(next_login_, std::move(evict));
    return next_login_++;
}

void Board::end_login(std::uint64_t number) {
    {
        const std::scoped_lock lock(mutex_);
        if (logins_.erase(number) == 0) return;
    }
    changed_();
}

std::string Board::change_seat(const std::string& seat, const std::vector<Server>& targets) {
    const std::scoped_lock lock(mutex_);
    if (!seat.empty()) --seats_[seat];
    if (targets.empty()) return {};
    const auto taken = [&](const Server& server) {
        return std::pair(seats_[server.member], server.member != seat);
    };
    const std::string& best = std::ranges::min_element(targets, {}, taken)->member;
    ++seats_[best];
    return best;
}

void Board::note_refusal(std::string text) {
    {
        const std::scoped_lock lock(mutex_);
        refusal_ = std::move(text);
        refused_at_ = boottime_now();
    }
    changed_();
}

std::string Board::recent_refusal() const {
    const std::scoped_lock lock(mutex_);
    return boottime_now() < refused_at_ + kRefusalIsShown ? refusal_ : "";
}

void Board::count(std::uint64_t api::GatewayReport::* counter) {
    const std::scoped_lock lock(mutex_);
    ++(counters_.*counter);
}

void Board::count_move(Port port, std::optional<api::SessionLoss> loss) {
    const std::scoped_lock lock(mutex_);
    add_move(counters_.sessions, loss);
    if (port == Port::primary && loss != api::SessionLoss::missing_state) add_move(recent_moves_, loss);
}

api::GatewayReport Board::counters() const {
    const std::scoped_lock lock(mutex_);
    return counters_;
}

api::SessionCounts Board::take_recent_moves() {
    const std::scoped_lock lock(mutex_);
    return std::exchange(recent_moves_, {});
}

void Board::foresee(const std::string& key, std::optional<api::BlockedSession> blocked) {
    const std::scoped_lock lock(mutex_);
    if (blocked)
        blocked_.insert_or_assign(key, std::move(*blocked));
    else
        blocked_.erase(key);
}

api::Forecast Board::forecast(const std::string& member) const {
    const std::scoped_lock lock(mutex_);
    api::Forecast forecast;
    for (const auto& [key, session] : blocked_) {
        ++forecast.sessions.ended[session.cause];
        if (forecast.examples.size() < api::Forecast::kMostExamples) forecast.examples.push_back(session);
    }
    if (const auto all = census_.sessions.find(member); all != census_.sessions.end())
        forecast.sessions.moved = std::max<std::size_t>(all->second, blocked_.size()) - blocked_.size();
    return forecast;
}

void Board::note_new_peer() {
    has_new_peer_ = true;
    changed_();
}

void Board::note_sequence_reader(const std::string& database, const std::string& user) {
    const std::scoped_lock lock(mutex_);
    sequence_readers_.emplace(database, user);
}

bool Board::reads_sequences(const std::string& database, const std::string& user) const {
    const std::scoped_lock lock(mutex_);
    return sequence_readers_.contains({database, user});
}

void Board::add_key(std::string key, Canceler canceler) {
    const std::scoped_lock lock(mutex_);
    keys_.insert_or_assign(std::move(key), std::move(canceler));
}

void Board::remove_key(const std::string& key) {
    const std::scoped_lock lock(mutex_);
    keys_.erase(key);
}

Board::Canceler Board::find_key(const std::string& key) const {
    const std::scoped_lock lock(mutex_);
    const auto found = keys_.find(key);
    return found == keys_.end() ? Canceler() : found->second;
}

}  // namespace pgherd::gateway
