#include "cluster/spec/doubts.h"

#include <fmt/format.h>

#include "cluster/spec/cron.h"
#include "lib/base/spelling.h"
#include "lib/base/text.h"

namespace pgherd::cluster_document {
namespace {

// Looking for the nearest name takes time for each name that there is.
constexpr std::size_t kMostSuggestions = 20;

void doubt_reference(ClusterDocument& document, const std::string& key, const std::string& name,
                     const auto& listed, std::string_view kind) {
    if (name.empty() || name == "postgres" || listed.contains(name)) return;
    std::vector<std::string_view> names;
    if (document.doubts.size() < kMostSuggestions)
        for (const auto& entry : listed) names.emplace_back(entry.first);
    const std::string_view near = nearest_word(name, names);
    document.doubts.emplace(
        key, fmt::format("the spec does not define the {} \"{}\", so it must already exist{}", kind, name,
                         near.empty() ? "" : fmt::format("; did you mean \"{}\"?", near)));
}

void doubt_users(ClusterDocument& document, const Section& users) {
    const Care& care = document.care;
    for (const auto& [name, user] : care.users) {
        const Section section = users.section(name);
        if (name == "postgres" || name == "replicator")
            document.doubts.emplace(section.path_of(""),
                                    "the agents log in with this account, so the spec does not change it");
        if (user.absent) continue;
        for (const auto& [key, databases] : {std::pair{"reads", &user.reads}, {"writes", &user.writes}})
            for (const std::string& database : *databases)
                doubt_reference(document, section.path_of(key), database, care.databases, "database");
    }
}

void doubt_backup(ClusterDocument& document) {
    const BackupWish& backup = document.care.backup;
    for (const auto& [key, line] : {std::pair{"backup.full", &backup.full},
                                    {"backup.differential", &backup.differential},
                                    {"backup.incremental", &backup.incremental},
                                    {"backup.verify", &backup.verify}})
        if (const auto schedule = parse_cron(*line); schedule && !latest_moment(*schedule, WallTime{}))
            document.doubts.emplace(key, "this schedule matches no date");
    if (backup.queue < 16 << 20)
        document.doubts.emplace("backup.queue",
                                "at most one 16MB WAL segment can be queued, and the rest are discarded");
}

}  // namespace

void add_doubts(ClusterDocument& document, const Section& top) {
    if (top.object().empty()) document.doubts.emplace("", "the spec is empty, so all defaults apply");
    for (const auto& [name, database] : document.care.databases)
        if (!database.absent)
            doubt_reference(document, fmt::format("databases.{}.owner", name), database.owner,
                            document.care.users, "user");
    doubt_users(document, top.section("users"));
    doubt_backup(document);
}

}  // namespace pgherd::cluster_document

namespace pgherd {

std::string warnings_of(const ClusterDocument& document) {
    Mistakes doubts(document.places);
    for (const auto& [key, what] : document.doubts) doubts.add(key, what);
    std::string text;
    if (const Status all = doubts.all(); !all)
        for (const std::string& line : split(all.error().message, '\n'))
            text += fmt::format("warning: {}\n", line);
    return text;
}

}  // namespace pgherd
