// The keys of the agent's file and of the dynamic configuration, as one table for each section.
//
// Parsing, the check for unknown keys, the PATRONI_* variables and docs/reference/agent-config.md all follow
// from these tables. To add a key, add a field with its default to the struct and a row to its table, and run
// cluster_patroni_test with REWRITE=1. Rules that involve several keys are in agent_config_*.cc and
// dynamic_config.cc.
#pragma once

#include "cluster/model/agent_config.h"
#include "cluster/model/default_ports.h"
#include "cluster/patroni/key_table.h"
#include "cluster/patroni/steward_config.h"

namespace pgherd::agent_keys {

// keys_member.cc
Table top(AgentConfig& config);
Table restapi(RestApiConfig& config);
Table ctl(CtlConfig& config);
Table tags(Tags& tags);
Table watchdog(WatchdogConfig& config);
Table log(LogConfig& config);

// keys_store.cc
Table sqlite(StoreConfig& store);
Table etcd(StoreConfig& store);
Table kubernetes(KubernetesConfig& config);
Table kubernetes_port(KubernetesPort& port);

// keys_postgres.cc
Table postgresql(PostgresConfig& config);
Table login(Credentials& credentials);
Table method(ReplicaMethod& method);
Table bootstrap(BootstrapConfig& config);
Table bootstrap_method(BootstrapConfig& config);  // in addition to those of method()

// keys_dynamic.cc
Table dynamic(DynamicConfig& config);
Table dynamic_postgresql(DynamicConfig& config);
Table slot(SlotSpec& slot);
Table standby_cluster(StandbyClusterSpec& remote);

// keys_steward.cc
Table steward(StewardConfig& config);

inline constexpr std::uint16_t kEtcdPort = 2379;

}  // namespace pgherd::agent_keys
