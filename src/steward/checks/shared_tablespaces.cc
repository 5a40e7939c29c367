#include "steward/checks/shared_tablespaces.h"

#include <filesystem>

#include <fmt/format.h>

#include "postgres/host/identity.h"
#include "postgres/host/tablespaces.h"
#include "steward/checks/peer_files.h"
#include "steward/checks/suspect_review.h"

namespace pgherd::steward {
namespace {

namespace fs = std::filesystem;

struct Probe {
    std::string location;
    std::string path;  // relative to the data directory
};

// PostgreSQL's tools and pgBackRest skip files whose names begin with pgsql_tmp. The member's name is hashed,
// because it may contain slashes.
std::string probe_prefix(const AgentConfig& agent) {
    return fmt::format("pgsql_tmp.pgherd.{:x}.", std::hash<std::string>{}(agent.name.text()));
}

// Also removes the probes that a killed steward has left in the same directories.
Status remove_probes(const AgentConfig& agent, const std::vector<Probe>& probes) {
    for (const Probe& probe : probes) {
        std::error_code error;
        const fs::path directory = (fs::path(agent.postgres.data_dir) / probe.path).parent_path();
        for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
             entry.increment(error))
            if (entry->path().filename().string().starts_with(probe_prefix(agent)))
                PGHERD_CHECK(postgres::remove_file(entry->path()));
    }
    return {};
}

// Creates one in each tablespace. The name is new each time, because an NFS client remembers that a file did
// not exist. A tablespace that is full, or is being dropped, is left for the next time.
Result<std::vector<Probe>> create_probes(const AgentConfig& agent) {
    const std::string& data_dir = agent.postgres.data_dir;
    PGHERD_TRY(const postgres::TablespaceLinks links, postgres::linked_tablespaces(data_dir));
    std::vector<Probe> probes;
    if (links.empty()) return probes;
    PGHERD_TRY(const std::string version, postgres::version_directory(data_dir));
    PGHERD_TRY(const postgres::Identity identity, postgres::find_identity(agent.postgres.run_as));
    const std::string name = probe_prefix(agent) + std::to_string(wall_now().time_since_epoch().count());
    for (const auto& [oid, location] : links) {
        const std::string path = fmt::format("pg_tblspc/{}/{}/{}", oid, version, name);
        if (postgres::write_file(identity, fmt::format("{}/{}", data_dir, path), "", 0600, Sync::later))
            probes.push_back({location, path});
    }
    return probes;
}

}  // namespace

Async<std::vector<care::SharedTablespace>> find_shared_tablespaces(const Tools& tools, Worker& worker,
                                                                   SituationPtr now) {
    auto create = [agent = tools.settings.agent] { return create_probes(agent); };
    PGHERD_CO_TRY(const std::vector<Probe> probes, co_await on_disk(worker, std::move(create)));
    std::vector<care::SharedTablespace> shared;
    if (probes.empty()) co_return shared;
    for (const auto& [name, member] : now->members) {
        if (name == now->self || !member.runs()) continue;
        const auto peer = co_await log_in_to_peer(tools, member);
        if (!peer) continue;
        for (const Probe& probe : probes)
            if ((co_await peer_has_file(**peer, probe.path)).value_or(false))
                shared.push_back({probe.location, name});
    }
    auto remove = [agent = tools.settings.agent, probes] { return remove_probes(agent, probes); };
    PGHERD_CO_CHECK(co_await on_disk(worker, std::move(remove)));
    co_return shared;
}

}  // namespace pgherd::steward
