#include "platform/kubernetes/render_kubernetes.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "cluster/spec/hashes_apart.h"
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
std::string settings(const JsonObject& dynamic, int postgres = 0) {
    JsonObject file{{"bootstrap", JsonObject{{"dcs", dynamic}}}};
    if (postgres) file["steward"] = JsonObject{{"postgres", postgres}};
    return indented(to_yaml(file), 4);
}

// These stand in the manifests without quotes.
Status check_plain(std::string_view what, const std::string& text) {
    if (!text.empty() && !text.ends_with(':') && text.find_first_of(" \t\r\n\"'#,") == std::string::npos)
        return {};
    return invalid(fmt::format("\"{}\" is no {}", text, what));
}

// As `./dev image --postgres MAJOR` names it. It has the older versions too, so a cluster whose spec asks for
// a newer one goes on running until somebody upgrades it.
std::string usual_image(int postgres) {
    if (postgres == 0 || postgres == kPostgresOfUsualImage) return kUsualImage;
    return fmt::format("{}-{}", kUsualImage, postgres);
}

}  // namespace

Result<std::string> render_kubernetes(const ClusterDocument& document, const KubernetesChoices& choices) {
    const std::string name = scope_of(document);
    if (!is_object_name(name))
        return invalid(
            fmt::format("\"{}\" cannot be the name of a cluster on Kubernetes: expected at most {} small "
                        "letters, digits and \"-\", a letter first",
                        name, kLongestScope));
    const std::string image = choices.image.empty() ? usual_image(document.postgres) : choices.image;
    PGHERD_CHECK(check_plain("name of an image", image));
    PGHERD_CHECK(check_plain("size of a volume, such as 50Gi", choices.storage));
    JsonObject dynamic = apply_document(document, {});
    const JsonObject hashes = take_hashes(dynamic);
    const std::array<std::pair<std::string_view, std::string>, 7> gaps{
        {{"$name", name},
         {"$backup_files", std::string(kBackupFiles)},
         {"$members", std::to_string(document.members)},
         {"$image", image},
         {"$storage", choices.storage},
         {"$hashes", settings(hashes)},
         {"$settings", settings(dynamic, document.postgres)}}};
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
