// `pgherd machine reset` deletes nothing: the data may hold commits that no other machine has, and the files
// a passphrase without which the backups are lost.
#include <algorithm>
#include <filesystem>

#include "cli/machine/console.h"
#include "cli/machine/manage.h"
#include "cli/machine/setup.h"
#include "lib/base/text.h"
#include "lib/eventloop/complete.h"
#include "platform/local/user.h"
#include "platform/machine/home.h"
#include "platform/machine/peers.h"
#include "platform/roster/layout.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/datadir.h"

namespace pgherd::machine {
namespace {

namespace fs = std::filesystem;

// Moves the entries of `directory` that `belongs` selects into its subdirectory `target`. They stay on their
// file system, and the directory's owner does it, so that root follows none of that user's links.
Status set_aside(const fs::path& directory, const std::string& target,
                 const std::function<bool(const std::string&)>& belongs) {
    if (!postgres::exists(directory)) return {};
    PGHERD_TRY(const local::User owner, local::owner_of(directory));
    const local::ActingAs acting(owner);
    for (const fs::path& path : entries_of(directory)) {
        if (!belongs(path.filename())) continue;
        PGHERD_CHECK(postgres::make_directory({}, directory / target));
        std::error_code error;
        fs::rename(path, directory / target / path.filename(), error);
        if (error) return fail(fmt::format("cannot move {} aside: {}", path.string(), error.message()));
    }
    return {};
}

auto among(std::vector<std::string> names) {
    return
        [names = std::move(names)](const std::string& name) { return std::ranges::count(names, name) > 0; };
}

// A member that the others still count on must be removed first. They are asked, because this machine may
// have been down when that happened.
Status check_not_needed(const Home& home) {
    if (postgres::exists(kRemovedFile)) return {};
    const Entry& self = home.identity.self;
    // A clone is not the machine that they count on.
    if (!check_own_address(self)) return {};
    Roster roster = home.roster;
    EventLoop loop;
    Peers peers(loop);
    States states = complete(loop, peers.survey(roster, keep_newest(roster)));
    const Entry* entry = roster.with_id(self.id);
    if (!entry &&
        std::ranges::any_of(states, [](const auto& other) { return other.second && !other.second->settled; }))
        return fail(
            "etcd may still need this machine's vote; leave pgherd running here until it stops by itself");
    states.erase(self.name);
    if (!entry || !entry->joined || unreachable_in(states).size() == states.size()) return {};
    return fail(
        fmt::format("this machine still belongs to cluster \"{}\"; run `pgherd machine remove {}` first",
                    home.identity.cluster.scope, self.name));
}

}  // namespace

Status reset_machine(bool force) {
    PGHERD_TRY(const Descriptor lock, lock_machine());
    if (!postgres::exists(kUnitDropIn) && !postgres::exists(kIdentityFile))
        return fail("this machine was not set up by `pgherd init` or `pgherd join`");
    if (const auto home = load_home()) PGHERD_CHECK(check_not_needed(*home));
    PGHERD_TRY(const fs::path data, configured_data_dir());
    PGHERD_CHECK(confirm_unless(
        force, "Stop pgherd on this machine, and move its data and configuration aside?", "the reset"));
    PGHERD_CHECK(run_program({"systemctl", "disable", "--now", "pgherd"}));
    PGHERD_CHECK(postgres::check_stopped(data));
    const std::string target = fmt::format("reset-{}", unix_seconds(wall_now()));
    PGHERD_CHECK(
        set_aside(data.parent_path(), target, [base = data.filename().string()](const std::string& name) {
            return name == base || name == base + "-steward" || name.starts_with(base + ".");
        }));
    PGHERD_CHECK(
        set_aside(kEtcdDir, target, [](const std::string& name) { return parse_uint(name).has_value(); }));
    PGHERD_CHECK(
        set_aside(kConfigDir, target, among({"agent.yml", "layers", "passwords", "secrets", "tls"})));
    PGHERD_CHECK(set_aside(kMachineState, target, among({"machine", "steward"})));
    PGHERD_CHECK(postgres::remove_file(kSandboxDropIn));
    PGHERD_CHECK(postgres::remove_file(kUnitDropIn));
    PGHERD_CHECK(run_program({"systemctl", "daemon-reload"}));
    say("This machine can now run `pgherd init` or `pgherd join`. Delete these when you no longer need "
        "them:");
    for (const fs::path& directory :
         std::set<fs::path>{data.parent_path(), kEtcdDir, kConfigDir, kMachineState})
        if (postgres::exists(directory / target)) say("  {}", (directory / target).string());
    return {};
}

}  // namespace pgherd::machine
