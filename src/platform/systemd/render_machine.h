// A cluster document to the files of a machine of its own, where systemd runs the supervisor.
#pragma once

#include <string>
#include <vector>

#include "cluster/spec/cluster_document.h"
#include "platform/member/files.h"

namespace pgherd {

struct Machine {
    MemberName name;
    std::string address;  // where the others reach it
};

inline constexpr const char* kMachineAgentFile = "/etc/pgherd/agent.yml";
inline constexpr const char* kMachineState = "/var/lib/pgherd";
inline constexpr const char* kMachineSocket = "/run/pgherd/supervisor.socket";

// Where the machines look for the passwords that members share; a file each, named as in `kMachineSecrets`.
inline constexpr const char* kMachineSecretsDir = "/etc/pgherd/secrets";
inline constexpr const char* kMachineSecrets[] = {"superuser-password", "replication-password",
                                                  "rewind-password", "restapi-password"};

// With `tls` in the document: server.crt, server.key and ca.crt of the machine.
inline constexpr const char* kMachineTlsDir = "/etc/pgherd/tls";

// Whether this has the form of a host name or an address.
bool is_host(std::string_view text);

// The text of the pgherd.service that is installed with the program.
std::string installed_unit();
// A drop-in that confines the unit. It is not part of the unit, because an upgrade of the package must not
// take privileges from the callbacks and archive commands of an existing member.
std::string_view unit_sandbox();
inline constexpr const char* kSandboxDropIn = "/etc/systemd/system/pgherd.service.d/sandbox.conf";
inline constexpr const char* kInstalledSandbox = "/usr/share/pgherd/sandbox.conf";

// `etcd`: where members meet.
ClusterSpec machine_cluster_spec(const ClusterDocument& document, const EtcdStore& etcd);
MemberSpec machine_member_spec(const ClusterDocument& document, const Machine& machine);
// The agent's file, the layer, and the file with the password hashes if there are any.
std::vector<MemberFile> machine_files(ClusterSpec cluster, const MemberSpec& spec);

// The same files, and the unit.
std::vector<MemberFile> render_machine(const ClusterDocument& document, const Machine& machine,
                                       const EtcdStore& etcd);

}  // namespace pgherd
