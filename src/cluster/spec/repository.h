// Where backups go: a directory, an object store or an SFTP server.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/endpoint.h"
#include "lib/base/result.h"

namespace pgherd {

class Section;

enum class RepositoryType : std::uint8_t { automatic, directory, s3, azure, gcs, sftp };
// How pgBackRest authenticates. Only `key` and `sas` take a secret from a file.
enum class RepositoryLogin : std::uint8_t { key, sas, instance, web_identity, pod_identity };

struct RepositoryWish {
    std::string path = "/pgherd";  // in the bucket; or the directory
    std::string bucket;            // or Azure's container
    std::string endpoint;          // "s3.eu-central-1.amazonaws.com", or host:port
    std::string region = "us-east-1";
    bool host_style = false;      // the bucket's name is a part of the host's
    std::string ca_file;          // empty = the authorities that the system trusts
    std::string key_file;         // the first line is the access key's name …
    std::string secret_file;      // … and the first line here the key
    std::string passphrase_file;  // backups are encrypted with its first line; empty = they are not
    RepositoryType type = RepositoryType::automatic;
    RepositoryLogin credentials = RepositoryLogin::key;
    std::string account = {};  // Azure's storage account, or the SFTP user
    std::string known_hosts_file = {};
    std::string sts_endpoint = {};
    std::string kms_key = {};
    std::string customer_key_file = {};
    bool operator==(const RepositoryWish&) const = default;

    // Never `automatic`.
    RepositoryType kind() const;
    bool is_directory() const { return kind() == RepositoryType::directory; }
    // The same for two repositories if they hold the same files. Stewards store it.
    std::string place() const;
    // All files that it names.
    std::vector<std::string> files() const;
};

Result<Endpoint> sftp_server(const RepositoryWish& repository);

// Reports missing keys, and keys that its type has no use for. `section`: the repository's own.
void check_repository(const RepositoryWish& repository, const Section& section);

}  // namespace pgherd
