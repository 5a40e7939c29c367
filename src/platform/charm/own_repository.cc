#include "platform/charm/own_repository.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"
#include "platform/charm/options.h"

namespace pgherd::charm {
namespace {

constexpr std::string_view kRepositoryFiles = "/run/pgherd/charm/secrets/repository";

Result<OwnRepository> read_repository(const Bag& content) {
    if (content.empty())
        return invalid("cannot read the secret; grant access to it with `juju grant-secret`");
    OwnRepository own;
    JsonObject keys;
    JsonObject backup;
    for (const auto& [name, value] : content) {
        std::string key = name;
        std::ranges::replace(key, '-', '_');
        if (key.ends_with("_file")) {
            own.files.push_back(
                {fmt::format("{}-{}", kRepositoryFiles, name), value.ends_with('\n') ? value : value + '\n'});
            keys[key] = own.files.back().path;
        } else {
            (key == "keep" ? backup : keys)[key] = trim(value);
        }
    }
    backup["repositories"] = JsonObject{{"own", std::move(keys)}};
    const auto care = read_care({{"pgherd", JsonObject{{"backup", backup}}}});
    PGHERD_CHECK(care);
    own.wish = care->backup.repositories.at("own");
    if (own.wish.is_directory())
        return invalid("the units share no directory; set `bucket`, or `type: sftp`");
    if (backup.contains("keep")) own.keep = care->backup.keep;
    return own;
}

}  // namespace

std::string repository_secret(const Facts& facts) {
    return Options(facts.config).text(kRepositoryOption);
}

Result<std::optional<OwnRepository>> own_repository(const Facts& facts) {
    const std::string address = repository_secret(facts);
    if (address.empty()) return std::nullopt;
    const auto content = facts.contents.find(address);
    auto own = read_repository(content == facts.contents.end() ? Bag{} : content->second);
    if (!own) return std::unexpected(with_context(own.error(), kRepositoryOption));
    return std::move(*own);
}

}  // namespace pgherd::charm
