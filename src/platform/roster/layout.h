// Where a machine that `pgherd init` or `pgherd join` has set up keeps its files, and where it listens.
#pragma once

#include <cstdint>

namespace pgherd::machine {

inline constexpr std::uint16_t kServicePort = 8009;
inline constexpr std::uint16_t kEtcdClientPort = 2379;
inline constexpr std::uint16_t kEtcdPeerPort = 2380;

// Where systemd looks for programs, whatever the PATH of the administrator's shell.
inline constexpr const char* kUnitPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

// The administrator's files.
inline constexpr const char* kConfigDir = "/etc/pgherd";
inline constexpr const char* kPasswordsDir = "/etc/pgherd/passwords";
inline constexpr const char* kEtcdOverrides = "/etc/pgherd/etcd.yml";
inline constexpr const char* kMachineLayer = "/etc/pgherd/layers/002-machine.yaml";
inline constexpr const char* kUnitDropIn = "/etc/systemd/system/pgherd.service.d/machine.conf";

// The machine service's files.
inline constexpr const char* kHomeDir = "/var/lib/pgherd/machine";
inline constexpr const char* kIdentityFile = "/var/lib/pgherd/machine/identity.json";
inline constexpr const char* kRosterFile = "/var/lib/pgherd/machine/roster.json";
inline constexpr const char* kRemovedFile = "/var/lib/pgherd/machine/removed";
inline constexpr const char* kEtcdHostsFile = "/var/lib/pgherd/machine/etcd-hosts";
inline constexpr const char* kInternalTlsDir = "/var/lib/pgherd/machine/tls";
inline constexpr const char* kAuthorityDir = "/var/lib/pgherd/machine/ca";
inline constexpr const char* kSharedFilesDir = "/var/lib/pgherd/machine/files";
inline constexpr const char* kEtcdDir = "/var/lib/pgherd/etcd";
inline constexpr const char* kReportFile = "/run/pgherd/machines.json";

}  // namespace pgherd::machine
