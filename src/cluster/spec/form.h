// The table of all keys of cluster.yml, and what can be done with it.
//
// For each struct there is one function `form`, which shows its fields to a visitor: key, field and meaning.
// The visitors read a document, write one, and describe it. So a key cannot be accepted and forgotten in the
// description.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/spec/cluster_document.h"

namespace pgherd::cluster_document {

inline constexpr std::size_t kLongestName = 63;  // PostgreSQL cuts longer ones
// The keys of `backup` that hold a line of cron.
inline constexpr std::array<std::string_view, 4> kSchedules{"full", "differential", "incremental", "verify"};

struct Range {
    std::int64_t least = std::numeric_limits<int>::min();
    std::int64_t most = std::numeric_limits<int>::max();
};
// Tells a visitor that a number counts bytes.
struct Bytes {
    std::int64_t& value;
};
// Tells a visitor that a text is one of a few words.
template <class Value, std::size_t N>
struct Choice {
    Value& value;
    const std::array<std::pair<std::string_view, Value>, N>& words;
};

inline constexpr std::array<std::pair<std::string_view, PoolMode>, 3> kPoolModes{
    {{"transaction", PoolMode::transaction},
     {"session", PoolMode::session},
     {"statement", PoolMode::statement}}};
inline constexpr std::array<std::pair<std::string_view, SynchronousMode>, 3> kSynchronousModes{
    {{"off", SynchronousMode::off}, {"on", SynchronousMode::on}, {"quorum", SynchronousMode::quorum}}};

inline constexpr std::array<std::pair<std::string_view, FailoverPolicy>, 2> kFailoverPolicies{
    {{"lease", FailoverPolicy::lease}, {"quorum", FailoverPolicy::quorum}}};

inline constexpr std::array<std::pair<std::string_view, RepositoryType>, 6> kRepositoryTypes{
    {{"auto", RepositoryType::automatic},
     {"directory", RepositoryType::directory},
     {"s3", RepositoryType::s3},
     {"azure", RepositoryType::azure},
     {"gcs", RepositoryType::gcs},
     {"sftp", RepositoryType::sftp}}};
inline constexpr std::array<std::pair<std::string_view, RepositoryLogin>, 5> kRepositoryLogins{
    {{"key", RepositoryLogin::key},
     {"sas", RepositoryLogin::sas},
     {"instance", RepositoryLogin::instance},
     {"web_identity", RepositoryLogin::web_identity},
     {"pod_identity", RepositoryLogin::pod_identity}}};

inline constexpr std::array<std::pair<std::string_view, SiteSource>, 3> kSiteSources{
    {{"both", SiteSource::both},
     {"streaming", SiteSource::streaming},
     {"repository", SiteSource::repository}}};

void form(auto& show, DatabaseWish& database) {
    show("owner", database.owner, "The owner of the database. If omitted, the superuser owns it.");
    show("extensions", database.extensions, "Extensions to create in it, such as `pg_trgm`.");
    show("encoding", database.encoding,
         "The encoding of a new database. If omitted, it is the cluster's, usually `UTF8`.");
    show("locale", database.locale,
         "The locale of a new database, such as `C` or `en_US.UTF-8`. If omitted, it is the cluster's, "
         "usually `C.UTF-8`.");
    show("icu_locale", database.icu_locale,
         "An ICU locale for the default collation of a new database, such as `de-DE`. Requires PostgreSQL 15 "
         "or later.");
    show("init_sql", database.init_sql,
         "SQL that the superuser runs once, in one transaction, after the database and its extensions are "
         "created.");
    show("absent", database.absent, "If `true`, the database is dropped with all its data.");
}

void form(auto& show, UserWish& user) {
    show("password_file", user.password_file, "A file whose first line is the password.");
    show("password", user.password, "The password as a SCRAM hash (`SCRAM-SHA-256$…`), never in clear text.");
    show("reads", user.reads, "Databases in which the user can read all tables.");
    show("writes", user.writes, "Databases in which the user can read and modify all tables.");
    show("roles", user.roles, "Additional roles to grant to the user, such as `pg_monitor`.");
    show("rights", user.rights,
         "Role attributes of the user: `superuser`, `createdb`, `createrole`, `replication`, `bypassrls`.");
    show("login", user.login, "If `false`, the role cannot log in, and serves as a group.");
    show("inherit", user.inherit,
         "Whether the user has the privileges of its `roles` without `SET ROLE`. If omitted, the attribute "
         "is not changed.");
    show("from", user.from,
         "Networks, addresses or host names from which the user can connect, such as `10.0.0.0/8`. If "
         "omitted, all are allowed.");
    show("connections", user.connections,
         "The maximum number of concurrent connections of the user; -1 means no limit.", Range{-1, 262143});
    show(
        "adopt", user.adopt,
        "If `false`, a role of this name is altered or dropped only if pgherd created it with this setting.");
    show("absent", user.absent, "If `true`, the user is dropped. Objects that it owns are kept.");
}

void form(auto& show, GatewayWish& gateway) {
    show("enabled", gateway.enabled, "Runs the gateway, which routes each session to the current primary.");
    show("max_clients", gateway.max_clients, "The maximum number of client sessions per gateway.",
         Range{1, 100000});
    show("max_logins", gateway.max_logins,
         "The maximum number of connections per gateway that have not authenticated yet. Beyond it, the "
         "oldest is closed.",
         Range{1, 100000});
    show("hold", gateway.hold, "How long a client waits for a primary before it gets an error.");
    show("drain", gateway.drain, "How long a switchover or a restart waits for open transactions to finish.");
    show("linger", gateway.linger,
         "How long a gateway that is stopping still serves its open sessions, so that pools can replace "
         "them.");
    show("max_lag", Bytes{gateway.max_lag},
         "The maximum replication lag of a standby that receives sessions from the read-only port.");
    show("threads", gateway.threads,
         "The number of threads that relay sessions; 0 derives it from the number of CPU cores. Open "
         "sessions stay on their threads.",
         Range{0, 64});
}

void form(auto& show, PoolerWish& pooler) {
    show("enabled", pooler.enabled,
         "Runs PgBouncer on each member, routing connections to the current primary.");
    show("mode", Choice{pooler.mode, kPoolModes},
         "When a server connection is released for other clients: after each transaction, session or "
         "statement.");
    show("pool_size", pooler.pool_size,
         "The number of server connections per database and user; 0 derives it from the number of CPU cores.",
         Range{0, 10000});
    show("max_clients", pooler.max_clients, "The maximum number of client connections per pooler.",
         Range{1, 100000});
    show("hold", pooler.hold, "How long a client waits for a primary before it gets an error.");
    show("drain", pooler.drain, "How long a switchover waits for running transactions to finish.");
    show("max_lag", Bytes{pooler.max_lag},
         "The maximum replication lag of a standby that receives read-only connections.");
    show("settings", pooler.settings, "Additional settings for `pgbouncer.ini`.");
}

void form(auto& show, TlsWish& tls) {
    show("enabled", tls.enabled, "Enables TLS, with certificates issued by the cluster's own CA.");
    show("required", tls.required, "Rejects connections that do not use TLS.");
    show("lifetime", tls.lifetime,
         "The validity period of the members' certificates. They are renewed after two thirds of it.");
    show("ca_lifetime", tls.ca_lifetime,
         "The validity period of the CA certificate. It is renewed after two thirds of it.");
}

void form(auto& show, LdapWish& ldap) {
    show("bind_password_file", ldap.bind_password_file,
         "A file whose first line is the password for each rule with `ldapbinddn`.");
    show("ca_file", ldap.ca_file, "A file with the CA certificates that verify the LDAP server.");
}

void form(auto& show, QueryWish& query) {
    show("sql", query.sql,
         "One read-only query. Each numeric column becomes the metric `pg_query_NAME_COLUMN`.");
    show("database", query.database, "The database in which it runs, as the role `pgherd_monitor`.");
    show("labels", query.labels, "Columns that are labels instead of metrics.");
    show("counters", query.counters, "Columns that are counters. The other metrics are gauges.");
    show("help", query.help, "The help text of its metrics.");
    show("primary_only", query.primary_only, "If `true`, the query does not run on standbys.");
}

void form(auto& show, MonitoringWish& monitoring) {
    show("enabled", monitoring.enabled, "Runs Prometheus exporters on each member.");
    show("tls", monitoring.tls, "The exporters accept only HTTPS, and use the members' certificates.");
    show("password", monitoring.password,
         "The bcrypt hash, from `htpasswd -nB`, of a password that the exporters require for the user "
         "`prometheus`.");
    show("queries", monitoring.queries, "Your own queries, by name. They run at each scrape.");
}

void form(auto& show, DiskWish& disk) {
    show("reserve", Bytes{disk.reserve},
         "The size of a reserve file that is released when the disk is full, so that PostgreSQL can shut "
         "down cleanly; 0 disables it.");
}

void form(auto& show, RepositoryWish& repository) {
    show("type", Choice{repository.type, kRepositoryTypes},
         "`directory`, `s3`, `azure`, `gcs` or `sftp`; `auto` means `s3` if there is a `bucket`, and "
         "otherwise `directory`.");
    show("path", repository.path, "A directory, or the path within the bucket.");
    show("bucket", repository.bucket, "The bucket, or the Azure container.");
    show("endpoint", repository.endpoint,
         "The server, such as `s3.eu-central-1.amazonaws.com` or `http://minio:9000`. Optional for Azure and "
         "GCS.");
    show("region", repository.region, "The S3 bucket's region.");
    show("host_style", repository.host_style,
         "The bucket is addressed as `BUCKET.ENDPOINT` instead of `ENDPOINT/BUCKET`.");
    show("account", repository.account, "The Azure storage account, or the SFTP user.");
    show("credentials", Choice{repository.credentials, kRepositoryLogins},
         "`key`, `sas` (Azure), `instance` (the machine's cloud identity), `web_identity` or `pod_identity` "
         "(both for EKS).");
    show("key_file", repository.key_file, "A file whose first line is the S3 access key ID.");
    show("secret_file", repository.secret_file,
         "A file with the S3 secret access key, the Azure account key or SAS, the GCS service account key, "
         "or the SFTP private key.");
    show("sts_endpoint", repository.sts_endpoint,
         "The STS server for `web_identity`, if not `sts.amazonaws.com`.");
    show("ca_file", repository.ca_file, "A file with the CA certificates that verify the server.");
    show("known_hosts_file", repository.known_hosts_file,
         "A file with the SFTP server's host keys, as in `known_hosts`.");
    show("kms_key", repository.kms_key, "The ID of a KMS key with which S3 encrypts the objects (SSE-KMS).");
    show("customer_key_file", repository.customer_key_file,
         "A file with 32 bytes in base64 with which S3 encrypts the objects (SSE-C). Keep a copy of it "
         "elsewhere.");
    show("passphrase_file", repository.passphrase_file,
         "A file whose first line is the passphrase that encrypts the backups. Keep a copy of it elsewhere.");
}

void form(auto& show, OriginWish& origin) {
    show("to", origin.to,
         "The recovery target: `latest`, a time stamp with time zone, an LSN, a transaction ID, a restore "
         "point or a backup label.");
    show("cluster", origin.cluster,
         "The name of the cluster that made the backups, if it differs from this one's.");
    show("repository", origin.repository,
         "The repository that holds the backups. If omitted, all repositories of this cluster are used.");
}

void form(auto& show, BackupWish& backup) {
    show("repositories", backup.repositories,
         "The backup repositories, by name. Backups require at least one.");
    show("keep", backup.keep, "The retention period for point-in-time recovery. Older backups are removed.");
    show("full", backup.full,
         "The schedule of full backups: a cron expression, or `@daily`. An empty string disables them.");
    show("differential", backup.differential,
         "The schedule of differential backups, which hold the changes since the last full backup.");
    show("incremental", backup.incremental,
         "The schedule of incremental backups, which hold the changes since the last backup.");
    show("verify", backup.verify,
         "The schedule for verifying the latest backup by restoring it on a standby, starting it and reading "
         "all its data. This needs as much free disk space as the data, and is skipped otherwise.");
    show("time_zone", backup.time_zone,
         "The time zone of these schedules, such as `Europe/Berlin`. If omitted, UTC is used.");
    show("jitter", backup.jitter,
         "The maximum delay of scheduled backups, to spread the load of many clusters. Each cluster always "
         "has the same delay.");
    show("queue", Bytes{backup.queue},
         "The maximum amount of WAL to queue while a repository is unreachable. Beyond it, WAL is discarded "
         "so that the disk does not fill up, and a new backup is taken. On a WAL volume below 16GB, the "
         "default value means a quarter of the volume.");
    show("processes", backup.processes,
         "The number of parallel processes of a backup or a restore; 0 derives it from the CPU and memory "
         "limits of the member.",
         Range{0, 999});
    show("new_members", backup.new_members,
         "Creates new members from the latest backup instead of cloning another member, which reduces disk "
         "and network load on the members.");
    show("origin", backup.origin,
         "Initializes a new cluster from the backups of another cluster, or of a lost one. It has no effect "
         "on an existing cluster.");
}

void form(auto& show, SiteWish& site) {
    show("link_file", site.link_file,
         "The file from `pgherd ctl site add`. It makes a new cluster a replica site, and cannot be added "
         "later.");
    show("primary", site.primary,
         "The site that should accept writes. The sites switch over once both name the replica site. If "
         "omitted, they keep their roles.");
    show("failover_term", site.failover_term,
         "Consents to a failover to this site, which can lose commits. The status shows the number to set, "
         "and each number works once.",
         Range{0, std::numeric_limits<int>::max()});
    show("source", Choice{site.source, kSiteSources},
         "Where this site gets WAL while it is the replica: `streaming`, `repository`, or `both`, which "
         "prefers streaming.");
    show("delay", site.delay, "How long this site waits before it applies a commit while it is the replica.");
    show("max_lag", site.max_lag, "The lag beyond `delay` from which the status reports a failure.");
    show("address", site.address,
         "The host, or `HOST:PORT`, at which the other site reaches this site's leader, such as a load "
         "balancer. If omitted, the members' own addresses are used.");
    show("api_port", site.api_port, "The port of the REST API at `address`.", Range{1, 65535});
    show("peers", site.peers,
         "Further addresses of the other site's REST API, as `HOST` or `HOST:PORT`. Needed only if all its "
         "addresses have changed.");
}

void form(auto& show, Care& care) {
    show("databases", care.databases, "Databases, by name.");
    show("users", care.users, "Login roles, by name.");
    show("pg_hba", care.pg_hba,
         "Rules for `pg_hba.conf`. They follow those for pgherd's own accounts and for `from`, and precede "
         "the rule that admits everybody with a password.");
    show("ldap", care.ldap, "Files for the rules with the method `ldap`.");
    show("gateway", care.gateway, "The gateway, which moves whole sessions when the primary changes.");
    show("pooler", care.pooler, "PgBouncer, for transaction pooling.");
    show("tls", care.tls, "TLS encryption of connections.");
    show("monitoring", care.monitoring, "Metrics for Prometheus.");
    show("disk", care.disk, "Protection against a full disk.");
    show("backup", care.backup, "Backups and WAL archiving, for point-in-time recovery.");
    show("site", care.site, "Replication to or from a second site.");
    show("failover", Choice{care.failover, kFailoverPolicies},
         "When a failed leader is replaced: `quorum` does not wait for its lease to expire if the "
         "synchronous standbys can ensure that it acknowledges no more commits; `lease` always waits.");
    show("restart_when_needed", care.restart_when_needed,
         "Performs a rolling restart automatically when a changed parameter requires a restart or a new "
         "minor version of PostgreSQL is installed. Otherwise, use `pgherd ctl restart --rolling` and "
         "`pgherd ctl upgrade`.");
}

void form(auto& show, ClusterDocument& document) {
    show("name", document.name,
         "The name of the cluster. If it is set, the spec cannot be applied to a cluster with a different "
         "name.");
    show("postgres", document.postgres,
         "The major version of PostgreSQL; 0 selects the newest installed version.", Range{0, 99});
    show("members", document.members, "The number of members: one primary, and the rest standbys.",
         Range{1, 9});
    show("synchronous", Choice{document.synchronous, kSynchronousModes},
         "Whether a commit waits for a standby to confirm it: `off`, `on` (one designated standby) or "
         "`quorum` (whichever replies first).");
    show("synchronous_standbys", document.synchronous_standbys,
         "The number of standbys that confirm each commit; 0 keeps the cluster's setting, which is 1 at "
         "first.",
         Range{0, 8});
    show("synchronous_strict", document.synchronous_strict,
         "If `true`, commits wait while no standby can confirm them. If omitted, the cluster keeps its "
         "setting, which is `false` at first.");
    show("parameters", document.parameters, "PostgreSQL configuration parameters, as in `postgresql.conf`.");
    form(show, document.care);
}

}  // namespace pgherd::cluster_document
