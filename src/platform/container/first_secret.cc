#include "platform/container/first_secret.h"

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <utility>

#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include "cluster/kube_api/api.h"
#include "cluster/spec/care.h"
#include "lib/base/environment.h"
#include "lib/base/files.h"
#include "lib/base/random_password.h"
#include "lib/base/text.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"
#include "lib/eventloop/spawn.h"
#include "lib/json/fields.h"
#include "lib/x509/tending.h"

namespace pgherd::container {
namespace {

using namespace std::chrono_literals;

namespace fs = std::filesystem;

constexpr const char* kCertificate = "ca.crt";
constexpr const char* kKey = "ca.key";
constexpr Duration kPatience = 30s;  // the API server may only just be coming up

// An authority as its two files, in a directory that lasts as long as this.
class ScratchAuthority {
  public:
    ScratchAuthority() = default;
    ScratchAuthority(const ScratchAuthority&) = delete;
    ScratchAuthority& operator=(const ScratchAuthority&) = delete;
    ~ScratchAuthority() {
        std::error_code ignored;
        if (!directory_.empty()) fs::remove_all(directory_, ignored);
    }

    // Gives the authority as it should be, given how it is. Keys as in the Secret; empty = there is none.
    Result<JsonObject> tend(const std::string& name, const JsonObject& before) {
        std::string path = fs::temp_directory_path() / "pgherd-XXXXXX";
        if (!::mkdtemp(path.data()))
            return fail(fmt::format("cannot create {}: {}", path, std::strerror(errno)));
        directory_ = path;
        for (const auto& [key, text] : before)
            PGHERD_CHECK(write_file_atomically(directory_ / std::string(key), std::string(text.as_string())));
        AuthorityFiles files(directory_ / kKey);
        files.name = "pgherd " + name;
        const TlsWish usual;
        PGHERD_CHECK(tend_authority(files, {usual.lifetime, usual.ca_lifetime}, wall_now()));
        JsonObject after;
        for (const char* key : {kCertificate, kKey}) {
            PGHERD_TRY(std::string text, read_file(directory_ / key));
            after[key] = std::move(text);
        }
        return after;
    }

  private:
    fs::path directory_;
};

Result<JsonObject> first_secret(const std::string& name) {
    PGHERD_TRY(JsonObject values, ScratchAuthority().tend(name, {}));
    for (const char* key :
         {"superuser-password", "replication-password", "rewind-password", "restapi-password"}) {
        PGHERD_TRY(values[key], random_password());
    }
    return JsonObject{{"apiVersion", "v1"},
                      {"kind", "Secret"},
                      {"metadata", JsonObject{{"name", name}}},
                      {"type", "Opaque"},
                      {"stringData", std::move(values)}};
}

// What has to change in a Secret, as a merge patch; empty if nothing does. An authority whose key somebody
// else keeps is left alone.
Result<JsonObject> renewal(const std::string& name, const JsonObject& secret) {
    const JsonObject& data = object_or_empty(secret, "data");
    JsonObject before;
    for (const char* key : {kCertificate, kKey}) {
        PGHERD_TRY(before[key], base64_decode(text_in(data, key)));
    }
    if (before.at(kKey).as_string().empty() && !before.at(kCertificate).as_string().empty())
        return JsonObject();
    PGHERD_TRY(JsonObject after, ScratchAuthority().tend(name, before));
    if (after == before) return JsonObject();
    // Refused if somebody else has changed the Secret meanwhile.
    const std::string version = text_in(object_or_empty(secret, "metadata"), "resourceVersion");
    return JsonObject{{"metadata", JsonObject{{"resourceVersion", version}}},
                      {"stringData", std::move(after)}};
}

// The API client repeats a call whose outcome is unknown. The second attempt may find the Secret that the
// first one has made.
boost::asio::awaitable<Result<SecretOutcome>> settle(kube::Api& api, std::string name, Instant deadline) {
    const std::string secrets = fmt::format("/api/v1/namespaces/{}/secrets", api.name_space());
    PGHERD_CO_TRY(const JsonObject first, first_secret(name));
    const auto made = co_await api.call(
        {.method = "POST", .path = secrets, .body = boost::json::serialize(first)}, deadline);
    if (made) co_return SecretOutcome::made;
    if (made.error().code != ErrorCode::conflict) co_return std::unexpected(made.error());
    const std::string path = secrets + "/" + name;
    PGHERD_CO_TRY(const JsonObject there, co_await api.call({.method = "GET", .path = path}, deadline));
    PGHERD_CO_TRY(const JsonObject patch, renewal(name, there));
    if (patch.empty()) co_return SecretOutcome::kept;
    PGHERD_CO_CHECK(co_await api.call(
        {.method = "PATCH", .path = path, .body = boost::json::serialize(patch)}, deadline));
    co_return SecretOutcome::renewed;
}

boost::asio::awaitable<void> run(kube::Api& api, std::string name, Instant deadline,
                                 std::optional<Result<SecretOutcome>>& outcome) {
    outcome = co_await settle(api, std::move(name), deadline);
}

}  // namespace

Result<SecretOutcome> make_first_secret(const std::string& name, const KubernetesConfig& config) {
    EventLoop loop;
    PGHERD_TRY(kube::Access access, kube::find_access(config, current_environment()));
    kube::Api api(loop, std::move(access), config);
    std::optional<Result<SecretOutcome>> outcome;
    spawn(loop, run(api, name, loop.clock().now() + kPatience, outcome));
    loop.run_until([&] { return outcome.has_value(); }, kPatience + 1s);
    if (!outcome) outcome = fail(ErrorCode::timeout, "no answer");
    if (*outcome) return **outcome;
    return std::unexpected(with_context(outcome->error(), fmt::format("cannot make Secret \"{}\"", name)));
}

}  // namespace pgherd::container
