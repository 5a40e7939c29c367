// The versions of PgBouncer, and what differs between them. The source is its release notes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/result.h"

namespace pgherd::care {

inline constexpr std::string_view kFirstWithPreparedStatements = "1.21";

// What becomes of a search_path in a connection string.
enum class SearchPath : std::uint8_t { refused, kept, ignored, unreliable };

struct PgbouncerVersion {
    std::string number;               // "1.18.0"
    bool tracks_parameters = false;   // It has track_extra_parameters.
    bool looks_up_centrally = false;  // It can look up all passwords in one database (auth_dbname).
    bool prepared_statements =
        false;  // It keeps a client's prepared statements from one transaction to the next.
    bool notices_discard = false;      // It knows that DISCARD ALL ends the statements that it has prepared.
    bool waits_at_sigterm = false;     // It stops only when all clients have left.
    bool zero_is_unlimited = false;    // A pool of size 0 has no limit; before, it had no room.
    bool kills_clients = false;        // It has KILL_CLIENT.
    bool verifies_host_lists = false;  // verify-full works with more than one host.
    bool has_tls13_ciphers = false;    // It has client_tls13_ciphers.
    bool tracks_search_path = false;   // It accepts one at login, whatever the server's version.
    bool suspends = true;              // It has SUSPEND.
    bool operator==(const PgbouncerVersion&) const = default;

    SearchPath search_path(int postgres_major) const;
};

// `printed` is the output of `pgbouncer --version`.
Result<PgbouncerVersion> pgbouncer_version(std::string_view printed);

}  // namespace pgherd::care
