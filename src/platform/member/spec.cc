#include "platform/member/spec.h"

namespace pgherd {

TlsFiles tls_files_in(const std::string& directory) {
    return {.ca_file = directory + "/ca.crt",
            .cert_file = directory + "/server.crt",
            .key_file = directory + "/server.key"};
}

void use_usual_ports(MemberSpec& member) {
    member.postgres_port = 5432;
    member.rest_port = 8008;
    member.pooler_port = 6432;
    member.backup_port = 8432;
    member.metrics_port = 9187;
    member.pooler_metrics_port = 9127;
}

ClusterSpec local_cluster_defaults() {
    ClusterSpec cluster;
    cluster.dynamic_config = {
        {"ttl", 5},
        {"loop_wait", 1},
        {"retry_timeout", 1},
        {"postgresql", JsonObject{{"use_pg_rewind", true}, {"use_slots", true}}},
    };
    cluster.initdb = {"--encoding=UTF8", "--data-checksums"};
    return cluster;
}

ClusterSpec spread_cluster_defaults() {
    ClusterSpec cluster = local_cluster_defaults();
    cluster.dynamic_config["ttl"] = 8;
    cluster.dynamic_config["loop_wait"] = 2;
    cluster.dynamic_config["retry_timeout"] = 2;
    cluster.dynamic_config["synchronous_mode"] = "quorum";
    cluster.dynamic_config["failsafe_mode"] = true;
    return cluster;
}

}  // namespace pgherd
