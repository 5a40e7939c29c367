// How the machines reach etcd: from the options of `render` to the store in their agents' files.
#pragma once

#include <string>
#include <vector>

#include "platform/member/spec.h"

namespace pgherd {

// The files are those of whoever calls `render`; empty = not given.
struct EtcdChoices {
    std::vector<std::string> servers;  // each a list with commas, of HOST[:PORT] or URLs
    std::string ca_file;
    std::string cert_file;
    std::string key_file;
    std::string user;
    std::string password_file;
    bool operator==(const EtcdChoices&) const = default;
};

struct EtcdFile {
    std::string option;  // that has named it
    std::string source;
    std::string path;  // on the machines
    bool secret = false;
};

struct EtcdAccess {
    EtcdStore store;
    std::vector<EtcdFile> files;  // which the store names, and the machines need
};

// An error names the option that is wrong or missing.
Result<EtcdAccess> etcd_access(const EtcdChoices& choices);

}  // namespace pgherd
