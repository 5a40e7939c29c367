// What the clients of an import and the steward that runs it tell each other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/json/codec.h"

namespace pgherd::api {

inline constexpr std::string_view kImportDuty = "import";

// As the user gave them; the steward checks them. Empty or 0 = the default.
struct ImportOptions {
    std::vector<std::string> databases;  // NAME, or NAME=NEW_NAME
    bool offline = false;
    std::string max_wal;         // that the source may retain for the import
    std::string max_pause_data;  // that may be copied while writes are stopped
    int jobs = 0;
    // Patterns, in which `*` matches any characters.
    std::vector<std::string> exclude_schemas = {};
    std::vector<std::string> exclude_tables = {};
    std::vector<std::string> exclude_extensions = {};
    std::vector<std::string> accept = {};  // the names of differences that do not stop the import
    bool operator==(const ImportOptions&) const = default;
};

struct ImportSource {
    std::string connection;  // keywords or a URI, which may include a password
    std::string password;
    bool operator==(const ImportSource&) const = default;
};

// Something that an import cannot carry over as it is.
struct ImportFinding {
    bool obstacle = false;  // otherwise a warning
    std::string text;
    std::string remedy = {};
    std::string name = {};  // of a difference, by which it can be accepted
    bool operator==(const ImportFinding&) const = default;

    // "OBSTACLE: …", and a second line with the remedy.
    std::string lines() const;
};

// The cluster's current import, or else its last one.
struct ImportStatus {
    std::string id;                             // of its operation
    std::string source;                         // "host:port"
    std::vector<std::string> databases;         // their names on the source
    std::string reopen;                         // SQL that opens them again after a cut-over
    std::optional<std::int64_t> lag = {};       // bytes of WAL that have not been applied
    std::optional<std::int64_t> held_wal = {};  // bytes that the source retains
    std::int64_t max_wal = 0;
    bool has_copy = false;  // that has been neither opened nor deleted
    bool active = false;    // it still has work to do, even if its operation has ended
};

void fields(Codec& codec, ImportOptions& options);
void fields(Codec& codec, ImportSource& source);
void fields(Codec& codec, ImportFinding& finding);
void fields(Codec& codec, ImportStatus& status);

}  // namespace pgherd::api
