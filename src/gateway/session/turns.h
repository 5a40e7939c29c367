// Lets a few sessions of one thread at a time do something that is costly for the server. They then finish
// one after the other, which shows progress, instead of all at the end.
#pragma once

#include <list>
#include <memory>

#include "gateway/session/waker.h"

namespace pgherd::gateway {

class Turns {
    struct Place {
        std::shared_ptr<Waker> waker;
        Instant since = Instant::max();  // when its turn began
    };

  public:
    // A place in the queue, which is given up on destruction.
    class Turn {
      public:
        Turn(Turns& turns, std::shared_ptr<Waker> waker);
        ~Turn();
        Turn(const Turn&) = delete;
        Turn& operator=(const Turn&) = delete;

        // It changes the Waker's deadline.
        asio::awaitable<void> wait();

      private:
        Turns& turns_;
        std::list<Place>::iterator place_;
    };

  private:
    // When the first in `waiting_` may begin.
    Instant next_turn() const;
    void wake_next();

    std::list<Place> running_;
    std::list<Place> waiting_;
};

}  // namespace pgherd::gateway
