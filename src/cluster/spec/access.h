// From where users may log in, and how: the keys `users.NAME.from` and `tls` of the section `pgherd`.
//
// This is read apart from the rest of the section, so that a mistake elsewhere in it does not open a server.
// What cannot be understood in `from` itself lets nobody in.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/json/json.h"

namespace pgherd {

// The users with `from`, and their places as pg_hba.conf has them: networks with their length, and host
// names. `config`: the whole record. `except`: users who must always get in, such as the agent's own.
using Restrictions = std::map<std::string, std::vector<std::string>>;
Restrictions restrictions(const JsonObject& config, const std::vector<std::string>& except);

// For each user with `from`: a line for each place, and one that refuses all others. They speak of this user
// alone, so they may stand before any other line. The lookup user of pgbouncer_charm.h gets a line, too.
std::vector<std::string> access_lines(const JsonObject& config, const std::vector<std::string>& except);

// May look up passwords for PgBouncer, and do nothing else. The logins of the poolers are its members.
inline constexpr const char* kPoolerRole = "pgherd_pooler";

// Whether clients get TLS where the server has a certificate, and must use it.
struct Encryption {
    bool offered = true;
    bool required = false;
};
Encryption encryption(const JsonObject& config);

// Whether this is a network (10.0.0.0/8), an address, or a host name as pg_hba.conf knows them. A line with
// anything else would keep PostgreSQL from starting.
bool is_place(std::string_view text);
// Neither a host name nor a network with several addresses.
bool is_single_address(std::string_view place);

// Whether pg_hba.conf can name the user.
bool has_plain_name(std::string_view user);

}  // namespace pgherd
