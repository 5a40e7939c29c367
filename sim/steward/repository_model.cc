#include "sim/steward/repository_model.h"

#include <algorithm>

#include <fmt/format.h>

#include "postgres/backups/findings.h"

namespace pgherd::sim {

using namespace std::chrono_literals;

care::Repository RepositoryModel::list() const {
    care::Repository listed{.number = number, .has_stanza = true};
    if (mode == Mode::unreachable) {
        listed.trouble = "unable to connect";
        return listed;
    }
    listed.own = true;
    listed.system_id = 1;
    listed.seal = seal;
    listed.findings = findings;
    for (const auto& [file, state] : segments) {
        listed.segments[file] = file.low;
        if (state == File::truncated) listed.damaged_wal.insert(file);
        listed.last_archived = time_at(file.low, 120s);
        listed.first_archived.try_emplace(file.timeline, time_at(file.low, 120s));
    }
    for (const auto& [timeline, text] : histories)
        if (care::is_whole_history(text)) listed.histories[timeline] = text;
    std::map<std::string, std::optional<care::BackupFiles>> files;
    for (const Backup& backup : backups) {
        listed.backups.push_back(backup.seen);
        if (backup.files != File::deleted)
            files[backup.seen.label] = {true, backup.seen.stored - (backup.files == File::truncated ? 1 : 0)};
    }
    care::compare_with_files(listed, files);
    care::apply_findings(listed);
    return listed;
}

bool RepositoryModel::can_restore(const care::BackupSeen& backup) const {
    return mode != Mode::unreachable && std::ranges::all_of(backups, [&](const Backup& part) {
               return part.files == File::sound ||
                      (part.seen.label != backup.label &&
                       std::ranges::count(backup.references, part.seen.label) == 0);
           });
}

bool RepositoryModel::has_sound(const care::WalFile& file) const {
    return mode != Mode::unreachable && segments.contains(file) && segments.at(file) == File::sound;
}

void RepositoryModel::back_up(care::BackupKind kind, Timeline timeline, std::uint32_t step) {
    care::BackupSeen seen{.label = fmt::format("20300101-{:05}{}F", step, number),
                          .kind = kind,
                          .began = time_at(step, 30s),
                          .ended = time_at(step, 60s),
                          .begin = lsn_at(step, 0x2000),
                          .end = {timeline, lsn_at(step, 0x3000)},
                          .stored = 100,
                          .repository = number};
    if (kind != care::BackupKind::full) {
        seen.references = backups.back().seen.references;
        seen.references.push_back(backups.back().seen.label);
    }
    backups.push_back({std::move(seen)});
}

void RepositoryModel::expire(std::int64_t days, WallTime now) {
    auto kept = backups.begin();
    for (auto backup = backups.begin(); backup != backups.end(); ++backup)
        if (backup->seen.kind == care::BackupKind::full && backup->seen.ended < now - std::chrono::days(days))
            kept = backup;
    if (kept == backups.begin()) return;
    segments.erase(segments.begin(),
                   segments.lower_bound({kept->seen.end.timeline, 0, step_of(kept->seen.begin)}));
    backups.erase(backups.begin(), kept);
}

void RepositoryModel::verify() {
    for (const Backup& backup : backups)
        if (backup.files != File::sound) findings[backup.seen.label] = {"a file is corrupt"};
    for (const auto& [file, state] : segments)
        if (state != File::sound) findings[file.name()] = {"it is corrupt"};
}

}  // namespace pgherd::sim
