// Beside the primary: writes the seals (postgres/backups/catalog.h), and notices if somebody else does.
//
// A copy of all files and of the store has the same identity as its original, so each takes the other's seal
// for its own. But each knows when it has written last.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "steward/backup/repositories.h"

namespace pgherd::steward {

class Seals {
  public:
    Seals(const Tools& tools, const Repositories& repositories)
        : tools_(tools), repositories_(repositories) {}

    // `archived` is the latest moment that the repository has, if that is known.
    Async<void> write(care::Repository& repository, std::optional<care::Checkmark> archived);
    // To be called with what has just been read.
    void compare(const care::Repository& repository);
    // Whether the seal may be renewed without reading it: no successor can have taken the repository over
    // since the last one.
    bool is_held(const care::Repository& repository) const;
    // The repositories that a twin of this cluster writes to, as texts for people.
    std::vector<std::string> twins() const;
    void forget() { states_.clear(); }

  private:
    struct State {
        WallTime attempted;  // a write that has failed may have happened
        Instant written;
        WallTime foreign;   // the last seal that this steward has not written
        int sightings = 0;  // of such seals, recently
        Instant last_sighting;
    };

    const Tools& tools_;
    const Repositories& repositories_;
    std::map<int, State> states_;
};

}  // namespace pgherd::steward
