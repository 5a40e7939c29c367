#include "platform/machine/home.h"

#include <fmt/format.h>
#include <unistd.h>

#include "cluster/patroni/agent_config.h"
#include "lib/base/files.h"
#include "platform/machine/network.h"
#include "platform/roster/layout.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/identity.h"

namespace pgherd::machine {
namespace {

template <class T>
Result<T> load_json(const std::string& path) {
    const auto text = read_file(path);
    if (!text && text.error().code == ErrorCode::denied)
        return fail(text.error().message + "; run this command as root or as postgres");
    if (!text) return std::unexpected(text.error());
    auto value = parse_as<T>(*text);
    if (!value) return std::unexpected(with_context(value.error(), path));
    return value;
}

}  // namespace

Result<bool> is_set_up() {
    return is_there(kMachineLayer);
}

Status check_not_removed() {
    PGHERD_TRY(const bool removed, is_there(kRemovedFile));
    if (removed)
        return fail(
            "this machine was removed from its cluster; run `pgherd machine reset` before you use it again");
    return {};
}

Status check_own_address(const Entry& self) {
    if (has_address(self.address)) return {};
    return fail(
        fmt::format("this machine does not have the address of {0}, {1}. If it is {0}, restore that "
                    "address, or run `pgherd machine set-address {0}=ADDRESS`, and list every other "
                    "machine that has moved too. If it is a clone, run `pgherd machine reset`",
                    self.name, self.address));
}

Result<Home> load_home() {
    PGHERD_TRY(const bool set_up, is_set_up());
    if (!set_up) return fail("this machine was not set up by `pgherd init` or `pgherd join`");
    Home home;
    PGHERD_TRY(home.identity, load_json<Identity>(kIdentityFile));
    PGHERD_TRY(home.roster, load_json<Roster>(kRosterFile));
    // A mistake in the agent's file must not keep this machine's etcd from running.
    home.store = own_etcd_config(home.identity.self);
    if (home.roster.own_etcd) return home;
    PGHERD_TRY(const AgentConfig agent, load_agent_config(kMachineAgentFile, {}));
    home.store = agent.store;
    return home;
}

Status replace_identity(Home& home, Identity identity) {
    if (identity == home.identity) return {};
    PGHERD_CHECK(put_file(kIdentityFile, write_json(identity)));
    home.identity = std::move(identity);
    return {};
}

StoreConfig own_etcd_config(const Entry& self) {
    return {.kind = StoreKind::etcd,
            .endpoints = {{self.address, kEtcdClientPort}},
            .https = true,
            .tls = tls_files_in(kInternalTlsDir),
            .hosts_file = kEtcdHostsFile};
}

std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory) {
    std::vector<std::filesystem::path> paths;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; entry != end;
         entry.increment(error))
        paths.push_back(entry->path());
    return paths;
}

Status put_file(const std::string& path, std::string_view content, mode_t mode) {
    const std::string directory = std::filesystem::path(path).parent_path();
    if (!postgres::exists(directory)) {
        PGHERD_CHECK(postgres::make_directory({}, directory, mode == 0600 ? 0700 : 0755));
        PGHERD_CHECK(sync_parent(directory));
    }
    return postgres::write_file({.uid = ::geteuid()}, path, content, mode);
}

}  // namespace pgherd::machine
