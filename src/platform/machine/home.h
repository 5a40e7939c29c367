// This machine's files below kHomeDir. Whoever writes them acts as PostgreSQL's user.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "platform/roster/messages.h"

namespace pgherd::machine {

// Whether `pgherd init` or `pgherd join` has written all its files.
bool is_set_up();
Status check_not_removed();

struct Home {
    Identity identity;
    Roster roster;  // this machine's copy
    StoreConfig store;
};
Result<Home> load_home();

StoreConfig own_etcd_config(const Entry& self);

// None if the directory cannot be read.
std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory);
// Creates missing directories, and leaves a file alone that has this content already.
Status put_file(const std::string& path, std::string_view content, mode_t mode = 0600);

}  // namespace pgherd::machine
