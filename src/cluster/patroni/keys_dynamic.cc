// The keys of the dynamic configuration, which is also the section `bootstrap.dcs` of the agent's file.
#include "cluster/patroni/keys.h"

namespace pgherd::agent_keys {

Table dynamic(DynamicConfig& config) {
    Table table{{
        {"ttl", &config.ttl, "The length of a lease, at least 2 s"},
        {"loop_wait", &config.loop_wait,
         "The interval between an agent's regular cycles, at least 1 s. It is lowered if `loop_wait + 2 * "
         "retry_timeout` exceeds `ttl`"},
        {"retry_timeout", &config.retry_timeout,
         "How long an operation on the store may take. It is lowered if lowering `loop_wait` is not enough"},
        {"pause", &config.pause,
         "[Maintenance mode](../operate/failover.md#maintenance-mode), which `pgherd ctl pause` sets"},
        {"failsafe_mode", &config.failsafe_mode,
         "The primary may keep running while the store is unreachable, as long as enough members confirm it"},
        {"synchronous_mode", Custom{"off, on, quorum", "off"},
         "With `on`, a commit waits for designated standbys; with `quorum`, for whichever reply first"},
        {"synchronous_mode_strict", &config.synchronous_mode_strict,
         "Commits also wait when no synchronous standby is left"},
        {"synchronous_node_count", &config.synchronous_node_count, "How many standbys a commit waits for"},
        {"maximum_lag_on_failover", Size{&config.maximum_lag_on_failover},
         "A standby that lags by more is not promoted. A negative value means no limit"},
        {"maximum_lag_on_syncnode", Size{&config.maximum_lag_on_syncnode},
         "A synchronous standby that lags by more is replaced. 0 or less disables this"},
        {"check_timeline", &config.check_timeline,
         "A standby on an older timeline than the last primary's is not promoted"},
        {"max_timelines_history", &config.max_timelines_history,
         "How many entries the cluster's history keeps. 0 keeps all"},
        {"primary_start_timeout", &config.primary_start_timeout,
         "How long a crashed primary gets to restart in place before a failover. With 0, it fails over at "
         "once. Unless you set it, a busy primary [fails over if that is "
         "quicker](../operate/failover.md#when-postgresql-crashes)"},
        {"primary_stop_timeout", &config.primary_stop_timeout,
         "How long PostgreSQL gets to shut down before it is stopped by force. With 0, `pg_ctl_timeout` "
         "applies"},
        {"master_start_timeout", Custom{"duration"}, "A former name of `primary_start_timeout`"},
        {"master_stop_timeout", Custom{"duration"}, "A former name of `primary_stop_timeout`"},
        {"permanent_slots", Custom{"section"}, "A former name of `slots`"},
        {"permanent_replication_slots", Custom{"section"}, "A former name of `slots`"},
        {"ignore_slots", Custom{"list of mappings"},
         "Slots that pgherd leaves alone. Each entry matches by `name`, `type`, `database` and `plugin`"},
        {"member_slots_ttl", &config.member_slots_ttl, "How long the slot of a member that has left is kept"},
        {"removed_members", &config.removed_members,
         "Members that have left for good, so that their slots are not kept. `pgherd machine remove` "
         "maintains it. Not in Patroni"},
    }};
    table.others =
        "postgresql standby_cluster slots pgherd former_users relation_users own_relation_users "
        "edited_relation_users site_state site_accounts site_passwords";
    return table;
}

Table dynamic_postgresql(DynamicConfig& config) {
    Table table{{
        {"parameters", Custom{"mapping"},
         "[PostgreSQL parameters](../operate/configuration.md#postgresql-parameters)"},
        {"memory_percent", Custom{"integer", "0"},
         "The share of its machine's memory for which each member [sizes "
         "PostgreSQL](../operate/configuration.md#memory), up to 100. 0 disables this"},
        {"pg_hba", &config.pg_hba, "The lines of `pg_hba.conf`"},
        {"pg_ident", &config.pg_ident, "The lines of `pg_ident.conf`"},
        {"recovery_conf", Custom{"mapping"}, "Recovery parameters for standbys"},
        {"use_pg_rewind", &config.use_pg_rewind,
         "Uses `pg_rewind` on a member that has diverged. It needs data checksums or `wal_log_hints`. A "
         "member's file may override it"},
        {"use_slots", &config.use_slots, "Keeps a replication slot for each member"},
    }};
    table.others = "use_unix_socket_repl";
    return table;
}

Table slot(SlotSpec& slot) {
    Table table{{
        {"type", Custom{"physical, logical", "physical"},
         "The slot's type. It defaults to `logical` if `database` and `plugin` are both set"},
        {"database", &slot.database, "The database of a logical slot, for which it is required"},
        {"plugin", &slot.plugin, "The output plugin of a logical slot, for which it is required"},
        {"cluster_type", Custom{"primary, standby"},
         "Keeps the slot only in a primary cluster, or only in a standby cluster"},
    }};
    table.others = "failover";
    return table;
}

Table standby_cluster(StandbyClusterSpec& remote) {
    return {{
        {"host", Custom{"list or string"}, "The remote primary, or a list of hosts that includes it"},
        {"port", &remote.port, "Its port"},
        {"primary_slot_name", &remote.primary_slot_name, "The replication slot to use there"},
        {"restore_command", &remote.restore_command, "The command that fetches its archived WAL"},
        {"archive_cleanup_command", &remote.archive_cleanup_command,
         "Sets the PostgreSQL parameter of that name"},
        {"recovery_min_apply_delay", &remote.recovery_min_apply_delay, "How long to delay the replay of WAL"},
        {"create_replica_methods", ListOrString{&remote.create_replica_methods},
         "The [methods](#cloning-and-rewinding) with which the standby leader clones the remote primary"},
    }};
}

}  // namespace pgherd::agent_keys
