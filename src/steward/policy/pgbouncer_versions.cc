#include "steward/policy/pgbouncer_versions.h"

#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::care {

// Before 18, PostgreSQL does not report the search_path. PgBouncer then misses each reset of it, and runs
// transactions with the default or with another client's. It cannot be told to refuse one, and 1.26.0 cannot
// be told to ignore it either.
SearchPath PgbouncerVersion::search_path(int postgres_major) const {
    if (!tracks_search_path) return SearchPath::refused;
    if (postgres_major >= 18) return SearchPath::kept;
    return number == "1.26.0" ? SearchPath::unreliable : SearchPath::ignored;
}

Result<PgbouncerVersion> pgbouncer_version(std::string_view printed) {
    const std::string line = split(trim(printed), '\n').front();
    const std::string number = split(line, ' ').back();
    const std::vector<std::string> parts = split(number, '.');
    const auto major = parse_int(parts.front());
    const auto minor = parse_int(parts.size() > 1 ? parts[1] : "");
    if (!major || !minor) return invalid(fmt::format("cannot find PgBouncer's version in \"{}\"", line));
    const auto since = [&](int first_minor) { return *major > 1 || *minor >= first_minor; };
    return PgbouncerVersion{.number = number,
                            .tracks_parameters = since(20),
                            .looks_up_centrally = since(21),
                            .prepared_statements = since(21),
                            .notices_discard = since(22),
                            .waits_at_sigterm = since(23),
                            .zero_is_unlimited = since(24),
                            .kills_clients = since(24),
                            .verifies_host_lists = since(25),
                            .has_tls13_ciphers = since(25),
                            .tracks_search_path = since(26),
                            .suspends = !since(26)};
}

}  // namespace pgherd::care
