#include "cluster/spec/default_hba.h"

#include <fmt/format.h>

namespace pgherd {

std::string peer_hba_line(std::string_view role) {
    return fmt::format("local all {} peer map=pgherd", role);
}

std::vector<std::string> default_hba(const HbaSpec& spec) {
    std::vector<std::string> lines{
        spec.superuser_by_peer ? peer_hba_line(spec.superuser)
                               : fmt::format("local all {} scram-sha-256", spec.superuser),
        fmt::format("local replication {} scram-sha-256", spec.replication_user),
        fmt::format("host replication {} all scram-sha-256", spec.replication_user)};
    lines.insert(lines.end(), spec.access.begin(), spec.access.end());
    lines.insert(lines.end(), spec.rules.begin(), spec.rules.end());
    lines.emplace_back("local all all scram-sha-256");
    lines.push_back(fmt::format("host all all all {}", spec.client_method));
    return lines;
}

}  // namespace pgherd
