#include "platform/charm/backup_table.h"

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::charm {
namespace {

constexpr std::array<std::pair<std::string_view, std::size_t>, 9> kColumns{{{"backup-id", 20},
                                                                            {"action", 19},
                                                                            {"status", 8},
                                                                            {"reference-backup-id", 20},
                                                                            {"LSN start/stop", 23},
                                                                            {"start-time", 20},
                                                                            {"finish-time", 20},
                                                                            {"timeline", 8},
                                                                            {"backup-path", 0}}};

std::string action_of(std::string_view type) {
    if (type == "diff" || type == "differential") return "differential backup";
    return type == "incr" || type == "incremental" ? "incremental backup" : "full backup";
}

std::string row(const std::vector<std::string>& cells) {
    std::string line;
    for (std::size_t i = 0; i < cells.size(); ++i)
        line += fmt::format("{}{:<{}}", i ? " | " : "", cells[i], kColumns[i].second);
    return line + "\n";
}

std::string seconds_of(std::string_view iso) {
    return std::string(iso.substr(0, 19)) + "Z";
}

}  // namespace

std::string backup_id(std::string_view label) {
    const std::string_view own = label.substr(label.rfind('_') + 1);
    if (own.size() < 15) return std::string(label);
    return fmt::format("{}-{}-{}T{}:{}:{}Z", own.substr(0, 4), own.substr(4, 2), own.substr(6, 2),
                       own.substr(9, 2), own.substr(11, 2), own.substr(13, 2));
}

std::string backup_table(const Bag& s3, const std::vector<api::Backup>& backups) {
    std::vector<std::string> names;
    for (const auto& [name, width] : kColumns) names.emplace_back(name);
    const std::string header = row(names);
    std::vector<std::string> rows;
    for (const api::Backup& backup : backups) {
        const std::string& label = backup.label;
        const bool whole = !label.contains('_');
        rows.push_back(row({backup_id(label), action_of(backup.type), backup.damaged ? "failed" : "finished",
                            whole ? "None" : backup_id(label.substr(0, label.find('_'))), backup.lsn,
                            seconds_of(backup.began), seconds_of(backup.ended),
                            fmt::format("{:x}", backup.timeline), "/" + label}));
    }
    std::ranges::sort(rows);
    std::string path = value_in(s3, "path");
    while (path.starts_with('/')) path.erase(0, 1);
    return fmt::format("Storage bucket name: {}\nBackups base path: /{}/backup/\n\n{}{}\n{}",
                       value_in(s3, "bucket"), path, header, std::string(header.size() - 1, '-'),
                       join(rows, ""));
}

}  // namespace pgherd::charm
