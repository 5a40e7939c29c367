#include "postgres/backups/versions.h"

#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

struct Need {
    int major;
    std::string_view pgbackrest;
};
constexpr std::array kNeeds{Need{19, "2.59"}, Need{18, "2.55"}, Need{17, "2.53.1"}, Need{16, "2.46"}};
constexpr std::string_view kOldest = "2.45";
constexpr std::string_view kFirstToRefuseInvalidPages = "2.60";

// "2.56dev" counts as 2.56.0.
std::array<std::uint64_t, 3> numbers_of(std::string_view version) {
    std::array<std::uint64_t, 3> numbers{};
    const auto parts = split(version.substr(0, version.find_first_not_of("0123456789.")), '.');
    for (std::size_t at = 0; at < std::min(parts.size(), numbers.size()); ++at)
        numbers.at(at) = parse_uint(parts[at]).value_or(0);
    return numbers;
}

struct Feature {
    bool used;
    std::string_view since;
    std::string name;
};

std::vector<Feature> features_of(const RepositoryWish& repository) {
    const RepositoryType kind = repository.kind();
    const bool is_plain = !repository.is_directory() && to_lower(repository.endpoint).starts_with("http://");
    return {
        {is_plain, "2.58",
         fmt::format("{} server without TLS ({})", kind == RepositoryType::s3 ? "an S3" : "a",
                     repository.endpoint)},
        {kind == RepositoryType::sftp, "2.48", "SFTP"},
        {!repository.customer_key_file.empty(), "2.52", "SSE-C"},
        {kind == RepositoryType::azure && repository.credentials == RepositoryLogin::instance, "2.58",
         "Azure's managed identities"},
        {repository.credentials == RepositoryLogin::pod_identity, "2.58", "EKS Pod Identity"},
        {!repository.sts_endpoint.empty(), "2.59", "an STS endpoint of your own"},
    };
}

}  // namespace

int newest_known_postgres() {
    return kNeeds.front().major;
}

std::vector<std::string> options_to_accept_invalid_pages(std::string_view printed) {
    if (numbers_of(split(trim(printed), ' ').back()) < numbers_of(kFirstToRefuseInvalidPages)) return {};
    return {"--no-checksum-page-error"};
}

Status check_pgbackrest(std::string_view printed, int major, const BackupWish& wish) {
    const std::string version = split(trim(printed), ' ').back();
    const auto needs = [&](std::string_view least, std::string_view what) -> Status {
        if (numbers_of(version) >= numbers_of(least)) return {};
        return invalid(fmt::format("pgBackRest {} is too old for {}, which needs version {} or later",
                                   version, what, least));
    };
    for (const Need& need : kNeeds)
        if (major >= need.major) PGHERD_CHECK(needs(need.pgbackrest, fmt::format("PostgreSQL {}", major)));
    PGHERD_CHECK(needs(kOldest, "pgherd"));
    std::vector<RepositoryWish> repositories{wish.origin.repository};
    for (const auto& [name, repository] : wish.repositories) repositories.push_back(repository);
    for (const RepositoryWish& repository : repositories)
        for (const Feature& feature : features_of(repository))
            if (feature.used) PGHERD_CHECK(needs(feature.since, feature.name));
    return {};
}

}  // namespace pgherd::care
