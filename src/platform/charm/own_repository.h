// The option `backup-repository`: a Juju secret that describes a repository of any type.
//
// Its keys are those of a repository in the cluster spec, with "-" for "_". A key that ends in "-file" has
// the content of that file.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/spec/repository.h"
#include "platform/charm/changes.h"

namespace pgherd::charm {

inline constexpr const char* kRepositoryOption = "backup-repository";

struct OwnRepository {
    RepositoryWish wish;
    std::vector<File> files;
    Duration keep{};  // zero = forever
};

// The address of the secret, whose content own_repository() needs. Empty if the option is not set.
std::string repository_secret(const Facts& facts);
// Nothing if the option is not set.
Result<std::optional<OwnRepository>> own_repository(const Facts& facts);

}  // namespace pgherd::charm
