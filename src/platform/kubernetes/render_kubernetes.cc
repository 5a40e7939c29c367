#include "platform/kubernetes/render_kubernetes.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "cluster/spec/hashes_apart.h"
#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "platform/kubernetes/objects.h"
#include "platform/kubernetes/pod.h"
#include "platform/kubernetes/user_secret.h"

namespace pgherd {
namespace {

using kubernetes::Kind;
using kubernetes::Shape;

constexpr const char* kUsualScope = "pg";
constexpr std::string_view kHeading =
    R"(# PostgreSQL members that elect their primary by themselves: no operator, no CRD, no cluster-wide rights.
# Made by `pgherd render --for kubernetes`; apply it with `kubectl apply -f FILE`.
#
#   kubectl get pods -l cluster-name={0} --show-labels        # who is primary, who replica
#
# Applications use the Service `{0}-primary` (reads and writes), `{0}-replicas` (reads) or `{0}-pooler`. Each user of
# the cluster spec gets a Secret `{0}-USER`. The superuser's password and the CA are made on the first start, in the
# Secret `{0}-passwords`; one that you create before is taken as it is.
# What each part is for, and how to change it: docs/install/kubernetes.md.
)";

std::string scope_of(const ClusterDocument& document) {
    return document.name.empty() ? kUsualScope : document.name;
}

Status check_plain(std::string_view what, const std::string& text) {
    if (!text.empty() && !text.ends_with(':') && text.find_first_of(" \t\r\n\"'#,") == std::string::npos)
        return {};
    return invalid(fmt::format("\"{}\" is no {}", text, what));
}

// It makes the Secret once, and renews its CA when it runs again after years. So members never read or write
// Secrets through the API.
std::vector<JsonObject> passwords_job(const Shape& shape, const TlsWish& tls) {
    const std::string name = shape.name + "-passwords";
    std::vector<std::string> command{"pgherd", "container", "init-secret", name};
    const auto pass_on = [&](std::string_view option, Duration TlsWish::* lifetime) {
        if (tls.*lifetime != TlsWish{}.*lifetime)
            command.push_back(fmt::format("{}={}s", option,
                                          std::chrono::ceil<std::chrono::seconds>(tls.*lifetime).count()));
    };
    pass_on("--ca-lifetime", &TlsWish::ca_lifetime);
    pass_on("--lifetime", &TlsWish::lifetime);
    std::vector<JsonObject> objects = kubernetes::account(
        shape.name, name, {{"", "secrets", {"create"}}, {"", "secrets", {"get", "patch"}, {name}}});
    objects.push_back(kubernetes::cluster_object(Kind::job, shape.name, name));
    objects.back()["spec"] = JsonObject{{"ttlSecondsAfterFinished", 60},
                                        {"template", kubernetes::job_pod(shape, name, "passwords", command)}};
    return objects;
}

// It gives the users their Secrets, and brings a changed spec into the running cluster. It stays until that
// is done and then goes at once, so that the next `kubectl apply` starts another. A corrected spec gets a Job
// of another name, which need not wait for the back-off of a failing one.
std::vector<JsonObject> spec_job(const Shape& shape, const Care& care, const std::string& settings) {
    const std::string account = shape.name + "-spec";
    std::vector<std::string> written;
    for (const auto& [user, wish] : care.users)
        written.push_back(kubernetes::user_secret_name(shape.name, user));
    std::vector<kubernetes::Rule> rules{
        {"", "pods", {"list"}},
        {"", "configmaps", {"get"}, {shape.name + "-config"}},
        {"", "configmaps", {"get", "patch"}, {shape.name + "-settings"}},
        {"", "secrets", {"get"}, {shape.name + "-passwords", shape.name + "-hashes", shape.name + "-tls"}}};
    if (!written.empty()) {
        rules.push_back({"", "secrets", {"create"}});
        rules.push_back({"", "secrets", {"get", "patch", "delete"}, written});
    }
    std::vector<JsonObject> objects = kubernetes::account(shape.name, account, rules);
    const JsonObject labels{{kubernetes::kClusterLabel, shape.name}, {"pgherd.dev/job", "spec"}};
    JsonObject pod = kubernetes::job_pod(shape, account, "spec", {"pgherd", "apply-rendered", shape.name});
    kubernetes::make_section(pod, {"metadata", "labels"}) = labels;
    const std::string name = fmt::format("{}-{:08x}", account, hash_of(settings + to_text(pod)) >> 32U);
    objects.push_back(kubernetes::cluster_object(Kind::job, shape.name, name));
    kubernetes::make_section(objects.back(), {"metadata", "labels"}) = labels;
    objects.back()["spec"] = JsonObject{
        {"ttlSecondsAfterFinished", 0}, {"backoffLimit", std::numeric_limits<int>::max()}, {"template", pod}};
    return objects;
}

// Files stand as blocks, which people can read and edit.
std::string manifest(JsonObject object) {
    const char* key = object.contains("stringData") ? "stringData" : "data";
    const JsonObject files = object_or_empty(object, key);
    object.erase(key);
    std::string text = to_yaml(object);
    if (!files.empty()) text += fmt::format("{}:\n", key);
    for (const auto& [name, content] : files) {
        text += fmt::format("  {}: |\n", std::string_view(name));
        for (const std::string& line : split(trim(content.get_string()), '\n')) text += "    " + line + "\n";
    }
    return text;
}

}  // namespace

Result<std::string> render_kubernetes(const ClusterDocument& document, const KubernetesChoices& choices) {
    const Shape shape{.name = scope_of(document),
                      .members = document.members,
                      .image = choices.image.empty()
                                   ? kubernetes::image_for(kubernetes::kUsualImage, document.postgres)
                                   : choices.image,
                      .data = {.size = choices.storage},
                      .assigned_user_ids = choices.assigned_user_ids};
    PGHERD_CHECK(kubernetes::check_cluster_name(shape.name));
    PGHERD_CHECK(kubernetes::check_user_secret_names(shape.name, document.care));
    PGHERD_CHECK(check_plain("name of an image", shape.image));
    PGHERD_CHECK(check_plain("size of a volume, such as 50Gi", choices.storage));
    JsonObject dynamic = apply_document(document, {});
    JsonObject hashes = kubernetes::cluster_object(Kind::secret, shape.name, shape.name + "-hashes");
    hashes["stringData"] =
        JsonObject{{kubernetes::kHashesFile, kubernetes::settings_file(take_hashes(dynamic), 0)}};
    const std::string settings = kubernetes::settings_file(dynamic, document.postgres);
    std::vector<JsonObject> objects = passwords_job(shape, document.care.tls);
    objects.push_back(std::move(hashes));
    std::ranges::move(kubernetes::cluster_objects(shape, settings), std::back_inserter(objects));
    std::ranges::move(spec_job(shape, document.care, settings), std::back_inserter(objects));
    std::vector<std::string> manifests;
    std::ranges::transform(objects, std::back_inserter(manifests), manifest);
    return fmt::format(kHeading, shape.name) + join(manifests, "---\n");
}

std::vector<FileOutsideOfPods> files_outside_of_pods(const ClusterDocument& document) {
    std::vector<FileOutsideOfPods> found;
    const auto look = [&](const RepositoryWish& repository) {
        for (const std::string* file : {&repository.ca_file, &repository.key_file, &repository.secret_file,
                                        &repository.passphrase_file})
            if (!file->empty() && !file->starts_with(fmt::format("{}/", kubernetes::kBackupFiles)))
                found.push_back(
                    {*file, scope_of(document) + "-backup",
                     fmt::format("{}/{}", kubernetes::kBackupFiles, file->substr(file->rfind('/') + 1))});
    };
    for (const auto& [name, repository] : document.care.backup.repositories) look(repository);
    look(document.care.backup.origin.repository);
    return found;
}

}  // namespace pgherd
