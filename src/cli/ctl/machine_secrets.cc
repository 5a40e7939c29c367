#include "cli/ctl/machine_secrets.h"

#include <filesystem>

#include "platform/machine/shared_files.h"
#include "postgres/host/identity.h"

namespace pgherd::ctl {

void keep_absent_passwords(Context& context, Care& wanted, const Care& live, const std::string& spec_dir) {
    for (auto& [name, user] : wanted.users) {
        const auto known = live.users.find(name);
        if (user.password_file.empty() || known == live.users.end() || known->second.password.empty() ||
            postgres::is_there(std::filesystem::path(spec_dir) / user.password_file).value_or(true))
            continue;
        context.terminal.complain(fmt::format(
            "User \"{}\" keeps its password, because {} is not on this machine", name, user.password_file));
        user.password_file.clear();
    }
}

Result<std::function<Status()>> share_files(Context& context, Care& wanted, const Care& live,
                                            const std::string& spec_dir) {
    PGHERD_TRY(const machine::Home home, machine::load_home());
    const auto tell_kept = [&](const std::string& path) {
        context.terminal.complain(
            fmt::format("The cluster keeps its copy of {}, which is not on this machine", path));
    };
    PGHERD_TRY(const machine::SharedFiles files,
               machine::copy_files(wanted, spec_dir, machine::files_in_use(live, home.roster.files),
                                   home.identity.cluster.roster_key, tell_kept));
    return [home, files, read_at = wall_now()] { return machine::publish_files(home, files, read_at); };
}

}  // namespace pgherd::ctl
