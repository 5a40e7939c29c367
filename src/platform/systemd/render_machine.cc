// One unit for each machine: systemd keeps the supervisor alive, which runs the agent, the steward and what
// the steward asks for. Everything that changes lies in /var/lib/pgherd, what people edit in /etc/pgherd.
#include "platform/systemd/render_machine.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/hashes_apart.h"
#include "cluster/spec/memory_sizing.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

// systemd and the supervisor look for it in /usr/local/bin and then in /usr/bin, where the package has it.
constexpr const char* kProgram = "pgherd";

constexpr std::string_view kUnit = R"([Unit]
Description=PostgreSQL with pgherd: {member}
Documentation=man:pgherd(1)
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
User=postgres
StateDirectory=pgherd
StateDirectoryMode=0700
RuntimeDirectory=pgherd
Environment=PEBBLE=/etc/pgherd PEBBLE_SOCKET={socket} PEBBLE_PERSIST=never
{precondition}ExecStart={program} supervisor run --verbose
# The supervisor ends its services in order; systemd kills what is left after it.
KillMode=mixed
TimeoutStopSec=5min
Restart=on-failure
RestartSec=3s
# The start fails if all services exit at once.
Environment=PGHERD_REQUIRE_SERVICE=1
# When memory runs out, the kernel kills a backend rather than the postmaster, and the unit keeps running.
OOMPolicy=continue
OOMScoreAdjust=-900
Environment=PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj
# The agent and etcd get the CPU before busy backends. PostgreSQL and its tools run at the normal priority.
Nice=-10
Environment=PGHERD_NICE_INCREMENT=10
# Without a CPU cgroup of the unit's own, the kernel's autogroups would override these nice values.
CPUWeight=1000
# Each connection is a process.
TasksMax=infinity

[Install]
WantedBy=multi-user.target
)";

constexpr std::string_view kAddressCheck =
    "# A machine of `init` or `join` that lacks its address, such as a clone, must not pose as the member.\n"
    "ExecStartPre=pgherd machine-service --check\n";

// ProtectSystem=strict and ProtectHome are left out because tablespaces and repositories can be anywhere,
// PrivateTmp because of COPY, PrivateDevices and ProtectClock because of the watchdog, and
// MemoryDenyWriteExecute because of JIT compilation.
constexpr std::string_view kSandbox =
    R"(# Confines PostgreSQL and pgherd. Programs that they run cannot use sudo.
# Change a setting with `systemctl edit pgherd`. To turn the sandbox off, empty this file.
[Service]
NoNewPrivileges=yes
CapabilityBoundingSet=
ProtectSystem=full
ReadWritePaths=-/etc/pgherd -/etc/postgresql -/usr/local
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
)";

// In a unit, "%" begins a specifier, and a backslash at the end of a line joins it with the next.
std::string unit_text(std::string_view text) {
    std::string written;
    for (const char c : text) {
        if (c == '%') written += '%';
        written += c == '\\' || static_cast<unsigned char>(c) < ' ' ? '?' : c;
    }
    return written;
}

std::string unit_of(std::string_view member, std::string_view precondition = {}) {
    return fmt::format(kUnit, fmt::arg("member", unit_text(member)), fmt::arg("socket", kMachineSocket),
                       fmt::arg("precondition", precondition), fmt::arg("program", kProgram));
}

Password secret(const char* name) {
    return {.file = fmt::format("{}/{}", kMachineSecretsDir, name)};
}

}  // namespace

ClusterSpec machine_cluster_spec(const ClusterDocument& document, const EtcdStore& etcd) {
    ClusterSpec cluster = spread_cluster_defaults();
    cluster.scope = document.name.empty() ? "pg" : document.name;
    cluster.superuser_password = secret("superuser-password");
    cluster.replication_password = secret("replication-password");
    cluster.rewind_password = secret("rewind-password");
    cluster.rest_password = secret("restapi-password");
    cluster.rest_username = "pgherd";
    cluster.dynamic_config = apply_document(document, cluster.dynamic_config);
    set_memory_percent(cluster.dynamic_config, 100);
    cluster.store = etcd;
    cluster.postgres = document.postgres;
    return cluster;
}

MemberSpec machine_member_spec(const ClusterDocument& document, const Machine& machine) {
    MemberSpec member{
        .name = machine.name,
        .host = machine.address,
        .listen_host = all_addresses_for(machine.address),
        .data_dir = fmt::format("{}/data", kMachineState),
        .bin_dir = document.postgres ? fmt::format("/usr/lib/postgresql/{}/bin", document.postgres) : "",
        .steward_dir = fmt::format("{}/steward", kMachineState),
        .supervisor_socket = kMachineSocket,
        .clone_from = true};
    use_usual_ports(member);
    member.tls = tls_files_in(kMachineTlsDir);
    return member;
}

bool is_host(std::string_view text) {
    const std::string small = to_lower(text);
    const bool ipv6 = std::ranges::count(small, ':') > 1;
    return !small.empty() &&
           small.find_first_not_of(ipv6 ? "0123456789abcdef:." : "0123456789abcdefghijklmnopqrstuvwxyz.-_") ==
               std::string::npos;
}

std::string installed_unit() {
    return unit_of("the member in /etc/pgherd", kAddressCheck);
}

std::string_view unit_sandbox() {
    return kSandbox;
}

std::vector<MemberFile> machine_files(ClusterSpec cluster, const MemberSpec& spec) {
    const JsonObject hashes = take_hashes(cluster.dynamic_config);
    if (!hashes.empty()) cluster.dynamic_config_file = fmt::format("{}/hashes.yml", kMachineSecretsDir);
    const InstalledMember member{.spec = spec, .agent_file = kMachineAgentFile, .working_dir = kMachineState};
    auto files =
        member_files(cluster, {.program = kProgram, .layers_dir = "/etc/pgherd/layers", .members = {member}});
    if (!hashes.empty()) files.push_back({cluster.dynamic_config_file, to_yaml(hashes), true});
    return files;
}

std::vector<MemberFile> render_machine(const ClusterDocument& document, const Machine& machine,
                                       const EtcdStore& etcd) {
    const ClusterSpec cluster = machine_cluster_spec(document, etcd);
    auto files = machine_files(cluster, machine_member_spec(document, machine));
    files.push_back({"/etc/systemd/system/pgherd.service",
                     unit_of(fmt::format("member {} of cluster {}", machine.name.text(), cluster.scope))});
    return files;
}

}  // namespace pgherd
