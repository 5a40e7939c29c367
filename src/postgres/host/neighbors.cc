#include "postgres/host/neighbors.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/process_info.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/host/tablespaces.h"

namespace pgherd::postgres {
namespace {

bool is_same_directory(const std::string& a, const std::string& b) {
    std::error_code error;
    return std::filesystem::equivalent(a, b, error);
}

std::string as_seen_by(pid_t pid, const std::string& path) {
    return fmt::format("/proc/{}/root{}", pid, path);
}

}  // namespace

std::string Neighbor::data_dir() const {
    return fmt::format("/proc/{}/cwd", postmaster);
}

std::vector<std::string> Neighbor::shared_tablespaces(const std::string& own_data_dir) const {
    const auto own = linked_tablespaces(own_data_dir);
    std::vector<std::string> shared;
    if (!own) return shared;
    for (const auto& [oid, location] : linked_tablespaces(data_dir()).value_or(TablespaceLinks{})) {
        const auto link = own->find(oid);
        if (is_same_directory(link == own->end() ? location : link->second, as_seen_by(postmaster, location)))
            shared.push_back(oid);
    }
    return shared;
}

bool Neighbor::uses_tablespace(const std::string& directory) const {
    return std::ranges::any_of(
        linked_tablespaces(data_dir()).value_or(TablespaceLinks{}),
        [&](const auto& link) { return is_same_directory(directory, as_seen_by(postmaster, link.second)); });
}

std::vector<Neighbor> running_servers() {
    std::vector<Neighbor> servers;
    for (const ProcessInfo& process : all_processes()) {
        // The name comes first, because the working directory of another program may be on a hung volume.
        if (!process_name(process.pid).value_or("").starts_with("post")) continue;
        const Neighbor server{process.pid};
        const auto lock = read_lock_file(server.data_dir());
        if (lock && *lock && (*lock)->pid == process.pid) servers.push_back(server);
    }
    return servers;
}

std::vector<Neighbor> local_primaries(const std::string& data_dir) {
    const auto system_id = control_system_id(data_dir);
    std::vector<Neighbor> servers = running_servers();
    // If in doubt, a server counts as a primary: sharing its tablespaces would damage it.
    std::erase_if(servers, [&](const Neighbor& server) {
        const std::string other = server.data_dir();
        return is_same_directory(other, data_dir) || !system_id || control_system_id(other) != system_id ||
               is_there(other + "/standby.signal").value_or(false) ||
               is_there(other + "/recovery.signal").value_or(false);
    });
    return servers;
}

}  // namespace pgherd::postgres
