// Parameters across major versions, and those of the servers that only an upgrade runs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace pgherd::postgres::upgrade {

using Settings = std::map<std::string, std::string>;  // names in lower case

// Parameters that were renamed get the name that this version knows, and those that it has no use for are
// left out. One whose loss would change what the server does stays, so that the rehearsal refuses it.
Settings for_version(Settings settings, int major);
// The same for the text of a configuration file.
std::string conf_for_version(std::string_view text, int major);

struct ScratchPlace {
    std::string hba_file;
    std::string ident_file;
    std::string socket_dir;
};
// The users' settings for a server that nobody can reach, that archives nothing, and in which nothing runs by
// itself.
Settings for_scratch_server(Settings settings, const ScratchPlace& place);
// Enlarges the lock table of a scratch server of this version by that many entries.
Settings with_room_for_locks(Settings settings, int major, std::uint64_t locks);

}  // namespace pgherd::postgres::upgrade
