#include "platform/rollout/pause.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "lib/json/fields.h"

namespace pgherd::rollout {
namespace {

bool is_new(const Facts& facts, const rolling::Member& member) {
    return facts.revisions.at(member.name) == facts.revision;
}

int new_pods(const Facts& facts) {
    return static_cast<int>(std::ranges::count(facts.revisions | std::views::values, facts.revision));
}

bool new_pods_are_well(const Facts& facts) {
    return std::ranges::all_of(facts.cluster.members, [&](const rolling::Member& member) {
        return !is_new(facts, member) || member.ready;
    });
}

bool has_old_pods(const Facts& facts) {
    return std::cmp_less(new_pods(facts), facts.revisions.size());
}

Step hold(std::string why, bool rests) {
    return {{.action = rolling::Step::Action::wait, .text = std::move(why)}, rests};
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
    if (!has_old_pods(facts) && std::cmp_greater_equal(new_pods(facts), facts.cluster.expected) &&
        new_pods_are_well(facts))
        return {.pause_after = noted.pause_after};
    if (has_old_pods(facts) && noted.revision != facts.revision) {
        const bool interrupts = !noted.revision.empty() &&
                                std::ranges::count(facts.revisions | std::views::values, noted.revision) > 0;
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
    if (progress.waits_after > 0) return hold("the rollout is paused until it is resumed", true);
    if (is_held(facts, progress)) return hold("a new pod is not ready yet", false);
    if (!has_old_pods(facts) && !progress.revision.empty())
        return hold("the last pod is not ready yet", false);
    rolling::Facts cluster = facts.cluster;
    for (rolling::Member& member : cluster.members)
        if (!is_new(facts, member)) member.need = rolling::Need::replacement;
    return {rolling::next_step(cluster), !has_old_pods(facts) || cluster.paused};
}

std::optional<api::Operation> Progress::operation() const {
    if (revision.empty()) return std::nullopt;
    return api::Operation{
        .id = revision,
        .kind = api::OperationKind::rolling_update,
        .state = waits_after > 0 ? api::OperationState::waiting : api::OperationState::running,
        .text = waits_after > 0 ? fmt::format("paused with {} replaced, until it is resumed", waits_after)
                                : "replacing pods",
        .automatic = true};
}

}  // namespace pgherd::rollout
