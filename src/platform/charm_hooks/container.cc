#include "platform/charm_hooks/container.h"

#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "supervisor/client/files.h"

namespace pgherd::juju {
namespace {

using namespace std::chrono_literals;

// It goes with the container, as the layer does.
constexpr const char* kMark = "/run/pgherd/charm/mark";
constexpr const char* kWatched = "/run/pgherd/charm/watched";
constexpr const char* kLabel = "pgherd";
constexpr const char* kCheck = "part-in-the-cluster";

}  // namespace

Container::Container(EventLoop& loop, const std::string& socket)
    : client_(loop, {.socket = socket, .patience = 0s, .deadline = 5s}) {}

std::optional<std::string> Container::mark() {
    auto text = read(kMark);
    if (text) return *text;
    if (text.error().code == ErrorCode::not_found) return "";
    return std::nullopt;
}

std::optional<std::int64_t> Container::memory_limit() {
    // The first path is that of cgroup v2, the second that of cgroup v1.
    for (const char* path : {"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"}) {
        const auto text = read(path);
        if (text) return parse_int(trim(*text)).value_or(0);
        if (text.error().code != ErrorCode::not_found && text.error().code != ErrorCode::denied)
            return std::nullopt;
    }
    return 0;
}

bool Container::lacks_postgres(int major) {
    const auto program = read(fmt::format("/usr/lib/postgresql/{}/bin/pg_controldata", major));
    return !program && program.error().code == ErrorCode::not_found;
}

Result<std::string> Container::read(const std::string& path) {
    std::string text;
    PGHERD_CHECK(pebble::pull_file(
        client_, path, [] { return Status{}; },
        [&](std::string_view piece) {
            text += piece;
            return Status{};
        }));
    return text;
}

Status Container::write(const std::string& path, const std::string& text) {
    return pebble::push_file(
        client_, {{"path", path}, {"make-dirs", true}, {"permissions", "600"}},
        [left = text]() mutable -> Result<std::string> { return std::exchange(left, {}); });
}

Status Container::add_layer(const char* label, const JsonObject& layer) {
    PGHERD_CHECK(client_.post("/v1/layers", JsonObject{{"action", "add"},
                                                       {"combine", true},
                                                       {"label", label},
                                                       {"format", "yaml"},
                                                       {"layer", to_text(layer)}}));
    return {};
}

Status Container::watch(const std::string& question) {
    // On a busy machine single answers come late. If each of them made a hook, hooks would make it busier
    // still.
    const JsonObject check{{"override", "replace"},
                           {"period", "1s"},
                           {"timeout", "1s"},
                           {"threshold", 3},
                           {"http", JsonObject{{"url", "http://127.0.0.1:8008" + question}}}};
    PGHERD_CHECK(add_layer("pgherd-watch", JsonObject{{"checks", JsonObject{{kCheck, check}}}}));
    return write(kWatched, question);
}

std::pair<std::string, bool> Container::watched() {
    const auto checks = client_.get("/v1/checks", {{"names", kCheck}});
    bool fails = false;
    if (checks && checks->result.is_array())
        for (const Json& check : checks->result.get_array())
            fails = fails || (check.is_object() && text_in(check.get_object(), "status") == "down");
    return {read(kWatched).value_or(""), fails};
}

// A layer that replaces another one does not take its log targets away: Pebble keeps those that the new layer
// does not name. So the new layer names each former target, and says that it gets the logs of no service.
Status Container::dismiss_former_targets(JsonObject& layer) {
    PGHERD_TRY(const auto plan, client_.get("/v1/plan", {{"format", "yaml"}}));
    PGHERD_TRY(const Json known,
               parse_yaml(plan.result.is_string() ? plan.result.get_string() : "", "Pebble's plan"));
    if (!known.is_object()) return {};
    JsonObject targets = object_or_empty(layer, "log-targets");
    for (const auto& [name, target] : object_or_empty(known.get_object(), "log-targets")) {
        if (targets.contains(name) || !target.is_object()) continue;
        JsonObject dismissed = target.get_object();
        dismissed["override"] = "replace";
        dismissed["services"] = boost::json::array{"-all"};
        targets[name] = std::move(dismissed);
    }
    if (!targets.empty()) layer["log-targets"] = std::move(targets);
    return {};
}

// The mark comes last: whoever is interrupted before it does all of this again.
Status Container::deliver(const charm::Delivery& delivery) {
    for (const charm::File& file : delivery.files) PGHERD_CHECK(write(file.path, file.text));
    JsonObject layer = delivery.layer;
    PGHERD_CHECK(dismiss_former_targets(layer));
    PGHERD_CHECK(add_layer(kLabel, layer));
    PGHERD_CHECK(client_.post("/v1/services", JsonObject{{"action", "replan"}}));
    return write(kMark, delivery.mark);
}

Status Container::notify() {
    PGHERD_CHECK(client_.post(
        "/v1/notices", JsonObject{{"action", "add"}, {"type", "custom"}, {"key", "pgherd.dev/again"}}));
    return {};
}

}  // namespace pgherd::juju
