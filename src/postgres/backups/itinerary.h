// Which route a restore tries next, after those before it have failed.
//
// An attempt may take hours, so a route is skipped if it must fail for the same reason as an earlier one.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "postgres/backups/route.h"

namespace pgherd::care {

struct Setback {
    enum class Cause : std::uint8_t {
        absent,      // the WAL ends before the target
        too_young,   // the target lies before the end of the backup
        backup,      // its files cannot be read
        repository,  // that has the backup is unreachable
        wal,         // no repository has a sound copy of `file`
        unknown,     // PostgreSQL has failed; the cause may be the backup or this machine
        hopeless,    // no other route can help
    };
    Cause cause = Cause::unknown;
    Error error;
    WalFile file = {};
};

class Itinerary {
  public:
    explicit Itinerary(const std::vector<Route>& routes) : routes_(routes.begin(), routes.end()) {}

    // Nothing if no route is left.
    std::optional<Route> next();
    // Of the route that next() has returned last.
    void failed(const Route& route, const Setback& setback);
    // Why all of them have failed. Its code is not_found if there was no damage.
    Error why() const;
    // The damage that the attempts have met.
    const std::vector<std::string>& damage() const { return damage_; }

  private:
    bool is_ruled_out(const Route& other, const Route& route, const Setback& setback) const;

    std::deque<Route> routes_;
    std::vector<std::string> damage_;
    std::optional<Error> verdict_;
    int unexplained_ = 0;
};

}  // namespace pgherd::care
