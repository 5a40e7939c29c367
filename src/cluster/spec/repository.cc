#include "cluster/spec/repository.h"

#include <algorithm>
#include <initializer_list>

#include <fmt/format.h>

#include "cluster/spec/repository_files.h"
#include "lib/base/text.h"
#include "lib/json/section.h"

namespace pgherd {
namespace {

class RepositoryCheck {
  public:
    RepositoryCheck(const RepositoryWish& repository, const Section& section)
        : wish_(repository), section_(section) {}

    void check() const {
        if (!wish_.path.starts_with('/')) section_.mistake("path", "expected a path that begins with \"/\"");
        switch (wish_.kind()) {
            case RepositoryType::s3: check_s3(); break;
            case RepositoryType::azure: check_azure(); break;
            case RepositoryType::gcs: check_gcs(); break;
            case RepositoryType::sftp: check_sftp(); break;
            case RepositoryType::automatic:
            case RepositoryType::directory: check_directory(); break;
        }
        check_keys_of_other_types();
    }

  private:
    void require(std::string_view key, const std::string& value, std::string_view what) const {
        if (value.empty()) section_.mistake(key, what);
    }
    void refuse(std::string_view key, const std::string& value, std::string_view why) const {
        if (!value.empty()) section_.mistake(key, why);
    }
    void allow_logins(std::initializer_list<RepositoryLogin> logins, std::string_view otherwise) const {
        if (std::ranges::count(logins, wish_.credentials) == 0) section_.mistake("credentials", otherwise);
    }
    void require_secret(std::string_view what) const {
        if (wish_.credentials == RepositoryLogin::key || wish_.credentials == RepositoryLogin::sas)
            require("secret_file", wish_.secret_file, what);
        else
            refuse("secret_file", wish_.secret_file, "has no effect with these `credentials`; remove it");
    }

    void check_s3() const {
        using enum RepositoryLogin;
        allow_logins({key, instance, web_identity, pod_identity},
                     "S3 takes key, instance, web_identity or pod_identity");
        require("bucket", wish_.bucket, "S3 requires a bucket");
        require("endpoint", wish_.endpoint, "a bucket requires an S3 endpoint");
        if (wish_.credentials == key)
            require("key_file", wish_.key_file, "a bucket requires a file with the access key ID");
        else
            refuse("key_file", wish_.key_file, "has no effect with these `credentials`; remove it");
        require_secret("a bucket requires a file with the secret access key");
        if (!wish_.kms_key.empty())
            refuse("customer_key_file", wish_.customer_key_file, "cannot be used together with a KMS key");
    }

    void check_azure() const {
        using enum RepositoryLogin;
        allow_logins({key, sas, instance}, "Azure takes key, sas or instance");
        require("bucket", wish_.bucket, "Azure requires the name of a container here");
        if (wish_.account.empty() ||
            wish_.account.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789") != std::string::npos)
            section_.mistake("account",
                             "Azure requires the name of a storage account, in lowercase letters and digits");
        require_secret("Azure requires the account key, or a shared access signature");
    }

    void check_gcs() const {
        allow_logins({RepositoryLogin::key, RepositoryLogin::instance},
                     "GCS takes key, or instance, which includes GKE's Workload Identity");
        require("bucket", wish_.bucket, "GCS requires a bucket");
        require_secret("GCS requires the JSON key of a service account");
    }

    void check_sftp() const {
        allow_logins({RepositoryLogin::key}, "SFTP takes only key");
        refuse("bucket", wish_.bucket, "SFTP has no buckets; use `path`");
        if (wish_.endpoint.find_first_of("/@") != std::string::npos || !sftp_server(wish_))
            section_.mistake("endpoint", "SFTP requires a server as HOST or HOST:PORT");
        require("account", wish_.account, "SFTP requires a user name");
        require("known_hosts_file", wish_.known_hosts_file,
                "SFTP requires the server's host key, as `ssh-keyscan` prints it");
        require_secret("SFTP requires a private key");
    }

    void check_directory() const {
        allow_logins({RepositoryLogin::key}, "a directory needs no credentials; is `bucket` missing?");
        refuse("bucket", wish_.bucket, "a directory has no bucket");
    }

    void check_keys_of_other_types() const {
        using enum RepositoryType;
        const RepositoryType kind = wish_.kind();
        if (kind != azure && kind != sftp)
            refuse("account", wish_.account, "applies only to `type: azure` and `type: sftp`");
        if (kind != sftp) refuse("known_hosts_file", wish_.known_hosts_file, "applies only to `type: sftp`");
        if (wish_.credentials != RepositoryLogin::web_identity)
            refuse("sts_endpoint", wish_.sts_endpoint, "applies only to `credentials: web_identity`");
        if (kind == s3) return;
        if (wish_.bucket.contains('/'))
            section_.mistake("bucket", "expected only its name; put the rest into `path`");
        refuse("kms_key", wish_.kms_key, "applies only to S3");
        refuse("customer_key_file", wish_.customer_key_file, "applies only to S3");
        if (kind != directory) refuse("key_file", wish_.key_file, "applies only to S3");
    }

    const RepositoryWish& wish_;
    const Section& section_;
};

}  // namespace

RepositoryType RepositoryWish::kind() const {
    if (type != RepositoryType::automatic) return type;
    return bucket.empty() ? RepositoryType::directory : RepositoryType::s3;
}

std::string RepositoryWish::place() const {
    switch (kind()) {
        case RepositoryType::s3: return fmt::format("{}/{}{}", endpoint, bucket, path);
        case RepositoryType::azure: return fmt::format("azure:{}@{}/{}{}", account, endpoint, bucket, path);
        case RepositoryType::gcs: return fmt::format("gcs:{}/{}{}", endpoint, bucket, path);
        case RepositoryType::sftp: return fmt::format("sftp:{}@{}{}", account, endpoint, path);
        case RepositoryType::automatic:
        case RepositoryType::directory: break;
    }
    return path;
}

std::vector<std::string> RepositoryWish::files() const {
    std::vector<std::string> all;
    for (const auto file : kRepositoryFiles) all.push_back(this->*file);
    std::erase(all, "");
    return all;
}

Result<Endpoint> sftp_server(const RepositoryWish& repository) {
    constexpr std::uint16_t kSshPort = 22;
    PGHERD_TRY(Endpoint server, parse_endpoint(repository.endpoint, kSshPort));
    if (server.host.empty()) return invalid("the SFTP server has no host name");
    server.host = to_lower(server.host);  // as known_hosts has it
    return server;
}

void check_repository(const RepositoryWish& repository, const Section& section) {
    RepositoryCheck(repository, section).check();
}

}  // namespace pgherd
