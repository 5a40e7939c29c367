#include "platform/container/kept_services.h"

#include <utility>

#include <fmt/format.h>

#include "lib/json/fields.h"

namespace pgherd::container {
namespace {

constexpr Duration kApiLimit = std::chrono::seconds(10);
// The API frees an address only a moment after its Service is gone.
constexpr Duration kPatienceForAddress = std::chrono::seconds(1);
constexpr Duration kNextAttempt = std::chrono::milliseconds(50);

// What the API adds to an object's metadata is not for its successor.
JsonObject successor(const JsonObject& service, bool same_address) {
    const JsonObject& before = object_or_empty(service, "metadata");
    JsonObject metadata;
    for (const char* key : {"name", "labels", "annotations", "ownerReferences"})
        if (const Json* value = before.if_contains(key)) metadata[key] = *value;
    JsonObject spec = object_or_empty(service, "spec");
    if (!same_address)
        for (const char* key : {"clusterIP", "clusterIPs"}) spec.erase(key);
    return {{"apiVersion", "v1"},
            {"kind", "Service"},
            {"metadata", std::move(metadata)},
            {"spec", std::move(spec)}};
}

}  // namespace

KeptServices::KeptServices(EventLoop& loop, kube::Api& api, std::string owner, std::function<void()> changed)
    : loop_(loop),
      api_(api),
      owner_(std::move(owner)),
      path_(fmt::format("/api/v1/namespaces/{}/services", api.name_space())),
      changed_(std::move(changed)) {}

void KeptServices::rest() {
    if (changes_) changes_->end();
    changes_.reset();
    known_.clear();
}

Async<void> KeptServices::look() {
    if (!allowed_) co_return Status{};
    const std::string kept = fmt::format("{}?labelSelector=pgherd.dev%2Fkept%3D{}", path_, owner_);
    const auto list = co_await call("GET", kept);
    if (!list && list.error().code == ErrorCode::denied) {
        allowed_ = false;
        co_return Status{};
    }
    if (!list) co_return std::unexpected(list.error());
    if (!changes_) {
        const auto wake = [this](const auto&) { changed_(); };
        changes_ = std::make_shared<kube::Stream>(
            loop_, api_, kept,
            kube::Stream::Handlers{.on_list = wake, .on_event = wake, .on_trouble = [](const Error&) {}});
        changes_->begin();
    }
    std::map<std::string, JsonObject> missing = std::exchange(known_, {});
    for (const Json& item : list_in(*list, "items")) {
        if (!item.is_object()) continue;
        const std::string name = text_in(object_or_empty(item.get_object(), "metadata"), "name");
        missing.erase(name);
        known_[name] = item.get_object();
    }
    if (missing.empty()) co_return Status{};
    known_.insert(missing.begin(), missing.end());
    PGHERD_CO_TRY(const bool stays, co_await owner_stays());
    if (stays)
        for (const auto& [name, service] : missing) PGHERD_CO_CHECK(co_await put_back(service));
    co_return Status{};
}

// With their StatefulSet, the Services go for good.
Async<bool> KeptServices::owner_stays() {
    const auto set = co_await call(
        "GET", fmt::format("/apis/apps/v1/namespaces/{}/statefulsets/{}", api_.name_space(), owner_));
    if (!set && set.error().code == ErrorCode::not_found) co_return false;
    if (!set) co_return std::unexpected(set.error());
    co_return !object_or_empty(*set, "metadata").contains("deletionTimestamp");
}

Async<void> KeptServices::put_back(const JsonObject& service) {
    const auto is_taken = [](const auto& answer) {
        return !answer && answer.error().code == ErrorCode::invalid;
    };
    const std::string same = to_text(successor(service, true));
    const Instant patience = after(kPatienceForAddress);
    auto made = co_await call("POST", path_, same);
    while (is_taken(made) && boottime_now() < patience) {
        co_await pause_for(kNextAttempt);
        made = co_await call("POST", path_, same);
    }
    // Another Service has got it meanwhile.
    if (is_taken(made)) made = co_await call("POST", path_, to_text(successor(service, false)));
    if (made || made.error().code == ErrorCode::conflict) co_return Status{};
    const std::string name = text_in(object_or_empty(service, "metadata"), "name");
    co_return std::unexpected(
        with_context(std::move(made).error(), fmt::format("cannot restore the Service {}", name)));
}

Async<JsonObject> KeptServices::call(std::string method, std::string path, std::string body) {
    co_return co_await api_.call(
        {.method = std::move(method), .path = std::move(path), .body = std::move(body)},
        loop_.clock().now() + kApiLimit);
}

}  // namespace pgherd::container
