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

void form(auto& show, DatabaseWish& database) {
    show("owner", database.owner, "The user who owns it. Without an owner, it belongs to the superuser.");
    show("extensions", database.extensions, "Extensions that it has, such as `pg_trgm`.");
    show("absent", database.absent, "`true` removes the database with all its data.");
}

void form(auto& show, UserWish& user) {
    show("password_file", user.password_file, "A file with the password in its first line.");
    show("password", user.password,
         "The password as PostgreSQL stores it (`SCRAM-SHA-256$…`), never in clear.");
    show("reads", user.reads, "Databases of which the user may read all tables.");
    show("writes", user.writes, "Databases of which the user may read and change all tables.");
    show("roles", user.roles, "Further roles that the user is a member of, such as `pg_monitor`.");
    show("rights", user.rights,
         "What the user may do on the whole server: `superuser`, `createdb`, `createrole`, `replication`.");
    show("from", user.from,
         "Networks, addresses or host names from which the user may log in, such as `10.0.0.0/8`. Without "
         "it, from everywhere.");
    show("connections", user.connections, "How many connections the user may have; -1 is no limit.",
         Range{-1, 262143});
    show("adopt", user.adopt,
         "With `false`, a role of this name is changed or removed only if pgherd has created it with this "
         "setting.");
    show("absent", user.absent, "`true` removes the user. What the user owns stays.");
}

void form(auto& show, PoolerWish& pooler) {
    show("enabled", pooler.enabled, "PgBouncer runs beside each member and leads to whoever is the primary.");
    show(
        "mode", Choice{pooler.mode, kPoolModes},
        "When a server connection is free for another client: after each transaction, session or statement.");
    show("pool_size", pooler.pool_size,
         "Server connections for each database and user; 0 lets pgherd choose by the cores.",
         Range{0, 10000});
    show("max_clients", pooler.max_clients, "How many clients one pooler takes.", Range{1, 100000});
    show("hold", pooler.hold, "How long a client waits while no member leads, before it gets an error.");
    show("drain", pooler.drain, "How long transactions may go on before a planned switchover.");
    show("max_lag", Bytes{pooler.max_lag}, "A standby that is behind by more gets no readers.");
    show("settings", pooler.settings, "Further settings of `pgbouncer.ini`.");
}

void form(auto& show, TlsWish& tls) {
    show("enabled", tls.enabled,
         "Connections are encrypted, with certificates of the cluster's own authority.");
    show("required", tls.required, "Clients without TLS are refused.");
    show("lifetime", tls.lifetime, "Of the members' certificates. They are renewed after two thirds of it.");
    show("ca_lifetime", tls.ca_lifetime, "Of the authority's certificate, which is renewed in the same way.");
}

void form(auto& show, MonitoringWish& monitoring) {
    show("enabled", monitoring.enabled, "Exporters for Prometheus run beside each member.");
    show("tls", monitoring.tls, "The exporters speak HTTPS only, with the certificates of the members.");
    show("password", monitoring.password,
         "The exporters ask for the user `prometheus` and this password, written as by `htpasswd -nB`.");
}

void form(auto& show, DiskWish& disk) {
    show("reserve", Bytes{disk.reserve},
         "Size of a file that is given back when the disk is full, so that PostgreSQL can end in order; 0 "
         "keeps none.");
}

void form(auto& show, RepositoryWish& repository) {
    show("path", repository.path, "A directory, or the place in the bucket.");
    show("bucket", repository.bucket, "The bucket of an S3 server. Without one, `path` is a directory.");
    show("endpoint", repository.endpoint, "The S3 server, such as `s3.eu-central-1.amazonaws.com`.");
    show("region", repository.region, "The bucket's region.");
    show("host_style", repository.host_style,
         "The bucket is addressed as `BUCKET.ENDPOINT` instead of `ENDPOINT/BUCKET`.");
    show("ca_file", repository.ca_file, "Certificates of the authority that the S3 server's is from.");
    show("key_file", repository.key_file, "A file with the access key's name in its first line.");
    show("secret_file", repository.secret_file, "A file with the secret access key in its first line.");
    show("passphrase_file", repository.passphrase_file,
         "Backups are encrypted with the first line of this file. Keep a copy of it elsewhere.");
}

void form(auto& show, OriginWish& origin) {
    show("to", origin.to,
         "The moment that a new cluster begins with: `latest`, a time with its zone, an LSN, a transaction, "
         "a restore point or the label of a backup.");
    show("cluster", origin.cluster, "Whose backups they are, if that cluster has another name.");
    show("repository", origin.repository, "Where they are, if not in the first repository of this cluster.");
}

void form(auto& show, BackupWish& backup) {
    show("repositories", backup.repositories, "Where backups go, by name. Without one there are no backups.");
    show("keep", backup.keep, "How far back a restore can go. Older backups are removed.");
    show("full", backup.full,
         "When full backups begin: a line of cron, or `@daily`. An empty one means never.");
    show("differential", backup.differential, "When backups begin of what the last full one does not have.");
    show("incremental", backup.incremental, "When backups begin of what no earlier one has.");
    show("verify", backup.verify,
         "When the newest backup is restored beside a standby, started and read in whole, to prove that it "
         "is good. That needs as much disk space as the data, and is left out where there is none.");
    show("time_zone", backup.time_zone,
         "Of these schedules, such as `Europe/Berlin`. Without it they are in UTC.");
    show("jitter", backup.jitter,
         "Spreads the backups of many clusters: each begins so much later at most, and always as much.");
    show("queue", Bytes{backup.queue},
         "How much WAL may wait for a repository that is away. More is thrown away before the disk fills up, "
         "and a new backup is made.");
    show("processes", backup.processes, "How many processes a backup uses; 0 is half of the cores.",
         Range{0, 999});
    show("new_members", backup.new_members,
         "New members are made from the newest backup, and not copied from another member. That spares the "
         "members' disks and networks.");
    show("origin", backup.origin,
         "A new cluster begins with data from backups, of another cluster or of a lost one. It changes "
         "nothing in a cluster that exists.");
}

void form(auto& show, Care& care) {
    show("databases", care.databases, "Databases, by name.");
    show("users", care.users, "Users who may log in, by name.");
    show("pooler", care.pooler, "PgBouncer, which keeps clients connected while the primary changes.");
    show("tls", care.tls, "Encryption.");
    show("monitoring", care.monitoring, "What Prometheus can scrape.");
    show("disk", care.disk, "What happens when a disk fills up.");
    show("backup", care.backup,
         "Backups, and the archive of the WAL, from which any moment can be restored.");
    show("failover", Choice{care.failover, kFailoverPolicies},
         "When a leader that has died is replaced: `quorum` does not wait for the end of its lease if "
         "synchronous standbys can make sure that it acknowledges nothing more; `lease` always waits.");
    show("restart_when_needed", care.restart_when_needed,
         "The members restart by themselves, one after the other, when a changed parameter counts only then, "
         "or a new minor version of PostgreSQL is installed. Otherwise that is left to "
         "`pgherd ctl restart --pending` and `pgherd ctl upgrade`.");
}

void form(auto& show, ClusterDocument& document) {
    show("name", document.name,
         "The cluster's name. A document that has one is not applied to a cluster of another name.");
    show("postgres", document.postgres, "Major version of PostgreSQL; 0 takes the newest that is installed.",
         Range{0, 99});
    show("members", document.members, "How many servers: one primary, the others standbys.", Range{1, 9});
    show("synchronous", Choice{document.synchronous, kSynchronousModes},
         "Whether a commit waits until a standby has it: `off`, `on` (one certain standby) or `quorum` "
         "(whichever is first).");
    show("parameters", document.parameters, "Parameters of PostgreSQL, as in `postgresql.conf`.");
    form(show, document.care);
}

}  // namespace pgherd::cluster_document
