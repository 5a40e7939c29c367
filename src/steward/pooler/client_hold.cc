#include "steward/pooler/client_hold.h"

#include <algorithm>

#include "steward/policy/render_pgbouncer.h"

namespace pgherd::steward {
namespace {

constexpr Duration kHandOver =
    std::chrono::seconds(15);  // beyond the time for transactions: then it has failed

}  // namespace

void ClientHold::note(const Situation& now) {
    if (now.handing_over == hands_over_) return;
    hands_over_ = now.handing_over;
    announced_ = false;
    hand_over_ends_ = clock_.now() + now.care.pooler.drain + kHandOver;
}

care::PoolerFacts ClientHold::facts(const Route& route) const {
    return {.has_primary = route.has_primary,
            .leads_there = pooler_.configuration() == route.ini,
            .on_former_primary = pgbouncer_servers(pooler_.configuration()) != pgbouncer_servers(route.ini) &&
                                 !route.former_serves && !pooler_.abandons(),
            .handing_over = handing_over(),
            .announced = announced_,
            .session = primary_.state(),
            .state = pooler_.state(),
            .surprised = pooler_.surprised()};
}

Async<std::string_view> ClientHold::steer(SituationPtr now, Route route) {
    using care::PoolerOrder;
    while (true) {
        PGHERD_CO_CHECK(co_await pooler_.expect_servers_of(primary_.major()));
        const care::PoolerStep step = care::next_step(facts(route));
        switch (step.order) {
            case PoolerOrder::wait: co_return step.rule;
            case PoolerOrder::pause:
                ++holds_;
                pooler_.pause(handing_over());
                break;
            case PoolerOrder::announce: announce(*now); break;
            case PoolerOrder::abandon: pooler_.abandon_sessions(); break;
            case PoolerOrder::lead: PGHERD_CO_CHECK(co_await pooler_.configure(route.ini)); break;
            case PoolerOrder::resume:
            case PoolerOrder::readmit:
                PGHERD_CO_CHECK(co_await pooler_.resume(step.order == PoolerOrder::readmit, route.login));
                break;
        }
    }
}

void ClientHold::stand_aside(const Situation& now) {
    if (handing_over() && !announced_) announce(now);
}

void ClientHold::announce(const Situation& now) {
    announced_ = true;
    if (const api::ClusterMember* leader = hands_over_ ? now.member(*hands_over_) : nullptr)
        announce_(*leader, now.self);
}

Duration ClientHold::next_look(Duration usual) const {
    return handing_over() ? std::min(usual, hand_over_ends_ - clock_.now()) : usual;
}

}  // namespace pgherd::steward
