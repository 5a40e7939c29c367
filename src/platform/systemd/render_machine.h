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

// Where the machines look for the passwords that members share; a file each, named as in `kMachineSecrets`.
inline constexpr const char* kMachineSecretsDir = "/etc/pgherd/secrets";
inline constexpr const char* kMachineSecrets[] = {"superuser-password", "replication-password",
                                                  "rewind-password", "restapi-password"};

// With `tls` in the document: server.crt, server.key and ca.crt of the machine.
inline constexpr const char* kMachineTlsDir = "/etc/pgherd/tls";

// Whether this has the form of a host name or an address.
bool is_host(std::string_view text);

// The text of pgherd.service, which is also installed with the program. `member` ends its description.
std::string machine_unit(std::string_view member);

// `etcd`: where members meet.
std::vector<MemberFile> render_machine(const ClusterDocument& document, const Machine& machine,
                                       const EtcdStore& etcd);

}  // namespace pgherd
