#include "postgres/server/archive.h"

#include <fmt/format.h>

#include "lib/json/fields.h"
#include "postgres/server/identity.h"

namespace pgherd::postgres {
namespace {

constexpr std::string_view kPermit = "/pgbackrest/may-fetch";

std::string steward_directory(const AgentConfig& agent) {
    return text_in(object_or_empty(agent.document, "steward"), "directory");
}

}  // namespace

std::string pgbackrest_configuration(const AgentConfig& agent) {
    return steward_directory(agent) + "/pgbackrest.conf";
}

std::string pgbackrest_command(const AgentConfig& agent) {
    return fmt::format("pgbackrest --config={} --stanza={}", command_word(pgbackrest_configuration(agent)),
                       command_word(agent.scope));
}

void add_archiving(const AgentConfig& agent, const DynamicConfig& dynamic, Parameters& parameters) {
    if (steward_directory(agent).empty() || parameters.contains("archive_command") ||
        parameters.contains("archive_library"))
        return;
    const JsonObject& backup = object_or_empty(object_or_empty(dynamic.document, "pgherd"), "backup");
    if (object_or_empty(backup, "repositories").empty()) {
        if (parameters.emplace("archive_mode", "on").second) parameters["archive_command"] = kNoArchive;
        return;
    }
    parameters.emplace("archive_mode", "on");
    parameters.emplace("archive_timeout", "60");
    parameters["archive_command"] = push_command(agent);
}

std::string push_command(const AgentConfig& agent) {
    return fmt::format("test -e {} && {} archive-push \"%p\"", command_word(archive_permit(agent)),
                       pgbackrest_command(agent));
}

std::string archive_permit(const AgentConfig& agent) {
    return steward_directory(agent) + "/pgbackrest/may-archive";
}

Status withdraw_archive_permit(const AgentConfig& agent) {
    return steward_directory(agent).empty() ? Status{} : remove_file(archive_permit(agent));
}

// PostgreSQL gives up if a command ends by a signal or is not found, so all failures become a plain one.
// Names with a dot are those of timelines, which need not exist.
std::string fetch_command(const AgentConfig& agent) {
    const std::string directory = steward_directory(agent);
    if (directory.empty()) return {};
    return fmt::format(
        "test -e {} && {} archive-get %f \"%p\" || {{ case %f in *.*) ;; *) echo %f > {} ;; esac; exit 1; }} "
        "2>/dev/null",
        command_word(fetch_permit(directory)), pgbackrest_command(agent),
        command_word(missed_wal(directory)));
}

bool is_fetch_command(std::string_view restore_command) {
    return restore_command.find(kPermit) != std::string_view::npos;
}

std::string fetch_permit(const std::string& directory) {
    return directory + std::string(kPermit);
}

std::string missed_wal(const std::string& directory) {
    return directory + "/pgbackrest/missed-wal";
}

}  // namespace pgherd::postgres
