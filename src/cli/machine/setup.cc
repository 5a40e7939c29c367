#include "cli/machine/setup.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/json/fields.h"
#include "lib/json/yaml.h"
#include "platform/local/user.h"
#include "platform/machine/certificates.h"
#include "platform/machine/network.h"
#include "platform/machine/shared_files.h"
#include "platform/roster/layout.h"
#include "platform/roster/render.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/identity.h"

namespace pgherd::machine {
namespace {

namespace fs = std::filesystem;

constexpr const char* kSetupLock = "/run/pgherd-setup.lock";

Status read_data_dir(const std::string& text, std::string& into) {
    if (!text.starts_with('/') || text.find_first_of(" \t\r\n\"'\\%") != std::string::npos)
        return invalid("expected an absolute path without white space, quotes, backslashes or percent signs");
    into = (fs::path(text) / "").lexically_normal().parent_path();
    for (const std::string unfit : {"/tmp", "/var/tmp", "/run", "/dev", kConfigDir, kEtcdDir, kHomeDir})
        if ((into + "/").starts_with(unfit + "/"))
            return invalid(fmt::format("a database is not safe in {}", unfit));
    return {};
}

Status give_to(const local::User& user, const std::string& path) {
    if (::lchown(path.c_str(), user.uid, user.gid) == 0) return {};
    return fail(fmt::format("cannot change the owner of {}: {}", path, std::strerror(errno)));
}

Status write_private_files(const Setup& setup, const std::vector<MemberFile>& files) {
    const Entry& self = setup.identity.self;
    PGHERD_CHECK(put_file(kIdentityFile, write_json(setup.identity)));
    PGHERD_CHECK(put_file(kRosterFile, write_json(setup.roster)));
    if (setup.roster.own_etcd) PGHERD_CHECK(put_file(kEtcdHostsFile, with_seated_hosts("", setup.roster)));
    PGHERD_CHECK(tend_internal_certificate(setup.identity));
    PGHERD_CHECK(renew_member_certificate(setup.roster.ca, self));
    PGHERD_CHECK(write_shared_files(setup.roster.files));
    for (const auto& [path, content] : setup.secrets) PGHERD_CHECK(put_file(path, content));
    for (const MemberFile& file : files)
        if (file.secret) PGHERD_CHECK(put_file(file.path, file.text));
    return {};
}

}  // namespace

void add_setup_options(ArgumentParser& parser, SetupOptions& options) {
    parser.option("--name", "NAME", options.name, "this machine's name in the cluster").otherwise =
        "its host name";
    parser.option("--address", "IP", options.address, "where the other machines reach this one").otherwise =
        "detected";
    parser.option("--host-name", "NAME", options.host_names,
                  "an additional name or address for its certificate; may be repeated");
    parser
        .option(
            "--data-dir", "DIR",
            [&](const std::string& text) { return read_data_dir(text, options.data_dir); },
            "PostgreSQL's data directory")
        .otherwise = fmt::format("{}/data", kMachineState);
    parser.dry_run(options.check, "only run the checks, and change nothing").formerly("--check");
    parser.timeout(options.timeout, "how long to wait for each step, except for copying and replaying data")
        .otherwise = "2min";
}

Result<Descriptor> lock_machine() {
    if (::geteuid() != 0) return fail("this command must be run as root");
    if (!postgres::exists("/run/systemd/system"))
        return fail("this machine does not run systemd; use `pgherd up` or `pgherd container` instead");
    ::umask(022);
    Descriptor lock(::open(kSetupLock, O_CREAT | O_RDWR | O_CLOEXEC, 0600));
    if (!lock) return fail(fmt::format("cannot open {}: {}", kSetupLock, std::strerror(errno)));
    if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
        return fail("another command is setting up this machine");
    return lock;
}

Result<Entry> describe_self(const SetupOptions& options, const std::string& address) {
    std::array<char, 256> buffer{};
    ::gethostname(buffer.data(), buffer.size() - 1);
    const std::string host = buffer.data();
    Entry self{.name = options.name.empty() ? host.substr(0, host.find('.')) : options.name,
               .address = address,
               .host_names = options.host_names};
    PGHERD_CHECK(check_machine_name(self.name));
    for (const std::string& name : self.host_names)
        if (!is_host(name))
            return invalid(fmt::format("--host-name: \"{}\" is not a host name or address", name));
    if (host != self.name && is_host(host)) self.host_names.push_back(host);
    PGHERD_TRY(self.id, random_password());
    return self;
}

Status check_resumable(const SetupOptions& options, const Entry& self) {
    PGHERD_CHECK(check_not_removed());
    PGHERD_CHECK(check_own_address(self));
    if (!options.name.empty() && options.name != self.name) return contradiction("--name");
    if (!options.address.empty() &&
        choose_interface(own_interfaces(), options.address).value_or(Interface()).address != self.address)
        return contradiction("--address");
    PGHERD_TRY(const std::string data_dir, configured_data_dir());
    if (!options.data_dir.empty() && options.data_dir != data_dir) return contradiction("--data-dir");
    for (const std::string& name : options.host_names)
        if (std::ranges::count(self.host_names, name) == 0) return contradiction("--host-name");
    return {};
}

Status contradiction(std::string_view option) {
    return fail(
        fmt::format("this machine was set up with a different {}. To change that, remove it from its cluster "
                    "and run `pgherd machine reset`",
                    option));
}

// The agent's file cannot be loaded as a whole if a file that it names is missing.
Result<std::string> configured_data_dir() {
    PGHERD_TRY(const auto text, read_if_there(kMachineAgentFile));
    const auto agent = from_json_as<JsonObject>(parse_yaml(text.value_or(""), "").value_or(Json()));
    return managed_member({}, "", text_in(object_or_empty(agent, "postgresql"), "data_dir")).data_dir;
}

Status make_directories(const MemberSpec& member) {
    PGHERD_TRY(const local::User user, local::cluster_user());
    std::vector<std::pair<std::string, mode_t>> own{
        {kMachineSecretsDir, 0700}, {kPasswordsDir, 0700}, {kMachineTlsDir, 0755}, {kMachineState, 0700}};
    if (const std::string parent = fs::path(member.data_dir).parent_path(); !postgres::exists(parent))
        own.emplace_back(parent, 0700);
    // An administrator may have created these.
    for (const std::string& path : {member.data_dir, std::string(kEtcdDir)})
        if (postgres::exists(path)) own.emplace_back(path, 0700);
    for (const auto& [path, mode] : own) {
        PGHERD_CHECK(postgres::make_directory({}, path, mode));
        PGHERD_CHECK(give_to(user, path));
        PGHERD_CHECK(sync_parent(path));
    }
    return {};
}

Status write_setup(const Setup& setup) {
    const std::vector<MemberFile> files =
        managed_files(setup.cluster, setup.member, setup.identity.self.witness);
    {
        PGHERD_TRY(const local::User user, local::cluster_user());
        const local::ActingAs acting(user);
        PGHERD_CHECK(write_private_files(setup, files));
    }
    if (setup.sandbox) PGHERD_CHECK(put_file(kSandboxDropIn, unit_sandbox(), 0644));
    for (const MemberFile& file : files)
        if (!file.secret) PGHERD_CHECK(put_file(file.path, file.text, 0644));
    return {};
}

}  // namespace pgherd::machine
