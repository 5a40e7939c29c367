#include "cluster/spec/connection_policy.h"

#include <algorithm>

#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::int64_t kMostKeepalives = 127;  // that Linux accepts

void read_duration(Duration& duration, const std::string& value, const char* default_unit) {
    const auto read =
        parse_duration(parse_int(trim(value)) ? std::string(trim(value)) + default_unit : value);
    if (read && *read > Duration::zero()) duration = *read;
}

// An empty value sets no limit.
int minor_of(const std::string& version, int unlimited) {
    return version.empty() ? unlimited : iequals(version, "TLSv1.3") ? 3 : 2;
}

}  // namespace

void Keepalives::read(const std::string& name, const std::string& value) {
    if (iequals(name, "tcp_keepalives_idle")) read_duration(idle, value, "s");
    if (iequals(name, "tcp_keepalives_interval")) read_duration(interval, value, "s");
    if (iequals(name, "tcp_user_timeout")) read_duration(user_timeout, value, "ms");
    const std::int64_t number =
        iequals(name, "tcp_keepalives_count") ? parse_int(trim(value)).value_or(0) : 0;
    if (number > 0) count = static_cast<int>(std::min(number, kMostKeepalives));
}

ConnectionPolicy connection_policy(const std::map<std::string, std::string>& parameters) {
    ConnectionPolicy policy;
    TlsPolicy& tls = policy.tls;
    for (auto [written, value] : parameters) {
        const std::string name = to_lower(written);
        std::erase_if(value, [](unsigned char c) { return c < ' '; });  // it becomes a line of pgbouncer.ini
        policy.keepalives.read(name, value);
        if (name == "ssl_min_protocol_version") tls.oldest_minor = minor_of(value, 2);
        if (name == "ssl_max_protocol_version") tls.newest_minor = minor_of(value, 3);
        if (name == "ssl_ciphers") tls.ciphers = value;
        if (name == "ssl_tls13_ciphers") tls.tls13_ciphers = value;
        if (name == "ssl_groups" || name == "ssl_ecdh_curve") tls.groups = value;
    }
    return policy;
}

}  // namespace pgherd
