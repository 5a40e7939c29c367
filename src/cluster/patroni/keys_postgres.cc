// The keys of the sections `postgresql` and `bootstrap`.
#include "cluster/patroni/keys.h"

namespace pgherd::agent_keys {

Table postgresql(PostgresConfig& config) {
    Table table{{
        {"listen", Custom{"address", "127.0.0.1:5432"},
         "Where PostgreSQL listens. It may name several hosts: `host1,host2:port`", kVariable},
        {"connect_address", Address{&config.connect_address, kDefaultPostgresPort},
         "The address at which other members reach PostgreSQL. It defaults to `listen`, and is required if "
         "that has a wildcard or several hosts",
         kVariable},
        {"proxy_address", Address{&config.proxy_address, kDefaultPostgresPort},
         "The address of this member's pooler, which is published in the store", kVariable},
        {"data_dir", Line{&config.data_dir}, "The data directory", kRequired | kVariable},
        {"wal_dir", Custom{"string"},
         "A directory outside `data_dir` to which [pg_wal is "
         "moved](../install/container.md#a-volume-for-wal) before PostgreSQL starts. Not in Patroni"},
        {"config_dir", &config.config_dir, "The directory of `postgresql.conf`. It defaults to `data_dir`",
         kVariable},
        {"bin_dir", &config.bin_dir,
         "The directory of the PostgreSQL binaries. By default, `PATH` and `/usr/lib/postgresql/*/bin` are "
         "searched for the version of the data directory",
         kVariable},
        {"bin_name", &config.bin_name,
         "Alternative file names for those binaries, such as `{postgres: edb-postgres}`"},
        {"pgpass", &config.pgpass,
         "The password file that the agent writes for replication and its tools. By default it is next to "
         "`data_dir`",
         kVariable},
        {"run_as", &config.run_as,
         "The user that runs PostgreSQL if the agent runs as root. By default, `postgres`. Not in Patroni",
         kVariable},
        {"use_unix_socket", &config.use_unix_socket,
         "Makes the agent connect to its own server through the Unix socket"},
        {"parameters", &config.parameters,
         "[PostgreSQL parameters](../operate/configuration.md#postgresql-parameters) for this member. They "
         "override those of the dynamic configuration"},
        {"custom_conf", &config.custom_conf,
         "A file that `postgresql.conf` includes instead of `postgresql.base.conf`"},
        {"pg_hba", &config.pg_hba,
         "The lines of `pg_hba.conf`. They replace those of the dynamic configuration"},
        {"pg_ident", &config.pg_ident,
         "The lines of `pg_ident.conf`. They replace those of the dynamic configuration"},
        {"recovery_conf", &config.recovery_conf,
         "Recovery parameters for a standby, such as `restore_command`"},
        {"pg_ctl_timeout", &config.pg_ctl_timeout,
         "How long to wait for PostgreSQL to stop or to be promoted, and for it to start if "
         "`primary_start_timeout` is 0"},
        {"callbacks.on_start", Entry{&config.callbacks}, "A command to run after PostgreSQL has started"},
        {"callbacks.on_stop", Entry{&config.callbacks}, "A command to run after it has stopped"},
        {"callbacks.on_restart", Entry{&config.callbacks}, "A command to run after it was restarted"},
        {"callbacks.on_reload", Entry{&config.callbacks},
         "A command to run after its configuration was reloaded"},
        {"callbacks.on_role_change", Entry{&config.callbacks},
         "A command to run after a promotion or demotion"},
        {"before_stop", &config.before_stop,
         "A command to run before PostgreSQL is stopped, except before an immediate shutdown. Its failure is "
         "only logged"},
        {"pre_promote", &config.pre_promote,
         "A command to run after this member has taken the lock and before it is promoted. If it fails, the "
         "member is not promoted"},
        {"create_replica_methods", Custom{"list or string"},
         "The methods for creating a standby, tried in order: `basebackup` or a METHOD. By default, "
         "`basebackup`"},
        {"create_replica_method", Custom{"list or string"}, "A former name of `create_replica_methods`"},
        {"basebackup", Options{&config.basebackup}, "Additional options for `pg_basebackup`"},
        {"rewind", Options{&config.rewind_options}, "Additional options for `pg_rewind`"},
        {"remove_data_directory_on_rewind_failure", &config.remove_data_directory_on_rewind_failure,
         "If `pg_rewind` fails, moves the data directory aside and reinitializes the member. With `false`, "
         "the member waits for an administrator"},
        {"remove_data_directory_on_diverged_timelines", &config.remove_data_directory_on_diverged_timelines,
         "The same for a member that has diverged and cannot use `pg_rewind`"},
    }};
    table.others = "authentication use_unix_socket_repl use_pg_rewind use_slots database name scope";
    return table;
}

Table login(Credentials& credentials) {
    return {{
        {"username", Line{&credentials.username}, "The name of the user"},
        {"password", &credentials.password, "Its password"},
        {"password_file", &credentials.password_file, "A file containing its password"},
        {"NAME", Custom{"string"},
         "Any other libpq connection parameter, such as `sslmode` or `sslrootcert`"},
    }};
}

Table method(ReplicaMethod& method) {
    return {{
        {"command", &method.command, "The command that fills the data directory", kRequired},
        {"keep_data", &method.keep_data,
         "Does not empty the data directory first. Has no effect in `bootstrap`"},
        {"no_params", &method.no_params, "Omits the standard arguments"},
        {"no_leader", &method.no_leader,
         "The method also works while the cluster has no leader. Has no effect in `bootstrap`"},
        {"no_master", &method.no_leader, "A former name of `no_leader`"},
        {"NAME", Custom{"string"}, "Any other key is passed as `--NAME=VALUE`"},
    }};
}

Table bootstrap(BootstrapConfig& config) {
    Table table{{
        {"dcs_file", Custom{"string"},
         "A YAML file that is merged into `bootstrap.dcs`, for sensitive settings such as password hashes"},
        {"initdb", Options{&config.initdb},
         "Options for `initdb`. pgherd sets `pgdata`, `pwfile` and `username` itself, and refuses them here"},
        {"pg_hba", &config.pg_hba,
         "Lines to append to the `pg_hba.conf` of `initdb`, unless `postgresql.pg_hba` is set"},
        {"post_init", &config.post_bootstrap, "A former name of `post_bootstrap`"},
        {"post_bootstrap", &config.post_bootstrap,
         "A command to run on the new cluster. It gets a superuser's connection string, and the bootstrap "
         "fails if it does"},
        {"method", &config.method, "The name of a METHOD that creates the data instead of `initdb`"},
    }};
    table.others = "dcs users";
    return table;
}

Table bootstrap_method(BootstrapConfig& config) {
    return {{
        {"recovery_conf", &config.custom_recovery_conf,
         "Recovery parameters for the first start, such as `restore_command` and `recovery_target_time`"},
        {"keep_existing_recovery_conf", &config.custom_keep_existing_recovery_conf,
         "Keeps the recovery settings that the command has written"},
    }};
}

}  // namespace pgherd::agent_keys
