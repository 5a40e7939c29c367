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
    explicit Turns(std::size_t at_once) : at_once_(at_once) {}

    // A place in the queue, which is given up on destruction.
    class Turn {
      public:
        Turn(Turns& turns, std::shared_ptr<Waker> waker);
        ~Turn();
        Turn(const Turn&) = delete;
        Turn& operator=(const Turn&) = delete;

        // When it may begin. The Waker is resumed if that comes sooner.
        Instant due() const;
        void begin();
        bool has_begun() const { return place_->since != Instant::max(); }
        // Does both, and changes the Waker's deadline.
        asio::awaitable<void> wait();

      private:
        Turns& turns_;
        std::list<Place>::iterator place_;
    };

  private:
    // When the first in `waiting_` may begin.
    Instant next_turn() const;
    void wake_next();

    std::size_t at_once_;
    std::list<Place> running_;
    std::list<Place> waiting_;
};

}  // namespace pgherd::gateway
