#include "cli/kubectl/proxy.h"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>

#include "cluster/kube_api/objects.h"
#include "lib/base/memory_file.h"
#include "lib/base/text.h"
#include "lib/eventloop/complete.h"
#include "lib/http/ask.h"
#include "lib/http/held_socket.h"
#include "lib/http/url.h"

namespace pgherd::kubectl {
namespace {

constexpr Duration kApiPatience = std::chrono::seconds(10);
constexpr std::size_t kLongestTemporary = 64;  // the path of a socket has about 100 bytes

Result<std::string> namespace_of_context(const KubectlOptions& options) {
    PGHERD_TRY(const auto child,
               Child::start(options, {"config", "view", "--minify",
                                      R"(--output=jsonpath={.contexts[0].context.namespace}{"\n"})"}));
    auto line = child->first_line();
    if (!line) return std::unexpected(with_context(line.error(), "cannot read the kubeconfig"));
    return line->empty() ? "default" : *line;
}

Result<std::string> private_directory() {
    const std::string temporary = current_environment()["TMPDIR"];
    const bool usable = !temporary.empty() && temporary.size() <= kLongestTemporary;
    std::string path = (usable ? temporary : "/tmp") + "/kubectl-pgherd-XXXXXX";
    if (::mkdtemp(path.data())) return path;
    return fail(fmt::format("cannot create {}: {}", path, std::strerror(errno)));
}

Result<std::unique_ptr<Proxy>> start_proxy(KubectlOptions options, const std::string& path) {
    // Some servers have a path in their URL, such as Rancher's.
    PGHERD_TRY(auto child, Child::start(options, {"proxy", "--unix-socket=" + path, "--accept-hosts=.*",
                                                  "--append-server-path"}));
    if (const auto serves = child->first_line(); !serves)
        return std::unexpected(with_context(serves.error(), "cannot reach Kubernetes"));
    Descriptor socket(::open(path.c_str(), O_PATH | O_CLOEXEC));
    if (!socket) return fail(fmt::format("cannot open {}: {}", path, std::strerror(errno)));
    PGHERD_TRY(
        Descriptor kubeconfig,
        memory_file(fmt::format("current-context: proxy\n"
                                "contexts: [{{name: proxy, context: {{cluster: proxy, user: proxy}}}}]\n"
                                "clusters: [{{name: proxy, cluster: {{server: '{}'}}}}]\n"
                                "users: [{{name: proxy, user: {{}}}}]\n",
                                url_of_held_socket(socket.get()))));
    return std::make_unique<Proxy>(std::move(options), std::move(child), std::move(socket),
                                   std::move(kubeconfig));
}

ErrorCode code_of_status(int status) {
    if (status == 401 || status == 403) return ErrorCode::denied;
    return status == 404 ? ErrorCode::not_found : ErrorCode::unavailable;
}

}  // namespace

Result<std::unique_ptr<Proxy>> Proxy::open(KubectlOptions options) {
    if (options.name_space.empty()) {
        PGHERD_TRY(options.name_space, namespace_of_context(options));
    }
    PGHERD_TRY(const std::string directory, private_directory());
    auto proxy = start_proxy(std::move(options), directory + "/api");
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
    return proxy;
}

Proxy::Proxy(KubectlOptions options, std::unique_ptr<Child> child, Descriptor socket, Descriptor kubeconfig)
    : options_(std::move(options)),
      child_(std::move(child)),
      socket_(std::move(socket)),
      kubeconfig_(std::move(kubeconfig)) {}

StoreConfig Proxy::store() const {
    StoreConfig store{.kind = StoreKind::kubernetes};
    store.kubernetes.namespace_ = options_.name_space;
    store.kubernetes.kubeconfig = path_of(kubeconfig_);
    return store;
}

Result<std::string> Proxy::text(const std::string& resource, std::string_view group) {
    const std::string url = fmt::format("{}/{}/namespaces/{}/{}", url_of_held_socket(socket_.get()), group,
                                        percent_encode(options_.name_space), resource);
    auto answer = complete(loop_, ask(client_, "GET", url, {}, "", after(kApiPatience)));
    if (!answer) {
        // A program that fetches credentials may be asking for a login.
        const std::string said = child_->complaint();
        return fail(answer.error().code,
                    fmt::format("no response from Kubernetes: {}{}", answer.error().message,
                                said.empty() ? "" : "; kubectl: " + said));
    }
    if (answer->status == 200) return std::move(answer->body);
    // The proxy's own errors are plain text.
    std::string why = kube::failure_message(answer->body);
    if (why.empty()) why = trim(answer->body);
    return fail(code_of_status(answer->status), why.empty() ? "kubectl: " + child_->complaint() : why);
}

Result<JsonObject> Proxy::object(const std::string& resource, std::string_view group) {
    PGHERD_TRY(const std::string body, text(resource, group));
    return parse_json_object(body);
}

}  // namespace pgherd::kubectl
