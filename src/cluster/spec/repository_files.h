// The keys of a repository that name a file.
#pragma once

#include <array>

#include "cluster/spec/repository.h"

namespace pgherd {

inline constexpr std::array kRepositoryFiles{
    &RepositoryWish::ca_file,         &RepositoryWish::key_file,         &RepositoryWish::secret_file,
    &RepositoryWish::passphrase_file, &RepositoryWish::known_hosts_file, &RepositoryWish::customer_key_file};

}  // namespace pgherd
