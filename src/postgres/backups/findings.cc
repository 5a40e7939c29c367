#include "postgres/backups/findings.h"

#include <algorithm>
#include <array>
#include <ranges>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/codec.h"
#include "postgres/backups/diagnosis.h"

namespace pgherd::care {

void fields(Codec& codec, Damage& finding);
void fields(Codec& codec, Damage& finding) {
    codec.always("why", finding.why);
    codec.field("member", finding.member);
    codec.field("copy", finding.copy);
    codec.field("files", finding.files);
}

namespace {

// How `pgbackrest verify` introduces the path of a damaged file. The last one is followed by any error.
constexpr std::array<std::string_view, 4> kComplaints{"file missing", "invalid checksum", "invalid size",
                                                      "invalid result"};

// pgBackRest keeps the segments whose names sort after the first one of the oldest backup.
std::optional<WalFile> first_needed(const Repository& repository) {
    std::optional<WalFile> first;
    for (const BackupSeen& backup : repository.backups) {
        const WalFile file = WalFile::at({backup.end.timeline, backup.begin}, repository.segment_size);
        first = std::min(first.value_or(file), file);
    }
    return first;
}

// The path is "LABEL/bundle/1" or "15-1/FOLDER/SEGMENT-CHECKSUM.zst".
std::optional<std::string> subject_of(std::string_view path, const Repository& repository) {
    const std::string_view top = path.substr(0, path.find('/'));
    const auto backup = std::ranges::find(repository.backups, top, &BackupSeen::label);
    if (backup != repository.backups.end())
        return backup->good() ? std::optional(backup->label) : std::nullopt;
    const auto file = WalFile::named(path.substr(path.rfind('/') + 1, 24));
    const auto first = first_needed(repository);
    if (top != repository.archive || !file || !first || *file < *first || !repository.has_sound(*file))
        return std::nullopt;
    return file->name();
}

}  // namespace

std::string write_finding(const Damage& finding) {
    return write_json(finding) + "\n";
}

Damage read_finding(std::string_view text) {
    Damage finding = parse_as<Damage>(text).value_or(Damage{});
    if (finding.why.empty()) finding.why = "it was found to be damaged";
    return finding;
}

void apply_findings(Repository& repository) {
    for (const auto& [subject, finding] : repository.findings) {
        const auto backup = std::ranges::find(repository.backups, subject, &BackupSeen::label);
        if (backup != repository.backups.end())
            backup->suspicion = finding.value_or(read_finding("")).why;
        else if (const auto file = WalFile::named(subject); file && repository.segments.contains(*file))
            repository.damaged_wal.insert(*file);
    }
    for (const BackupSeen& base : repository.backups)
        for (BackupSeen& backup : repository.backups)
            if (!base.suspicion.empty() && backup.suspicion.empty() &&
                std::ranges::count(backup.references, base.label) > 0)
                backup.suspicion = fmt::format("it depends on {}, which is damaged", base.label);
}

// A label begins with its time. One that is newer than the listed backups may have been made since.
std::vector<std::string> expired_findings(const Repository& repository) {
    std::vector<std::string> subjects;
    const auto first = first_needed(repository);
    if (!first) return subjects;
    for (const auto& [subject, finding] : repository.findings) {
        const auto file = WalFile::named(subject);
        const auto is_later = [&](const BackupSeen& backup) { return backup.label > subject; };
        if (file ? *file < *first : std::ranges::all_of(repository.backups, is_later))
            subjects.push_back(subject);
    }
    return subjects;
}

std::map<std::string, Damage> findings_in(std::string_view log, const Repository& repository) {
    std::map<std::string, Damage> findings;
    for (const std::string& line : split(log, '\n'))
        for (const std::string_view complaint : kComplaints) {
            const auto at = line.find(complaint);
            if (at == std::string::npos ||
                (complaint == kComplaints.back() && fault_in(line) != Fault::corrupt))
                continue;
            const auto begin = std::min(line.find_first_not_of(" '", at + complaint.size()), line.size());
            const std::string path = line.substr(begin, line.find_first_of("':", begin) - begin);
            if (const auto subject = subject_of(path, repository))
                findings.try_emplace(
                    *subject, Damage{fmt::format("file {} is {}", path,
                                                 complaint == kComplaints[0] ? "missing" : "corrupt")});
        }
    return findings;
}

std::vector<WalRepair> wal_repairs(const Repository& repository, const std::vector<Repository>& all) {
    const auto first = first_needed(repository);
    if (!first) return {};
    std::map<WalFile, std::vector<int>> sources;
    for (const WalFile& file : repository.damaged_wal)
        if (file >= *first) sources[file];
    for (const Repository& other : all) {
        if (other.number == repository.number || !other.own) continue;
        for (auto entry = other.segments.lower_bound(*first); entry != other.segments.end(); ++entry)
            if (!repository.has_sound(entry->first) && !other.damaged_wal.contains(entry->first))
                sources[entry->first].push_back(other.number);
    }
    std::vector<WalRepair> repairs;
    for (auto& [file, numbers] : sources | std::views::reverse) repairs.push_back({file, std::move(numbers)});
    return repairs;
}

}  // namespace pgherd::care
