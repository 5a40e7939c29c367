#include "steward/checks/server_watch.h"

#include "steward/checks/vitals_queries.h"
#include "steward/policy/accounts.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kWalPoll = 3s;  // News do not announce positions.
constexpr Duration kBusyLook = 8s;
constexpr Duration kIdleLook = 54s;
constexpr Duration kAfterRoleChange = 1s;  // Clients are served first.
constexpr int kLastingFailures = 3;

Lsn furthest_standby(const Situation& now) {
    Lsn furthest;
    for (const auto& [name, member] : now.members)
        furthest = std::max(furthest, member.positions.furthest.lsn.value_or(Lsn{}));
    return furthest;
}

}  // namespace

bool server_runs(const Situation& now) {
    const api::ClusterMember* self = now.member(now.self);
    return self && self->runs() && !now.upgrading;
}

asio::awaitable<void> ServerWatch::run(News& news, std::function<void()> changed) {
    SituationPtr seen = news.latest();
    Instant due, busy_due;
    Lsn position;
    while (true) {
        const SituationPtr now = news.latest();
        if (!server_runs(*now) || now->beside_primary() != seen->beside_primary()) {
            current_ = false;
            due = busy_due = after(server_runs(*now) ? kAfterRoleChange : 0s);
        }
        if (now->config.parameters != seen->config.parameters || furthest_standby(*now) != position)
            due = std::min(due, std::max(busy_due, after(kAfterRoleChange)));
        seen = now;
        if (!server_runs(*now) || boottime_now() < due) {
            co_await news.wait(server_runs(*now) ? std::min(due, after(kWalPoll)) : Instant::max());
            continue;
        }
        position = furthest_standby(*now);
        const Status looked = co_await look();
        current_ = looked && !(vitals_->standby && now->beside_primary());
        failures_ = current_ ? 0 : failures_ + 1;
        trouble_ = !looked && failures_ > kLastingFailures ? looked.error().message : "";
        busy_due = after(kBusyLook);
        due = current_ ? after(kIdleLook) : failures_ < kLastingFailures ? after(kAfterRoleChange) : busy_due;
        looked_.notify();
        changed();
    }
}

Async<void> ServerWatch::look() {
    PGHERD_CO_TRY(const auto session, co_await tools_.connect(std::string(care::kHomeDatabase), after(5s)));
    PGHERD_CO_TRY(care::ServerVitals vitals, co_await read_server_vitals(*session));
    if (!vitals_ || vitals_->activity != vitals.activity) last_activity_ = boottime_now();
    vitals_ = std::move(vitals);
    co_return Status{};
}

}  // namespace pgherd::steward
