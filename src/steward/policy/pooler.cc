#include "steward/policy/pooler.h"

#include <algorithm>
#include <array>

namespace pgherd::care {
namespace {

using Session = PoolerFacts::Session;
using State = PoolerFacts::State;

bool may_be_open(const PoolerFacts& facts) {
    return facts.state == State::open || facts.state == State::unknown;
}

struct Rule {
    std::string_view name;
    bool (*when)(const PoolerFacts&);
    PoolerOrder then;
};

// The first that applies decides.
constexpr std::array kRules{
    Rule{"hand-over-begins", [](const PoolerFacts& f) { return f.handing_over && may_be_open(f); },
         PoolerOrder::pause},
    Rule{"transactions-have-ended",
         [](const PoolerFacts& f) { return f.handing_over && f.state == State::paused && !f.announced; },
         PoolerOrder::announce},
    Rule{"hand-over", [](const PoolerFacts& f) { return f.handing_over; }, PoolerOrder::wait},
    Rule{"primary-is-gone", [](const PoolerFacts& f) { return !f.has_primary && may_be_open(f); },
         PoolerOrder::pause},
    Rule{"nobody-leads", [](const PoolerFacts& f) { return !f.has_primary; }, PoolerOrder::wait},
    Rule{"another-leads", [](const PoolerFacts& f) { return !f.leads_there && may_be_open(f); },
         PoolerOrder::pause},
    Rule{"primary-is-silent",
         [](const PoolerFacts& f) { return f.session == Session::broken && may_be_open(f); },
         PoolerOrder::pause},
    Rule{"former-primary-has-sessions",
         [](const PoolerFacts& f) { return f.on_former_primary && f.state == State::pausing; },
         PoolerOrder::abandon},
    Rule{"lead-to-next-primary",
         [](const PoolerFacts& f) {
             return f.session == Session::standby && f.state == State::paused && !f.leads_there;
         },
         PoolerOrder::lead},
    // That includes a server that is full. It still serves those who are connected.
    Rule{"primary-has-not-answered", [](const PoolerFacts& f) { return f.session != Session::open; },
         PoolerOrder::wait},
    Rule{"lead-to-primary", [](const PoolerFacts& f) { return !f.leads_there; }, PoolerOrder::lead},
    Rule{"primary-answers-after-a-surprise",
         [](const PoolerFacts& f) { return f.state != State::open && f.surprised; }, PoolerOrder::readmit},
    Rule{"primary-answers", [](const PoolerFacts& f) { return f.state != State::open; }, PoolerOrder::resume},
    Rule{"well", [](const PoolerFacts&) { return true; }, PoolerOrder::wait},
};

}  // namespace

PoolerStep next_step(const PoolerFacts& facts) {
    const auto rule = std::ranges::find_if(kRules, [&](const Rule& each) { return each.when(facts); });
    return {rule->name, rule->then};
}

std::vector<Endpoint> places_for_readers(const std::vector<Reader>& standbys, const std::string& self,
                                         std::int64_t max_lag, const std::vector<Endpoint>& before,
                                         const std::optional<Endpoint>& primary, bool only_one) {
    std::vector<const Reader*> fit;
    for (const Reader& standby : standbys) {
        const bool has_readers = std::ranges::contains(before, standby.address);
        if (standby.streams && !standby.excluded && standby.lag &&
            *standby.lag <= (has_readers ? max_lag : max_lag / 2))
            fit.push_back(&standby);
    }
    if (fit.empty()) return primary ? std::vector{*primary} : before;
    std::vector<Endpoint> places;
    const bool one_port = std::ranges::all_of(
        fit, [&](const Reader* each) { return each->address.port == fit.front()->address.port; });
    if (one_port && !only_one) {
        for (const Reader* each : fit) places.push_back(each->address);
        return places;
    }
    const auto own = std::ranges::find(fit, self, &Reader::name);
    return {own == fit.end() ? fit.front()->address : (*own)->address};
}

PoolSizes pool_sizes(const PoolerWish& wish, const Server& server) {
    constexpr int kLeast = 10;
    constexpr int kEachCore = 4;  // more sessions that work at once make a server slower, not faster
    constexpr int kOthers = 20;   // for the superuser, replication, and who does without the pooler
    constexpr int kFewest = 4;    // with fewer, a few long transactions stop all other clients
    const int poolers_part = std::max(1, (server.max_connections - kOthers) / std::max(1, server.members));
    const int share = poolers_part / std::max(1, server.databases);
    if (wish.pool_size > 0)
        return {.each = wish.pool_size,
                .database = std::max(share, wish.pool_size),
                .overbooked = share < wish.pool_size};
    if (wish.mode == PoolMode::session) {
        const int all = std::max(server.max_connections - kOthers, server.max_connections / 2);
        return {.each = all, .database = all, .overbooked = true};
    }
    if (share >= kFewest)
        return {.each = std::min(std::max(kLeast, kEachCore * server.cores), share), .database = share};
    const int each = std::min(kFewest, poolers_part), most = std::min(kLeast, poolers_part);
    return {.each = each, .database = most, .reserve = most - each, .overbooked = true};
}

std::optional<Duration> timeout_for(const std::vector<Duration>& lost, const std::vector<Duration>& others) {
    using namespace std::chrono_literals;
    constexpr Duration kAccuracy = 1s;
    constexpr Duration kMargin = 3s;  // covers the accuracy, and a steward that restores the timeout late
    const Duration lowest = (others.empty() ? Duration{} : std::ranges::max(others)) + kMargin;
    std::optional<Duration> highest;
    for (const Duration age : lost)
        if (age - kAccuracy >= lowest) highest = std::min(highest.value_or(age), age - kAccuracy);
    return highest;
}

}  // namespace pgherd::care
