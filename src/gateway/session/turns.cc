#include "gateway/session/turns.h"

namespace pgherd::gateway {
namespace {

// A session that takes longer is probably waiting for a lock, and no longer counts.
constexpr Duration kLongestTurn = std::chrono::milliseconds(500);

}  // namespace

Instant Turns::next_turn() const {
    if (running_.size() < at_once_) return Instant::min();
    return std::prev(running_.end(), static_cast<std::ptrdiff_t>(at_once_))->since + kLongestTurn;
}

void Turns::wake_next() {
    if (!waiting_.empty()) waiting_.front().waker->post();
}

Turns::Turn::Turn(Turns& turns, std::shared_ptr<Waker> waker)
    : turns_(turns), place_(turns.waiting_.insert(turns.waiting_.end(), {std::move(waker)})) {}

Turns::Turn::~Turn() {
    (has_begun() ? turns_.running_ : turns_.waiting_).erase(place_);
    turns_.wake_next();
}

Instant Turns::Turn::due() const {
    return place_ == turns_.waiting_.begin() ? turns_.next_turn() : Instant::max();
}

void Turns::Turn::begin() {
    place_->since = boottime_now();
    turns_.running_.splice(turns_.running_.end(), turns_.waiting_, place_);
    turns_.wake_next();
}

asio::awaitable<void> Turns::Turn::wait() {
    while (due() > boottime_now()) {
        place_->waker->set_deadline(due());
        co_await place_->waker->wait();
    }
    begin();
}

}  // namespace pgherd::gateway
