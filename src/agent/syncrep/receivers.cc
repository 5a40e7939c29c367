#include "agent/syncrep/receivers.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/hash.h"

namespace pgherd::syncrep {

std::string qualified_name(const MemberName& member, std::string_view cluster) {
    constexpr std::size_t kLongest = 63;  // NAMEDATALEN - 1
    const std::string whole = fmt::format("{}@{}", member.text(), cluster);
    std::string name = whole.substr(0, kLongest);
    const auto is_awkward = [](char c) { return c <= ' ' || c > '~' || c == '\'' || c == '"' || c == '\\'; };
    std::ranges::replace_if(name, is_awkward, '_');
    if (name == whole) return name;
    const std::string hash = fmt::format("@{:016x}", hash_of(whole));
    return name.substr(0, kLongest - hash.size()) + hash;
}

// A member without a record is away. Until it is back, a name is waited for that nobody else has.
bool Naming::qualifies_with(const MemberName& other) const {
    if (cluster.empty()) return false;
    const auto found = members->find(other);
    return found == members->end() || found->second.qualifies_names;
}

std::string Naming::of(const MemberName& standby) const {
    return qualifies_with(standby) ? qualified_name(standby, cluster) : standby.text();
}

}  // namespace pgherd::syncrep
