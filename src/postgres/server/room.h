// How much can still be written beside a server.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace pgherd::postgres {

// Bytes that are left on the volume of the data directory or of its WAL, which may have one of its own;
// whichever has less. Nothing: it cannot be told, for example because there is no directory yet. Tablespaces
// are not looked at: PostgreSQL goes on without room in them.
std::optional<std::uint64_t> room_left(const std::string& data_dir);

}  // namespace pgherd::postgres
