#include "sim/upgrade_operator.h"

#include <utility>

namespace pgherd::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

void ask_for_upgrade(Faults& faults, const Server& at, bool check_only) {
    faults.request(at.member(), "POST", "/upgrade", {{"to", at.disk().major + 1}, {"check", check_only}});
}

void UpgradeOperator::start(Instant until) {
    until_ = until;
    soon(seconds(2), [this] { ask(); });
    cluster_.judge.on_upgrade = [this, share = dice_.chance(0.5) ? 0.2 : 0.5](UpgradePhase phase) {
        // An upgrade that is disturbed early does not get far.
        if (dice_.chance(phase < UpgradePhase::copy ? share / 2 : share))
            soon(dice_.chance(0.5) ? milliseconds(20) : milliseconds(500), [this] { disturb(); });
    };
}

void UpgradeOperator::soon(Duration longest, std::function<void()> then) {
    cluster_.world.clock.after(dice_.between(Duration{}, longest), [this, then = std::move(then)] {
        if (cluster_.world.clock.now() < until_) then();
    });
}

void UpgradeOperator::ask() {
    const Server& at = *cluster_.world.servers[static_cast<std::size_t>(anybody())];
    ask_for_upgrade(faults_, at, dice_.chance(0.1));
    soon(seconds(8), [this] { ask(); });
}

void UpgradeOperator::disturb() {
    const double what = dice_.unit();
    if (what < 0.1) return faults_.request(anybody(), "DELETE", "/upgrade", {});
    if (what < 0.2)
        return cluster_.members[static_cast<std::size_t>(anybody())]->server().fail_next_operation();
    faults_.strike();
}

}  // namespace pgherd::sim
