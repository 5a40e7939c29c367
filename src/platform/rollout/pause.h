// A rollout that waits for a person after the first new pod, or after each one.
//
// The charm asks for that in the section `rollout` of the cluster's configuration. The primary's pod notes
// its progress there too, so a pause outlives a failover. Without the section nothing pauses and nothing is
// noted.
//
// A rollback never pauses. Juju makes a new template for it, so it cannot be known by its revision. Every
// rollout that replaces the pods of an unfinished one counts as a rollback.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/rolling/planner.h"
#include "lib/json/json.h"

namespace pgherd::rollout {

inline constexpr const char* kSection = "rollout";
inline constexpr const char* kPauseAfter = "pause_after";

struct Facts {
    rolling::Facts cluster;                        // with a member for each pod
    std::string revision;                          // of the template that all pods are to have
    std::map<std::string, std::string> revisions;  // that each pod was made from
};

struct Progress {
    std::string pause_after;    // "all", "first" or "none"
    std::string revision = {};  // that is being rolled out; empty = none
    bool rollback = false;
    int waits_after = 0;  // so many pods are new and were well, and a person has to resume; 0 = nobody has to
    int resumed_after = 0;  // so many were new when a person last resumed
    bool operator==(const Progress&) const = default;

    std::optional<api::Operation> operation() const;  // while a rollout is noted
};

Progress read_progress(const JsonObject& configuration);
// A merge patch for the configuration. It has only what differs, so it does not undo what others write.
JsonObject progress_patch(const Progress& before, const Progress& after);

// What is to be noted, given the pods as they are now.
Progress advance(Progress noted, const Facts& facts);
// What is to be noted when a person lets a waiting rollout go on.
Progress resume(Progress noted);
struct Step : rolling::Step {
    bool rests = false;  // nothing is to be done until something changes
};
// The planner's next step, unless a pause holds it back. `progress` is what advance() gives.
Step next_step(const Facts& facts, const Progress& progress);

}  // namespace pgherd::rollout
