#include "platform/kubernetes/render_kubernetes.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "platform/kubernetes/kubernetes_manifests.h"

namespace pgherd {
namespace {

constexpr const char* kUsualScope = "pg";
constexpr std::string_view kBackupFiles = "/etc/pgherd/backup";  // the Secret NAME-backup
constexpr std::size_t kLongestScope = 40;  // Kubernetes allows 63, and "-pooler-7d4b9c…" comes behind it

std::string scope_of(const ClusterDocument& document) {
    return document.name.empty() ? kUsualScope : document.name;
}

// What may be the name of a Service.
bool is_object_name(std::string_view name) {
    const auto allowed = [](char c) { return (c >= 'a' && c <= 'z') || is_digit(c) || c == '-'; };
    return !name.empty() && name.size() <= kLongestScope && std::ranges::all_of(name, allowed) &&
           name.front() >= 'a' && name.back() != '-';
}

std::string indented(const std::string& text, std::size_t by) {
    std::string out;
    for (const std::string& line : split(trim(text), '\n')) out += std::string(by, ' ') + line + "\n";
    return out;
}

// What every agent reads after its own settings.
std::string settings(const ClusterDocument& document) {
    const JsonObject config{{"bootstrap", JsonObject{{"dcs", apply_document(document, {})}}}};
    return indented(to_yaml(config), 4);
}

}  // namespace

Result<std::string> render_kubernetes(const ClusterDocument& document, const KubernetesChoices& choices) {
    const std::string name = scope_of(document);
    if (!is_object_name(name))
        return invalid(
            fmt::format("\"{}\" cannot be the name of a cluster on Kubernetes: expected at most {} small "
                        "letters, digits and \"-\", a letter first",
                        name, kLongestScope));
    const std::array<std::pair<std::string_view, std::string>, 6> gaps{
        {{"$name", name},
         {"$backup_files", std::string(kBackupFiles)},
         {"$members", std::to_string(document.members)},
         {"$image", choices.image},
         {"$storage", choices.storage},
         {"$settings", settings(document)}}};
    std::string out;
    for (std::string_view rest = kKubernetesManifests; !rest.empty();) {
        const auto gap =
            std::ranges::find_if(gaps, [&](const auto& one) { return rest.starts_with(one.first); });
        if (gap != gaps.end()) out += gap->second;
        // Kubernetes has "$" of its own: $(PATRONI_NAME).
        const std::size_t known = gap != gaps.end() ? gap->first.size() : 0;
        const std::size_t next = std::min(rest.find('$', known ? known : 1), rest.size());
        out += rest.substr(known, next - known);
        rest.remove_prefix(next);
    }
    return out;
}

std::vector<FileOutsideOfPods> files_outside_of_pods(const ClusterDocument& document) {
    std::vector<FileOutsideOfPods> found;
    const auto look = [&](const RepositoryWish& repository) {
        for (const std::string* file : {&repository.ca_file, &repository.key_file, &repository.secret_file,
                                        &repository.passphrase_file})
            if (!file->empty() && !file->starts_with(fmt::format("{}/", kBackupFiles)))
                found.push_back({*file, scope_of(document) + "-backup",
                                 fmt::format("{}/{}", kBackupFiles, file->substr(file->rfind('/') + 1))});
    };
    for (const auto& [name, repository] : document.care.backup.repositories) look(repository);
    look(document.care.backup.origin.repository);
    return found;
}

}  // namespace pgherd
