// Coroutines that work side by side and end together: the first one that fails cancels the others.
#pragma once

#include <memory>

#include "lib/eventloop/async.h"

namespace pgherd::importing {

class Crew {
  public:
    explicit Crew(asio::io_context& context) : tasks_(context) {}

    void add(Async<void> work);
    bool busy() const { return state_->running > 0; }
    void cancel() { tasks_.close(); }
    // Gives the first failure. It waits for all of them even if the caller is cancelled, so they may refer to
    // the caller's variables. No co_await may precede it in the coroutine that has added them: a coroutine
    // that was cancelled there would not get into this one.
    Async<void> join();

  private:
    struct State {
        int running = 0;
        Status result;
        Notifier changed;
    };
    static asio::awaitable<void> work_on(Async<void> work, std::shared_ptr<State> state);

    std::shared_ptr<State> state_ = std::make_shared<State>();
    Tasks tasks_;
};

}  // namespace pgherd::importing
