// Decides when clients may go on after the primary has changed or restarted.
//
// A notification reaches only the sessions that are listening when it is committed. So no session of any
// gateway may write before the listeners of all gateways are back. The gateways tell each other through the
// new primary itself: each renames its own session there when its listeners are in place.
// They wait only for a gateway that the former leader knew, and only for so long. Any listener that is not
// back by then is ended.
#pragma once

#include <functional>
#include <vector>

#include "gateway/main/directory.h"
#include "gateway/session/board.h"

namespace pgherd::gateway {

// Counted from a moment at which the new primary was not yet promoted.
inline constexpr Duration kOwnListeners = std::chrono::seconds(4);

struct Reopening {
    Directory& directory;
    const Board& board;
    Notifier& census_changed;
    Server primary;
    bool standby_cluster;
    std::vector<api::GatewayPeer> peers;  // that had listeners when the former primary stopped in order
    std::function<bool()> is_current;     // false once the routes have changed again
    bool is_for_application = false;
    // Called with times at which the primary is known to have served nobody yet.
    std::function<void(Instant)> was_unpromoted = [](Instant) {};
};

// The three steps, in this order. Each gives false if it is not current any more.
asio::awaitable<bool> wait_until_promoted(Reopening reopening);
asio::awaitable<bool> wait_until_open(Reopening reopening);
// Idle sessions move after the others have gone on.
asio::awaitable<bool> wait_until_moved(Reopening reopening);

}  // namespace pgherd::gateway
