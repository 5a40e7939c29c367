// Decides when clients may go on after the primary has changed or restarted.
//
// A notification reaches only the sessions that are listening when it is committed. So no session of any
// gateway may write before the listeners of all gateways are back. The gateways tell each other through the
// new primary itself: each renames its own session there when its listeners are in place.
#pragma once

#include <functional>
#include <vector>

#include "gateway/main/directory.h"
#include "gateway/session/board.h"

namespace pgherd::gateway {

struct Reopening {
    Directory& directory;
    const Board& board;
    Notifier& census_changed;
    Server primary;
    bool standby_cluster;
    std::vector<api::GatewayPeer> peers;  // that had listeners when the former primary stopped in order
    std::function<bool()> is_current;     // false once the routes have changed again
};

// The three steps, in this order. Each gives false if it is not current any more.
asio::awaitable<bool> wait_until_promoted(Reopening reopening);
asio::awaitable<bool> wait_until_open(Reopening reopening);
// Idle sessions move after the others have gone on.
asio::awaitable<bool> wait_until_moved(Reopening reopening);

}  // namespace pgherd::gateway
