#include "gateway/session/turns.h"

namespace pgherd::gateway {
namespace {

constexpr std::size_t kAtOnce = 16;
// A session that takes longer is probably waiting for a lock, and no longer counts.
constexpr Duration kLongestTurn = std::chrono::milliseconds(500);

}  // namespace

Instant Turns::next_turn() const {
    return running_.size() < kAtOnce ? Instant::min()
                                     : std::prev(running_.end(), kAtOnce)->since + kLongestTurn;
}

void Turns::wake_next() {
    if (!waiting_.empty()) waiting_.front().waker->post();
}

Turns::Turn::Turn(Turns& turns, std::shared_ptr<Waker> waker)
    : turns_(turns), place_(turns.waiting_.insert(turns.waiting_.end(), {std::move(waker)})) {}

Turns::Turn::~Turn() {
    (place_->since == Instant::max() ? turns_.waiting_ : turns_.running_).erase(place_);
    turns_.wake_next();
}

asio::awaitable<void> Turns::Turn::wait() {
    const auto due = [this] {
        return place_ == turns_.waiting_.begin() ? turns_.next_turn() : Instant::max();
    };
    while (due() > boottime_now()) {
        place_->waker->set_deadline(due());
        co_await place_->waker->wait();
    }
    place_->since = boottime_now();
    turns_.running_.splice(turns_.running_.end(), turns_.waiting_, place_);
    turns_.wake_next();
}

}  // namespace pgherd::gateway
