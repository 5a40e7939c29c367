#include "postgres/backups/combined.h"

#include <algorithm>
#include <tuple>

namespace pgherd::care {
namespace {

// The times of files change when a repository is copied, so they count only without a seal.
WallTime last_written(const Repository& repository) {
    return repository.seal ? repository.seal->written : repository.last_archived;
}

// The one that was written last comes first.
std::vector<const Repository*> readable(const std::vector<Repository>& repositories) {
    std::vector<const Repository*> found;
    for (const Repository& repository : repositories)
        if (repository.trouble.empty() && repository.has_stanza) found.push_back(&repository);
    std::ranges::sort(found, std::greater{}, [](const Repository* repository) {
        return std::pair(last_written(*repository), -repository->number);
    });
    return found;
}

// Two copies of a cluster use the same timeline numbers for different WAL. A history that is a part of the
// other one was truncated.
bool have_diverged(const Repository& one, const Repository& other) {
    return std::ranges::any_of(one.histories, [&](const auto& entry) {
        const std::string ours = entry.second.value_or(""), theirs = other.history(entry.first);
        return !ours.starts_with(theirs) && !theirs.starts_with(ours);
    });
}

std::optional<std::pair<Timeline, WallTime>> progress_of(const std::optional<Seal>& seal) {
    if (!seal || !seal->complete) return std::nullopt;
    return std::pair(seal->complete->position.timeline, seal->complete->time);
}

void add_part(Repository& all, const Repository& part) {
    if (all.backups.empty()) all.segment_size = part.segment_size;
    all.backups.insert(all.backups.end(), part.backups.begin(), part.backups.end());
    all.segments.insert(part.segments.begin(), part.segments.end());
    for (const auto& [timeline, text] : part.histories)
        if (auto& known = all.histories[timeline]; text.value_or("").size() > known.value_or("").size())
            known = text;
    for (const auto& [timeline, time] : part.first_archived) {
        WallTime& first = all.first_archived.try_emplace(timeline, time).first->second;
        first = std::min(first, time);
    }
    all.last_archived = std::max(all.last_archived, part.last_archived);
    if (!all.seal || progress_of(part.seal) > progress_of(all.seal)) all.seal = part.seal;
}

Repository combined_version(const Repository& version, const std::vector<Repository>& repositories) {
    Repository all{.has_stanza = true, .system_id = version.system_id, .major = version.major};
    for (const Repository* part : parts_with(version.system_id, repositories)) add_part(all, *part);
    std::ranges::sort(all.backups, {}, [](const BackupSeen& backup) {
        return std::tuple(backup.ended, backup.end, -backup.repository);
    });
    return all;
}

}  // namespace

std::vector<const Repository*> parts_with(std::uint64_t system_id,
                                          const std::vector<Repository>& repositories) {
    std::vector<const Repository*> parts;
    const auto consider = [&](const Repository& version) {
        if (version.system_id == system_id && (parts.empty() || !have_diverged(*parts.front(), version)))
            parts.push_back(&version);
    };
    for (const Repository* repository : readable(repositories)) {
        consider(*repository);
        std::ranges::for_each(repository->former, consider);
    }
    return parts;
}

Repository combined(const std::vector<Repository>& repositories) {
    const std::vector<const Repository*> found = readable(repositories);
    if (found.empty()) return {};
    Repository all = combined_version(*found.front(), repositories);
    for (const Repository* repository : found) {
        if (repository->system_id != all.system_id) continue;
        for (const Repository& former : repository->former)
            if (std::ranges::count(all.former, former.system_id, &Repository::system_id) == 0)
                all.former.push_back(combined_version(former, repositories));
    }
    std::ranges::sort(all.former, std::greater{}, &Repository::major);
    return all;
}

}  // namespace pgherd::care
