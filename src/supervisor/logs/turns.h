// Shares the loop's time between work that comes in many small pieces and the rest of the program.
//
// Each piece of work that is queued gets one turn, in order. When the share is used up, the others wait until
// everything else that is due in the loop has run. A turn should take much less time than a share.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "lib/eventloop/loop.h"

namespace pgherd {

class Turns;

// A place in the queue. Destroying it gives the turn up.
class Turn {
  public:
    explicit Turn(Turns& turns);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    // Calls `then` once, when it is its turn; nothing, when it is queued already.
    void request(std::function<void()> then);
    void give_up();
    bool requested() const { return then_ != nullptr; }

  private:
    friend class Turns;
    struct Queue;
    std::shared_ptr<Queue> queue_;
    std::function<void()> then_;
};

class Turns {
  public:
    Turns(EventLoop& loop, Duration share);

  private:
    friend class Turn;
    std::shared_ptr<Turn::Queue> queue_;
};

}  // namespace pgherd
