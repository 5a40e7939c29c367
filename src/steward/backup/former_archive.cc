#include "steward/backup/former_archive.h"

#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "postgres/backups/former_versions.h"
#include "postgres/backups/wal_file.h"
#include "postgres/config/archive.h"
#include "postgres/host/lineage.h"

namespace pgherd::steward {
namespace {

std::string ownership_note(const Tools& tools, std::uint64_t system_id) {
    return fmt::format("{}/pgbackrest/owned-{}", tools.settings.directory, system_id);
}

Result<std::optional<care::Seal>> read_note(const std::string& path) {
    PGHERD_TRY(const auto text, read_if_there(path));
    const auto seal = care::read_seal(text.value_or(""));
    return seal ? std::optional(*seal) : std::nullopt;
}

std::string former_wal(const Tools& tools, const care::Repository& repository) {
    return postgres::unarchived_path(tools.data_dir(), SystemId(repository.system_id));
}

// The names of the whole files in there, the oldest first. The directory is removed once these are archived,
// so an error must not pass for their absence.
Result<std::set<std::string>> waiting_in(const std::string& directory) {
    const std::string statuses = directory + "/archive_status";
    std::set<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(statuses, error), end; !error && entry != end;
         entry.increment(error)) {
        if (entry->path().extension() != ".ready") continue;
        const std::string name = entry->path().stem();
        PGHERD_TRY(const bool there, is_there(fmt::format("{}/{}", directory, name)));
        if (there) names.insert(name);
    }
    if (error && error != std::errc::no_such_file_or_directory)
        return fail(fmt::format("cannot read {}: {}", statuses, error.message()));
    return names;
}

}  // namespace

Status note_ownership(const Tools& tools, const care::Claimant& cluster, bool is_owner) {
    const std::string path = ownership_note(tools, cluster.system_id);
    if (!is_owner) return postgres::remove_file(path);
    return tools.write_file(
        path, care::write_seal({.founding = care::Line(cluster.timeline, cluster.history).founding()}));
}

// The duty `upgrade` reports a record that cannot be read.
Result<std::vector<care::Predecessor>> read_predecessors(const Tools& tools) {
    const auto lineage = postgres::read_lineage(tools.data_dir());
    std::vector<care::Predecessor> predecessors;
    for (const postgres::PastUpgrade& upgrade : lineage.value_or(std::vector<postgres::PastUpgrade>())) {
        const std::uint64_t system_id = upgrade.former_system_id.value();
        PGHERD_TRY(const auto note, read_note(ownership_note(tools, system_id)));
        predecessors.push_back({.system_id = system_id,
                                .major = upgrade.from,
                                .ended = upgrade.time,
                                .as_owner = note ? std::optional(note->founding) : std::nullopt});
    }
    return predecessors;
}

// Nothing is pushed that the repository has. So a second attempt pushes nothing at all, which matters: an
// interrupted stanza-upgrade may have switched the archive already.
Async<void> close_former_archive(const Tools& tools, const PgBackRest& single, care::Repository repository) {
    const std::string directory = former_wal(tools, repository);
    PGHERD_CO_TRY(const auto waiting, waiting_in(directory));
    for (const std::string& name : waiting) {
        const auto segment = care::WalFile::named(name);
        const Timeline timeline{care::parse_hex_word(name.substr(0, 8)).value_or(0)};
        const bool is_new =
            segment ? repository.segments.try_emplace(*segment).second
                    : name == care::history_name(timeline) && !repository.histories.contains(timeline);
        if (!is_new) continue;
        if (const Status pushed = co_await single.push_former(fmt::format("{}/{}", directory, name)); !pushed)
            co_return fail(
                fmt::format("WAL of PostgreSQL {} in {} has not been archived; remove that directory to "
                            "continue without it: {}",
                            repository.major, directory, pushed.error().message));
    }
    PGHERD_CO_TRY(const auto note,
                  read_note(postgres::end_of_wal_note(tools.settings.agent, SystemId(repository.system_id))));
    const auto seal = note && note->complete ? care::closing_seal(repository, *note->complete) : std::nullopt;
    if (!seal) co_return Status{};
    const std::string file = fmt::format("{}/pgbackrest/{}", tools.settings.directory, care::kSealName);
    PGHERD_CO_CHECK(tools.write_file(file, care::write_seal(*seal), Sync::later));
    co_return co_await single.push_former(file);
}

Status remove_former_wal(const Tools& tools, const care::Repository& repository) {
    return remove_tree(former_wal(tools, repository));
}

}  // namespace pgherd::steward
