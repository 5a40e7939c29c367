#include "steward/import/crew.h"

namespace pgherd::importing {

asio::awaitable<void> Crew::work_on(Async<void> work, std::shared_ptr<State> state) {
    const Status done = co_await std::move(work);
    if (state->result) state->result = done;
}

// A coroutine that is cancelled before it begins runs none of its code, but its arguments are destroyed.
void Crew::add(Async<void> work) {
    ++state_->running;
    const auto count_out = [state = state_](State*) {
        --state->running;
        state->changed.notify();
    };
    tasks_.spawn(work_on(std::move(work), std::shared_ptr<State>(state_.get(), count_out)));
}

Async<void> Crew::join() {
    // At the end of the process, coroutines are destroyed in any order, so this one may outlast the crew.
    const std::shared_ptr<State> kept = state_;
    const bool threw = co_await asio::this_coro::throw_if_cancelled();
    co_await asio::this_coro::throw_if_cancelled(false);
    while (busy()) {
        const asio::cancellation_state caller = co_await asio::this_coro::cancellation_state;
        if (caller.cancelled() != asio::cancellation_type::none && state_->result)
            state_->result = fail(ErrorCode::cancelled, "cancelled");
        if (!state_->result) cancel();
        if (busy()) co_await state_->changed.wait(Instant::max());
    }
    co_await asio::this_coro::throw_if_cancelled(threw);
    co_return std::exchange(state_->result, {});
}

}  // namespace pgherd::importing
