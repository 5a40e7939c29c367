// The keys at the top of the agent's file, and those of the REST API, the tags, the watchdog and the log.
#include "cluster/patroni/keys.h"

namespace pgherd::agent_keys {

Table top(AgentConfig& config) {
    Table table{{
        {"scope", Line{&config.scope},
         "The cluster's name. It cannot contain `/`. On Kubernetes it consists of at most 63 lowercase "
         "letters, digits, `-` and `.`",
         kRequired | kVariable},
        {"name", Custom{"string"}, "This member's name, unique in the cluster. It cannot contain `/`",
         kRequired | kVariable},
        {"namespace", &config.namespace_, "The prefix of the cluster's keys in etcd: `/NAMESPACE/SCOPE/`",
         kVariable},
        {"etcd", Custom{"section"}, "Another name for `etcd3`. It uses the v3 API too"},
        {"consul", Custom{"unsupported"}, "Refused"},
        {"zookeeper", Custom{"unsupported"}, "Refused"},
        {"exhibitor", Custom{"unsupported"}, "Refused"},
        {"raft", Custom{"unsupported"}, "Refused"},
    }};
    table.others =
        "postgresql restapi bootstrap etcd3 kubernetes sqlite tags log ctl watchdog steward citus "
        "thread_pool_size thread_stack_size";
    return table;
}

Table restapi(RestApiConfig& config) {
    Table table{{
        {"listen", Address{&config.listen, kDefaultRestPort}, "Where the REST API listens", kVariable},
        {"connect_address", Address{&config.connect_address, kDefaultRestPort},
         "The address at which other members reach it. It defaults to `listen`, and is required if that is a "
         "wildcard address",
         kVariable},
        {"authentication.username", &config.username,
         "The user for HTTP basic authentication. Without any access check, only this machine may make "
         "changes"},
        {"authentication.password", &config.password, "Its password"},
        {"authentication.password_file", &config.password_file, "A file containing its password"},
        {"allowlist", ListOrString{&config.allowlist},
         "The addresses and networks that may make changes. Host names other than `localhost` are not "
         "resolved",
         kVariable},
        {"allowlist_include_members", &config.allowlist_include_members,
         "Adds the addresses of all members to the allowlist", kVariable},
        {"certfile", &config.tls.cert_file, "The server certificate. It enables HTTPS", kVariable},
        {"keyfile", &config.tls.key_file, "Its private key", kVariable},
        {"keyfile_password", &config.tls.key_password, "The password of that key", kVariable},
        {"cafile", &config.tls.ca_file, "The CA certificate that verifies client certificates", kVariable},
        {"verify_client", Choice{&config.verify_client, "none, optional, required"},
         "`optional` requires a client certificate for changes, and `required` for every request. Both need "
         "`cafile`",
         kVariable},
        {"ciphers", &config.tls.ciphers, "An OpenSSL cipher list for TLS 1.2", kVariable},
        {"accept_http", &config.accept_http,
         "Serves HTTP and HTTPS on the same port, so that members can [switch to TLS one by "
         "one](../operate/tls.md#with-a-patroniyml). Not in Patroni"},
        {"http_extra_headers", &config.http_extra_headers, "Headers to add to responses", kVariable},
        {"https_extra_headers", Custom{"mapping"}, "Additional headers, if `certfile` is set", kVariable},
    }};
    table.others = "request_queue_size server_tokens thread_pool_size";
    return table;
}

Table ctl(CtlConfig& config) {
    return {{
        {"authentication.username", &config.username,
         "The user. By default, the credentials of `restapi` are used"},
        {"authentication.password", &config.password, "Its password"},
        {"authentication.password_file", &config.password_file, "A file containing its password"},
        {"cacert", &config.tls.ca_file,
         "The CA certificate that verifies other members. It defaults to `restapi.cafile`", kVariable},
        {"certfile", &config.tls.cert_file, "The client certificate. It defaults to `restapi.certfile`",
         kVariable},
        {"keyfile", &config.tls.key_file, "Its private key. It defaults to `restapi.keyfile`", kVariable},
        {"keyfile_password", &config.tls.key_password,
         "The password of that key. It defaults to `restapi.keyfile_password`", kVariable},
        {"insecure", &config.insecure, "Does not verify the certificates of other members", kVariable},
        {"verify_host", Custom{"boolean", "true"},
         "With `false`, a member's certificate need not match its host name. Not in Patroni"},
    }};
}

Table tags(Tags& tags) {
    return {{
        {"nofailover", &tags.nofailover, "This member never becomes the leader"},
        {"failover_priority", Custom{"integer"},
         "Among candidates with the same WAL, the higher number wins. No value counts as 1, and 0 or less as "
         "`nofailover`"},
        {"nosync", &tags.nosync, "This member never becomes a synchronous standby"},
        {"sync_priority", Custom{"integer"},
         "The higher number is preferred as a synchronous standby. No value counts as 1, and 0 or less as "
         "`nosync`"},
        {"clonefrom", &tags.clonefrom, "New members clone this one instead of the leader"},
        {"noloadbalance", &tags.noloadbalance,
         "`GET /replica` and the other checks for a standby answer 503"},
        {"nostream", &tags.nostream, "This standby does not stream, and replays WAL from the archive only"},
        {"plain_application_name", &tags.plain_application_name,
         "Replication from and to this member uses plain member names instead of `NAME@CLUSTER`, as in "
         "Patroni. [Any receiver of such a name can confirm "
         "commits](../operate/failover.md#names-of-members)"},
        {"replicatefrom", Custom{"string"},
         "The member to stream from instead of the leader, as long as it is running"},
    }};
}

Table watchdog(WatchdogConfig& config) {
    Table table{{
        {"mode", Custom{"off, automatic, required", "off"},
         "Whether a hardware watchdog resets the machine of a primary that outlives its lease. With "
         "`required`, a member without a usable one cannot lead"},
        {"device", &config.device, "The watchdog's device"},
        {"safety_margin", &config.safety_margin,
         "How long before the lease expires the watchdog fires, at most a quarter of `ttl`"},
    }};
    table.others = "driver";
    return table;
}

Table log(LogConfig& config) {
    Table table{{
        {"level", Choice{&config.level, "DEBUG, INFO, WARNING, ERROR, CRITICAL"},
         "The lowest level that the agent logs", kVariable},
        {"type", Custom{"plain, json", "plain"},
         "The format of the agent's log, which goes to standard error", kVariable},
        {"dir", &config.dir,
         "A directory for PostgreSQL's output, as `postgresql-NAME.log`. By default it goes to standard "
         "error too",
         kVariable},
    }};
    table.others =
        "traceback_level format dateformat static_fields max_queue_size mode file_num file_size loggers "
        "deduplicate_heartbeat_logs";
    return table;
}

}  // namespace pgherd::agent_keys
