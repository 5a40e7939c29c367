#include "steward/policy/render_pgbackrest.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::int64_t kMegabyte = 1024 * 1024;

// pgBackRest's files have no way to escape a line break, so a value with one would add options.
class Conf {
  public:
    void section(std::string_view name) { add_line("the stanza", fmt::format("[{}]", name)); }
    template <class Value>
    void set(std::string_view key, const Value& value) {
        add_line(key, fmt::format("{}={}", key, value));
    }
    void set_if_given(std::string_view key, const std::string& value) {
        if (!value.empty()) set(key, value);
    }
    Result<std::string> take() {
        if (broken_.empty()) return std::move(text_);
        return invalid(
            fmt::format("cannot write pgbackrest.conf: {} contains a line break or a zero byte", broken_));
    }

  private:
    void add_line(std::string_view what, const std::string& line) {
        if (line.contains('\n') || line.contains('\0')) broken_ = what;
        text_ += line + '\n';
    }

    std::string text_ = "# Written by pgherd, changes here are lost.\n";
    std::string broken_;
};

void put_s3(Conf& conf, const std::string& repo, const RepositoryWish& wish,
            const BackupSpec::Secrets& secrets) {
    conf.set(repo + "type", "s3");
    conf.set(repo + "s3-bucket", wish.bucket);
    conf.set(repo + "s3-endpoint", wish.endpoint);
    conf.set(repo + "s3-region", wish.region);
    conf.set(repo + "s3-uri-style", wish.host_style ? "host" : "path");
    if (wish.credentials == RepositoryLogin::key) {
        conf.set(repo + "s3-key", secrets.key);
        conf.set(repo + "s3-key-secret", secrets.secret);
    }
    if (wish.credentials == RepositoryLogin::instance) conf.set(repo + "s3-key-type", "auto");
    if (wish.credentials == RepositoryLogin::web_identity) conf.set(repo + "s3-key-type", "web-id");
    if (wish.credentials == RepositoryLogin::pod_identity) conf.set(repo + "s3-key-type", "pod-id");
    conf.set_if_given(repo + "s3-sts-host", wish.sts_endpoint);
    conf.set_if_given(repo + "s3-kms-key-id", wish.kms_key);
    if (!wish.customer_key_file.empty()) conf.set(repo + "s3-sse-customer-key", secrets.customer_key);
    conf.set_if_given(repo + "storage-ca-file", wish.ca_file);
}

// Azure's clouds have the account in the host name, as in https://ACCOUNT.blob.core.windows.net/, and
// pgBackRest puts it there itself. Emulators have it in the path.
void put_azure_endpoint(Conf& conf, const std::string& repo, const RepositoryWish& wish) {
    if (const std::size_t cloud = wish.endpoint.find("blob.core."); cloud != std::string::npos) {
        conf.set(repo + "azure-endpoint",
                 wish.endpoint.substr(cloud, wish.endpoint.find('/', cloud) - cloud));
    } else if (!wish.endpoint.empty()) {
        conf.set(repo + "storage-host", wish.endpoint);
        conf.set(repo + "azure-uri-style", wish.host_style ? "host" : "path");
    }
}

void put_azure(Conf& conf, const std::string& repo, const RepositoryWish& wish,
               const BackupSpec::Secrets& secrets) {
    conf.set(repo + "type", "azure");
    conf.set(repo + "azure-account", wish.account);
    conf.set(repo + "azure-container", wish.bucket);
    put_azure_endpoint(conf, repo, wish);
    if (wish.credentials == RepositoryLogin::instance) {
        conf.set(repo + "azure-key-type", "auto");
    } else {
        conf.set(repo + "azure-key-type", wish.credentials == RepositoryLogin::sas ? "sas" : "shared");
        conf.set(repo + "azure-key", secrets.secret);
    }
    conf.set_if_given(repo + "storage-ca-file", wish.ca_file);
}

void put_gcs(Conf& conf, const std::string& repo, const RepositoryWish& wish) {
    conf.set(repo + "type", "gcs");
    conf.set(repo + "gcs-bucket", wish.bucket);
    conf.set_if_given(repo + "gcs-endpoint", wish.endpoint);
    conf.set(repo + "gcs-key-type", wish.credentials == RepositoryLogin::instance ? "auto" : "service");
    conf.set_if_given(repo + "gcs-key", wish.secret_file);
    conf.set_if_given(repo + "storage-ca-file", wish.ca_file);
}

void put_sftp(Conf& conf, const std::string& repo, const RepositoryWish& wish) {
    const Endpoint server = sftp_server(wish).value_or(Endpoint{});
    conf.set(repo + "type", "sftp");
    conf.set(repo + "sftp-host", server.host);
    conf.set(repo + "sftp-host-port", server.port);
    conf.set(repo + "sftp-host-user", wish.account);
    conf.set(repo + "sftp-private-key-file", wish.secret_file);
    conf.set(repo + "sftp-known-host", wish.known_hosts_file);
    conf.set(repo + "sftp-host-key-check-type", "strict");
    conf.set(repo + "sftp-host-key-hash-type", "sha256");
}

void put_repository(Conf& conf, int number, const RepositoryWish& wish, const BackupSpec::Secrets& secrets,
                    Duration keep) {
    const std::string repo = fmt::format("repo{}-", number);
    conf.set(repo + "path", wish.path);
    switch (wish.kind()) {
        case RepositoryType::s3: put_s3(conf, repo, wish, secrets); break;
        case RepositoryType::azure: put_azure(conf, repo, wish, secrets); break;
        case RepositoryType::gcs: put_gcs(conf, repo, wish); break;
        case RepositoryType::sftp: put_sftp(conf, repo, wish); break;
        case RepositoryType::automatic:
        case RepositoryType::directory: break;
    }
    if (!secrets.passphrase.empty()) {
        conf.set(repo + "cipher-type", "aes-256-cbc");
        conf.set(repo + "cipher-pass", secrets.passphrase);
    }
    conf.set(repo + "bundle", "y");
    conf.set(repo + "retention-full-type", "time");
    conf.set(repo + "retention-full",
             std::max<std::int64_t>(1, std::chrono::ceil<std::chrono::days>(keep).count()));
}

void put_server(Conf& conf, const BackupSpec::Server& server, const std::string& stanza) {
    conf.set("tls-server-address", server.listen.host.empty() ? "*" : server.listen.host);
    conf.set("tls-server-port", server.listen.port);
    conf.set("tls-server-cert-file", server.certificate);
    conf.set("tls-server-key-file", server.key);
    conf.set("tls-server-ca-file", server.authorities);
    for (const std::string& client : server.clients) conf.set("tls-server-auth", client + "=" + stanza);
}

// Most of the memory is PostgreSQL's, which runs beside a restore, too.
int processes(const BackupWish& wish, const BackupSpec& member, int for_the_cores) {
    constexpr std::int64_t kMemoryForEach = 128 * kMegabyte;
    if (wish.processes > 0) return wish.processes;
    const std::int64_t for_the_memory = member.memory > 0 ? member.memory / kMemoryForEach : for_the_cores;
    return static_cast<int>(std::max<std::int64_t>(1, std::min<std::int64_t>(for_the_cores, for_the_memory)));
}

}  // namespace

std::int64_t queue_limit(std::int64_t configured, std::int64_t wal_volume) {
    const bool is_default = configured == BackupWish{}.queue;
    return is_default && wal_volume > 0 ? std::min(configured, wal_volume / 4) : configured;
}

std::vector<std::string> place_options(std::string_view configuration) {
    constexpr auto kEnds =
        std::to_array<std::string_view>({"-path", "-bucket", "-endpoint", "-account", "-container",
                                         "-storage-host", "-sftp-host", "-host-port", "-host-user"});
    std::vector<std::string> lines = split(configuration, '\n');
    std::erase_if(lines, [&](const std::string& line) {
        const std::string_view key = std::string_view(line).substr(0, line.find('='));
        return !key.starts_with("repo") ||
               std::ranges::none_of(kEnds, [&](auto end) { return key.ends_with(end); });
    });
    return lines;
}

Result<std::string> render_pgbackrest_conf(const BackupWish& wish, const BackupSpec& member) {
    Conf conf;
    conf.section("global");
    int number = 0;
    for (const auto& [name, repository] : wish.repositories) {
        const auto secrets = member.secrets.find(name);
        put_repository(conf, ++number, repository,
                       secrets == member.secrets.end() ? BackupSpec::Secrets{} : secrets->second, wish.keep);
    }
    conf.set("spool-path", member.directory + "/spool");
    conf.set("lock-path", member.directory + "/lock");
    conf.set("log-path", member.directory + "/log");
    conf.set("log-level-file", "warn");
    conf.set("log-level-console", "off");
    conf.set("log-level-stderr", "warn");
    conf.set("compress-type", "zst");
    conf.set("start-fast", "y");
    // A server that is away is noticed after some seconds instead of minutes.
    conf.set("io-timeout", 10);
    // Both ends of a backup from a standby hold a lock. Without keepalives, each would wait for a lost
    // machine until protocol-timeout, which is 1830 s by default.
    conf.set("tcp-keep-alive-idle", 4);
    conf.set("tcp-keep-alive-interval", 2);
    conf.set("tcp-keep-alive-count", 4);
    conf.set("archive-async", "y");
    conf.set("archive-push-queue-max", std::max(queue_limit(wish.queue, member.wal_volume), 16 * kMegabyte));
    conf.set("process-max", processes(wish, member, member.cores / 2));
    if (member.server) put_server(conf, *member.server, member.stanza);
    // PostgreSQL waits for its last archive command before it ends, and a switchover for that. The WAL is
    // sent by a process beside it, however long that takes.
    conf.section("global:archive-push");
    conf.set("archive-timeout", 2);
    // pgBackRest gives a silent server up after four times this. The steward lists the backups before
    // anything else, so it knows of the trouble then.
    conf.section("global:info");
    conf.set("io-timeout", 3);
    // Nobody else needs the machine as much as a restore does.
    conf.section("global:restore");
    conf.set("process-max", processes(wish, member, 2 * member.cores));
    conf.section(member.stanza);
    conf.set("pg1-path", member.data_dir);
    conf.set("pg1-port", member.port);
    conf.set("pg1-user", member.superuser);
    if (!member.socket_dir.empty()) conf.set("pg1-socket-path", member.socket_dir);
    return conf.take();
}

}  // namespace pgherd
