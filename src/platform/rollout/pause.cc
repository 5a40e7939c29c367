#include "platform/rollout/pause.h"

#include <algorithm>
#include <utility>

#include "lib/json/fields.h"

namespace pgherd::rollout {
namespace {

int new_pods(const Facts& facts) {
    return static_cast<int>(std::ranges::count_if(facts.pods, &PodFacts::updated));
}

bool new_pods_are_well(const Facts& facts) {
    return std::ranges::all_of(facts.pods, [](const PodFacts& pod) { return !pod.updated || pod.well; });
}

bool has_old_pods(const Facts& facts) {
    return !std::ranges::all_of(facts.pods, &PodFacts::updated);
}

bool is_held(const Facts& facts, const Progress& progress) {
    if (progress.rollback || !has_old_pods(facts) || new_pods(facts) <= progress.resumed_after) return false;
    return progress.pause_after == "all" || (progress.pause_after == "first" && progress.resumed_after == 0);
}

}  // namespace

Progress read_progress(const JsonObject& configuration) {
    const JsonObject& section = object_or_empty(configuration, kSection);
    return {.pause_after = text_in(section, kPauseAfter),
            .revision = text_in(section, "revision"),
            .rollback = flag_in(section, "rollback"),
            .waits_after = static_cast<int>(number_in(section, "waits_after")),
            .resumed_after = static_cast<int>(number_in(section, "resumed_after"))};
}

JsonObject progress_patch(const Progress& before, const Progress& after) {
    JsonObject section;
    const auto put = [&]<class Value>(const char* key, const Value& was, const Value& is) {
        if (was != is) section[key] = is == Value{} ? Json(nullptr) : Json(is);
    };
    put("revision", before.revision, after.revision);
    put("rollback", before.rollback, after.rollback);
    put("waits_after", before.waits_after, after.waits_after);
    put("resumed_after", before.resumed_after, after.resumed_after);
    JsonObject patch;
    patch[kSection] = std::move(section);
    return patch;
}

Progress advance(Progress noted, const Facts& facts) {
    if (noted.pause_after.empty()) return noted;
    // A rollout ends only when its last pod is well, because that one may be the reason for a rollback.
    if (!has_old_pods(facts) && new_pods(facts) >= facts.wanted && new_pods_are_well(facts))
        return {.pause_after = noted.pause_after};
    if (has_old_pods(facts) && noted.revision != facts.revision) {
        const bool interrupts = !noted.revision.empty() &&
                                std::ranges::count(facts.pods, noted.revision, &PodFacts::revision) > 0;
        noted = {.pause_after = noted.pause_after,
                 .revision = facts.revision,
                 .rollback = noted.rollback || interrupts};
    }
    if (!is_held(facts, noted))
        noted.waits_after = 0;
    else if (new_pods_are_well(facts))
        noted.waits_after = new_pods(facts);
    return noted;
}

Progress resume(Progress noted) {
    noted.resumed_after = std::exchange(noted.waits_after, 0);
    return noted;
}

Step next_step(const Facts& facts, const Progress& progress) {
    if (progress.waits_after > 0) return {Nothing{}, "the rollout waits until somebody resumes it", true};
    if (is_held(facts, progress)) return {Nothing{}, "a new pod is not at full strength yet", false};
    if (!has_old_pods(facts) && !progress.revision.empty())
        return {Nothing{}, "the last pod is not at full strength yet", false};
    return next_step(facts);
}

}  // namespace pgherd::rollout
