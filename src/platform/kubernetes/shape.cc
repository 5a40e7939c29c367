#include "platform/kubernetes/shape.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::kubernetes {

Status check_cluster_name(std::string_view name) {
    const auto allowed = [](char c) { return (c >= 'a' && c <= 'z') || is_digit(c) || c == '-'; };
    if (!name.empty() && name.size() <= kLongestClusterName && std::ranges::all_of(name, allowed) &&
        name.front() >= 'a' && name.back() != '-')
        return {};
    return invalid(
        fmt::format("\"{}\" is not a valid cluster name on Kubernetes: expected at most {} lowercase "
                    "letters, digits and \"-\", beginning with a letter",
                    name, kLongestClusterName));
}

std::string gateway_name(std::string_view cluster) {
    return fmt::format("{}-gateway", cluster);
}

std::string gateway_secret_name(std::string_view cluster) {
    return fmt::format("{}.gateway", cluster);
}

std::string gateway_host(std::string_view cluster, std::string_view name_space) {
    return fmt::format("{}.{}.svc", gateway_name(cluster), name_space);
}

std::string_view without_digest(std::string_view image) {
    return image.substr(0, image.find('@'));
}

std::string image_for(std::string_view base, int postgres) {
    constexpr int kPostgresOfBase = 15;
    if (postgres == 0 || postgres == kPostgresOfBase) return std::string(base);
    return fmt::format("{}-{}", without_digest(base), postgres);
}

std::string Images::of(int postgres) const {
    const auto named = by_version.find(postgres);
    return named == by_version.end() ? image_for(usual, postgres) : named->second;
}

}  // namespace pgherd::kubernetes
