// All options that set something by themselves, one a line.
#pragma once

#include <string_view>

namespace pgherd::charm {

enum class Type { text, number, decimal, flag, secret };

struct Option {
    std::string_view name;
    Type type;
    std::string_view usual;      // the default; empty = none
    std::string_view allowed;    // "1..600" or "on|off"; empty = anything of the type
    std::string_view parameter;  // "" = the name without its first word; "-" = none
    bool always = false;         // the default is not that of every PostgreSQL, so it has to be said
    std::string_view meaning;    // for people, where no parameter says it
};

inline constexpr Type kText = Type::text, kNumber = Type::number, kDecimal = Type::decimal,
                      kFlag = Type::flag;

inline constexpr std::string_view kWorkers = "A number of at least 2, or auto for PostgreSQL's default.";

inline constexpr Option kOptions[] = {
    {"synchronous_node_count", kText, "all", "", "-", false,
     "Number of standbys that must acknowledge a commit: all, majority or a number."},
    {"synchronous_mode_strict", kFlag, "true", "", "-", false,
     "If no standby is available, writes wait instead of being acknowledged by the primary alone."},
    {"experimental_max_connections", kNumber, "", "1..262143", "max_connections"},
    {"profile", kText, "production", "production|testing", "-", false,
     "With production, shared_buffers is a quarter of the memory; with testing, it keeps PostgreSQL's "
     "default."},
    {"profile_limit_memory", kNumber, "", "128..9999999", "-", false,
     "Amount of memory that the profile is based on, in megabytes."},

    {"postgres", kNumber, "", "14..19", "-", false,
     "The PostgreSQL major version; by default the newest in the image. Changing it does not upgrade the "
     "cluster: run the upgrade action."},
    {"gateway_enable", kFlag, "false", "", "-", false,
     "Route applications through the gateway, which moves their sessions when the primary changes. Takes "
     "precedence over pooler_enable."},
    {"pooler_enable", kFlag, "false", "", "-", false,
     "Route applications through PgBouncer for transaction pooling. It pauses their connections while the "
     "primary changes."},
    {"pause-after-unit-refresh", kText, "first", "all|first|none", "-", false,
     "The units after which a refresh pauses until the resume-refresh action is run."},
    {"system-users", Type::secret, "", "", "-", false,
     "A secret with passwords for the users operator, replication, rewind, monitoring, backup and patroni. "
     "Its keys are the user names."},
    {"backup-repository", Type::secret, "", "", "-", false,
     "A secret that describes a backup repository on Azure, GCS, SFTP or S3. It takes precedence over the "
     "s3-parameters relation."},

    {"connection_authentication_timeout", kNumber, "60", "1..600"},
    {"connection_statement_timeout", kNumber, "0", "0..2147483647"},

    {"cpu_max_logical_replication_workers", kText, "auto", "", "-", false, kWorkers},
    {"cpu_max_parallel_maintenance_workers", kText, "auto", "", "-", false, kWorkers},
    {"cpu_max_parallel_workers", kText, "auto", "", "-", false, kWorkers},
    {"cpu_max_sync_workers_per_subscription", kText, "auto", "", "-", false, kWorkers},
    {"cpu_max_worker_processes", kText, "auto", "", "-", false, kWorkers},
    {"cpu_parallel_leader_participation", kFlag, "true"},
    {"cpu_wal_compression", kFlag, "true", "", "", true},

    {"durability_maximum_lag_on_failover", kNumber, "1048576", "0..2147483647", "-", false,
     "A standby that lags by more than this many bytes is not promoted."},
    {"durability_synchronous_commit", kText, "on", "on|remote_apply|remote_write"},
    {"durability_wal_keep_size", kNumber, "4096", "0..2147483647", "", true,
     "The PostgreSQL parameter wal_keep_size. The default is capped at a quarter of the volume."},

    {"instance_default_text_search_config", kText, "pg_catalog.simple", "", "", true},
    {"instance_max_locks_per_transaction", kNumber, "64", "64..2147483647"},
    {"instance_password_encryption", kText, "scram-sha-256", "md5|scram-sha-256"},
    {"instance_synchronize_seqscans", kFlag, "true"},

    {"logging_client_min_messages", kText, "notice",
     "debug5|debug4|debug3|debug2|debug1|log|notice|warning|error"},
    {"logging_log_connections", kFlag, "true", "", "", true},
    {"logging_log_disconnections", kFlag, "true", "", "", true},
    {"logging_log_lock_waits", kFlag, "false", "", "", true},
    {"logging_log_min_duration_statement", kNumber, "-1", "-1..2147483647"},
    {"logging_track_functions", kText, "none", "none|pl|all"},

    {"memory_maintenance_work_mem", kNumber, "65536", "1024..2147483647"},
    {"memory_max_prepared_transactions", kNumber, "0", "0..262143"},
    {"memory_shared_buffers", kNumber, "", "16..1073741823"},
    {"memory_temp_buffers", kNumber, "1024", "100..1073741823"},
    {"memory_work_mem", kNumber, "4096", "64..2147483647"},

    {"optimizer_constraint_exclusion", kText, "partition", "on|off|partition"},
    {"optimizer_cpu_index_tuple_cost", kDecimal, "0.005", "0..1e308"},
    {"optimizer_cpu_operator_cost", kDecimal, "0.0025", "0..1e308"},
    {"optimizer_cpu_tuple_cost", kDecimal, "0.01", "0..1e308"},
    {"optimizer_cursor_tuple_fraction", kDecimal, "0.1", "0..1"},
    {"optimizer_default_statistics_target", kNumber, "100", "1..10000"},
    {"optimizer_enable_async_append", kFlag, "true"},
    {"optimizer_enable_bitmapscan", kFlag, "true"},
    {"optimizer_enable_gathermerge", kFlag, "true"},
    {"optimizer_enable_hashagg", kFlag, "true"},
    {"optimizer_enable_hashjoin", kFlag, "true"},
    {"optimizer_enable_incremental_sort", kFlag, "true"},
    {"optimizer_enable_indexonlyscan", kFlag, "true"},
    {"optimizer_enable_indexscan", kFlag, "true"},
    {"optimizer_enable_material", kFlag, "true"},
    {"optimizer_enable_memoize", kFlag, "true"},
    {"optimizer_enable_mergejoin", kFlag, "true"},
    {"optimizer_enable_nestloop", kFlag, "true"},
    {"optimizer_enable_parallel_append", kFlag, "true"},
    {"optimizer_enable_parallel_hash", kFlag, "true"},
    {"optimizer_enable_partition_pruning", kFlag, "true"},
    {"optimizer_enable_partitionwise_aggregate", kFlag, "false"},
    {"optimizer_enable_partitionwise_join", kFlag, "false"},
    {"optimizer_enable_seqscan", kFlag, "true"},
    {"optimizer_enable_sort", kFlag, "true"},
    {"optimizer_enable_tidscan", kFlag, "true"},
    {"optimizer_from_collapse_limit", kNumber, "8", "1..2147483647"},
    {"optimizer_geqo", kFlag, "true"},
    {"optimizer_geqo_effort", kNumber, "5", "1..10"},
    {"optimizer_geqo_generations", kNumber, "0", "0..2147483647"},
    {"optimizer_geqo_pool_size", kNumber, "0", "0..2147483647"},
    {"optimizer_geqo_seed", kDecimal, "0.0", "0..1"},
    {"optimizer_geqo_selection_bias", kDecimal, "2.0", "1.5..2"},
    {"optimizer_geqo_threshold", kNumber, "12", "2..2147483647"},
    {"optimizer_jit", kFlag, "true", "", "", true},
    {"optimizer_jit_above_cost", kDecimal, "100000.0", "-1..1e308"},
    {"optimizer_jit_inline_above_cost", kDecimal, "500000.0", "-1..1e308"},
    {"optimizer_jit_optimize_above_cost", kDecimal, "500000.0", "-1..1e308"},
    {"optimizer_join_collapse_limit", kNumber, "8", "1..2147483647"},
    {"optimizer_min_parallel_index_scan_size", kNumber, "64", "0..715827882"},
    {"optimizer_min_parallel_table_scan_size", kNumber, "1024", "0..715827882"},
    {"optimizer_parallel_setup_cost", kDecimal, "1000.0", "0..1e308"},
    {"optimizer_parallel_tuple_cost", kDecimal, "0.1", "0..1e308"},
    {"optimizer_pg_stat_statements_save", kFlag, "false", "", "pg_stat_statements.save"},
    {"optimizer_pg_stat_statements_track", kText, "top", "none|top|all", "pg_stat_statements.track"},
    {"optimizer_pg_stat_statements_track_utility", kFlag, "true", "", "pg_stat_statements.track_utility"},
    {"optimizer_track_functions", kText, "none", "none|pl|all"},
    {"optimizer_track_io_timing", kFlag, "false"},
    {"optimizer_track_wal_io_timing", kFlag, "false"},

    {"request_array_nulls", kFlag, "true"},
    {"request_backslash_quote", kText, "safe_encoding", "safe_encoding|on|off"},
    {"request_date_style", kText, "ISO, MDY", "", "DateStyle"},
    {"request_deadlock_timeout", kNumber, "1000", "1..2147483647"},
    {"request_default_transaction_deferrable", kFlag, "false"},
    {"request_default_transaction_isolation", kText, "read committed",
     "serializable|repeatable read|read committed|read uncommitted"},
    {"request_default_transaction_read_only", kFlag, "false"},
    {"request_escape_string_warning", kFlag, "true"},
    {"request_lock_timeout", kNumber, "0", "0..2147483647"},
    {"request_standard_conforming_strings", kFlag, "true"},
    {"request_time_zone", kText, "UTC", "", "TimeZone", true},
    {"request_track_activity_query_size", kNumber, "1024", "100..1048576"},
    {"request_transform_null_equals", kFlag, "false"},
    {"request_xmlbinary", kText, "base64", "base64|hex"},
    {"request_xmloption", kText, "content", "content|document"},

    {"response_bytea_output", kText, "hex", "hex|escape"},
    {"response_exit_on_error", kFlag, "false"},
    {"response_extra_float_digits", kNumber, "1", "-15..3"},
    {"response_gin_fuzzy_search_limit", kNumber, "0", "0..2147483647"},
    {"response_lc_monetary", kText, "C", "", "", true},
    {"response_lc_numeric", kText, "C", "", "", true},
    {"response_lc_time", kText, "C", "", "", true},

    {"session_idle_in_transaction_session_timeout", kNumber, "0", "0..2147483647"},

    {"storage_bgwriter_lru_maxpages", kNumber, "100", "0..1073741823"},
    {"storage_bgwriter_lru_multiplier", kDecimal, "2.0", "0..10"},
    {"storage_default_table_access_method", kText, "heap"},
    {"storage_gin_pending_list_limit", kNumber, "4096", "64..2147483647"},
    {"storage_hot_standby_feedback", kFlag, "false"},
    {"storage_old_snapshot_threshold", kNumber, "-1", "-1..86400"},

    {"vacuum_autovacuum_analyze_scale_factor", kDecimal, "0.1", "0..100"},
    {"vacuum_autovacuum_analyze_threshold", kNumber, "50", "0..2147483647"},
    {"vacuum_autovacuum_freeze_max_age", kNumber, "200000000", "100000..2000000000"},
    {"vacuum_autovacuum_naptime", kNumber, "60", "1..2147483"},
    {"vacuum_autovacuum_vacuum_cost_delay", kDecimal, "2.0", "-1..100"},
    {"vacuum_autovacuum_vacuum_cost_limit", kNumber, "-1", "-1..10000"},
    {"vacuum_autovacuum_vacuum_insert_scale_factor", kDecimal, "0.2", "0..100"},
    {"vacuum_autovacuum_vacuum_insert_threshold", kNumber, "1000", "-1..2147483647"},
    {"vacuum_autovacuum_vacuum_scale_factor", kDecimal, "0.2", "0..100"},
    {"vacuum_autovacuum_vacuum_threshold", kNumber, "50", "0..2147483647"},
    {"vacuum_vacuum_cost_delay", kDecimal, "0.0", "0..100"},
    {"vacuum_vacuum_cost_limit", kNumber, "200", "1..10000"},
    {"vacuum_vacuum_cost_page_dirty", kNumber, "20", "0..10000"},
    {"vacuum_vacuum_cost_page_hit", kNumber, "1", "0..10000"},
    {"vacuum_vacuum_cost_page_miss", kNumber, "2", "0..10000"},
    {"vacuum_vacuum_failsafe_age", kNumber, "1600000000", "0..2100000000"},
    {"vacuum_vacuum_freeze_min_age", kNumber, "50000000", "0..1000000000"},
    {"vacuum_vacuum_freeze_table_age", kNumber, "150000000", "0..2000000000"},
    {"vacuum_vacuum_multixact_failsafe_age", kNumber, "1600000000", "0..2100000000"},
    {"vacuum_vacuum_multixact_freeze_min_age", kNumber, "5000000", "0..1000000000"},
    {"vacuum_vacuum_multixact_freeze_table_age", kNumber, "150000000", "0..2000000000"},
};

// `plugin_NAME_enable`, and its extensions if they are called otherwise. The steward names those that
// somebody has switched on and the image does not hold.
struct Plugin {
    std::string_view name;
    std::string_view extensions;  // with blanks between; empty = one that is called like the option
    bool usual = false;
};
inline constexpr Plugin kPlugins[] = {
    {"address_standardizer", ""},
    {"address_standardizer_data_us", ""},
    {"audit", "pgaudit", true},
    {"bloom", ""},
    {"bool_plperl", ""},
    {"btree_gin", ""},
    {"btree_gist", ""},
    {"citext", ""},
    {"cube", ""},
    {"debversion", ""},
    {"dict_int", ""},
    {"dict_xsyn", ""},
    {"earthdistance", ""},
    {"fuzzystrmatch", ""},
    {"hll", ""},
    {"hstore", ""},
    {"hypopg", ""},
    {"icu_ext", ""},
    {"intarray", ""},
    {"ip4r", ""},
    {"isn", ""},
    {"jsonb_plperl", ""},
    {"lo", ""},
    {"ltree", ""},
    {"old_snapshot", ""},
    {"orafce", ""},
    {"pg_freespacemap", ""},
    {"pg_similarity", ""},
    {"pg_stat_statements", ""},
    {"pg_trgm", ""},
    {"pg_visibility", ""},
    {"pgrowlocks", ""},
    {"pgstattuple", ""},
    {"plperl", ""},
    {"plpython3u", ""},
    {"pltcl", ""},
    {"postgis", ""},
    {"postgis_raster", ""},
    {"postgis_tiger_geocoder", ""},
    {"postgis_topology", ""},
    {"prefix", ""},
    {"rdkit", ""},
    {"seg", ""},
    {"spi", "refint autoinc insert_username moddatetime"},
    {"tablefunc", ""},
    {"tcn", ""},
    {"tds_fdw", ""},
    {"timescaledb", ""},
    {"tsm_system_rows", ""},
    {"tsm_system_time", ""},
    {"unaccent", ""},
    {"uuid_ossp", "uuid-ossp"},
    {"vector", ""},
};

}  // namespace pgherd::charm
