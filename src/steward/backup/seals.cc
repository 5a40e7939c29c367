#include "steward/backup/seals.h"

#include <fmt/format.h>

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kHeldFor = care::kOwnerSilence / 2;
constexpr Duration kTwinRemembered = 5min;
// One foreign seal may be the last one of the former primary.
constexpr int kSightingsOfATwin = 2;

}  // namespace

Async<void> Seals::write(care::Repository& repository, std::optional<care::Checkmark> archived) {
    const care::Claimant& cluster = repositories_.cluster();
    care::Seal seal{.founding = care::Line(cluster.timeline, cluster.history).founding(),
                    .home = cluster.home,
                    .written = tools_.loop.clock().wall(),
                    .complete = archived,
                    .link = cluster.link,
                    .term = cluster.term};
    if (!archived && repository.seal) seal.complete = repository.seal->complete;
    const Instant began = boottime_now();
    states_[repository.number].attempted = seal.written;
    PGHERD_CO_CHECK(
        co_await repositories_.put(repository.number, std::string(care::kSealName), care::write_seal(seal)));
    states_[repository.number].written = began;
    repository.seal = std::move(seal);
    co_return Status{};
}

void Seals::compare(const care::Repository& repository) {
    const auto found = states_.find(repository.number);
    if (found == states_.end()) return;
    State& state = found->second;
    if (boottime_now() - state.last_sighting > kTwinRemembered) state.sightings = 0;
    if (!repository.own || !repository.seal || repository.seal->written <= state.attempted ||
        repository.seal->written == state.foreign)
        return;
    state.foreign = repository.seal->written;
    state.last_sighting = boottime_now();
    ++state.sightings;
}

bool Seals::is_held(const care::Repository& repository) const {
    const auto found = states_.find(repository.number);
    return found != states_.end() && found->second.sightings == 0 &&
           boottime_now() - found->second.written < kHeldFor;
}

std::vector<std::string> Seals::twins() const {
    std::vector<std::string> texts;
    for (const care::Repository& repository : repositories_.all())
        if (const auto found = states_.find(repository.number);
            found != states_.end() && found->second.sightings >= kSightingsOfATwin)
            texts.push_back(fmt::format(
                "a copy of this cluster also writes to {}, so a restore may return the copy's data. Remove "
                "`pgherd.backup` from the copy, and give this cluster a new `path`",
                repository.title()));
    return texts;
}

}  // namespace pgherd::steward
