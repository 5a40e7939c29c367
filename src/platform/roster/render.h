// The configuration of a machine's own services: the machine service and etcd, beside the member's files.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/cluster_document.h"
#include "platform/member/files.h"
#include "platform/roster/etcd_plan.h"
#include "supervisor/plan/layer.h"

namespace pgherd::machine {

// How a machine reaches the etcd that the machines run themselves.
EtcdStore own_etcd_store();
std::string https_url(const std::string& address, std::uint16_t port);
// The ports on which the other machines must reach this one.
std::vector<std::uint16_t> cluster_ports(bool postgres, bool etcd);

// An empty `bin_dir` or `data_dir` selects the default.
MemberSpec managed_member(const Entry& self, const std::string& bin_dir, const std::string& data_dir);
// kMachineLayer comes last, so its presence shows that all were written.
std::vector<MemberFile> managed_files(const ClusterSpec& cluster, const MemberSpec& member, bool witness);

// The agent's file with `to` instead of `from` in the addresses that the member publishes. The
// administrator may have edited the file, so all else stays as it is.
std::string with_address(std::string_view agent_file, const std::string& from, const std::string& to);

// etcd's configuration file. `members` matters only when a learner starts for the first time. Without them,
// an etcd that has lost its data refuses to start, unless this machine is the roster's founder.
JsonObject etcd_config(const Roster& roster, const Entry& self, const EtcdMembers& members,
                       const std::string& data_dir);
supervise::Service etcd_service(const Entry& self, const std::string& config_file);

}  // namespace pgherd::machine
