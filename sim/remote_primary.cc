#include "sim/remote_primary.h"

#include "lib/base/assert.h"

namespace pgherd::sim {

namespace {

// Its records never look like those of the members.
constexpr std::uint64_t kFirstRecord = std::uint64_t{1} << 40U;

}  // namespace

RemotePrimary::RemotePrimary(const World& world, int machine)
    : world_{world.clock, world.network, world.trace, *this, Dice(world.dice).fork(), {}, kFirstRecord},
      server_(world_, machine) {}

void RemotePrimary::start() {
    server_.arm(Instant::max(), [this](Status armed) {
        PGHERD_ASSERT(armed.has_value(), "the remote primary has a guard");
        server_.bootstrap([this](Status made) {
            PGHERD_ASSERT(made.has_value(), "nothing prevents the remote primary");
            write();
        });
    });
}

void RemotePrimary::write() {
    if (server_.writable()) server_.commit(0, ++last_value_);
    world_.clock.after(std::chrono::milliseconds(90), [this] { write(); });
}

}  // namespace pgherd::sim
