#include "steward/core/services.h"

#include <boost/json/array.hpp>
#include <fmt/format.h>

#include "lib/http/ask.h"
#include "lib/json/fields.h"
#include "lib/json/yaml.h"
#include "supervisor/plan/command.h"
#include "supervisor/plan/layer_yaml.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kPatience = 30s;  // for a service to start or stop

}  // namespace

Async<bool> Services::run(const std::string& name, const supervise::Service& service) {
    supervise::Layer layer;
    layer.sections.services.emplace(name, service);
    PGHERD_CO_TRY(const Json before, co_await planned(name));
    const JsonObject body{{"action", "add"},
                          {"combine", true},
                          {"label", "steward-" + name},
                          {"format", "yaml"},
                          {"layer", supervise::layer_yaml(layer)}};
    PGHERD_CO_CHECK(co_await call("POST", "/v1/layers", to_text(body)));
    PGHERD_CO_TRY(const Json now, co_await planned(name));
    PGHERD_CO_TRY(const bool active, co_await is_active(name));
    if (active && before == now) co_return false;
    PGHERD_CO_CHECK(co_await change(active ? "restart" : "start", name));
    co_return true;
}

Async<void> Services::stop(const std::string& name) {
    PGHERD_CO_TRY(const bool active, co_await is_active(name));
    if (!active) co_return Result<void>();
    co_return co_await change("stop", name);
}

Async<std::map<std::string, std::vector<std::string>>> Services::commands() {
    PGHERD_CO_TRY(const JsonObject services, co_await all_planned());
    std::map<std::string, std::vector<std::string>> commands;
    for (const auto& service : services) {
        const std::string name(service.key());
        if (const auto command =
                supervise::parse_service_command(name, text_in(object_or_empty(services, name), "command")))
            commands[name] = command->words();
    }
    co_return commands;
}

Async<std::string> Services::variable(std::string name, std::string variable) {
    PGHERD_CO_TRY(const JsonObject services, co_await all_planned());
    co_return text_in(object_or_empty(object_or_empty(services, name), "environment"), variable);
}

Async<JsonObject> Services::all_planned() {
    PGHERD_CO_TRY(const Json answer, co_await call("GET", "/v1/plan?format=yaml", ""));
    if (!answer.is_string()) co_return fail("the supervisor's plan is not a string");
    PGHERD_CO_TRY(const Json plan, parse_yaml(answer.get_string(), "the supervisor's plan"));
    static const JsonObject empty;
    co_return object_or_empty(plan.is_object() ? plan.get_object() : empty, "services");
}

Async<Json> Services::planned(const std::string& name) {
    PGHERD_CO_TRY(const JsonObject services, co_await all_planned());
    co_return Json(object_or_empty(services, name));
}

Async<bool> Services::is_active(const std::string& name) {
    PGHERD_CO_TRY(const std::string current, co_await state(name));
    co_return current != "inactive";
}

Async<std::string> Services::state(const std::string& name) {
    PGHERD_CO_TRY(const Json answer, co_await call("GET", "/v1/services", ""));
    if (answer.is_array())
        for (const Json& entry : answer.get_array())
            if (entry.is_object() && text_in(entry.get_object(), "name") == name)
                co_return text_in(entry.get_object(), "current");
    co_return "inactive";
}

Async<void> Services::change(std::string_view action, const std::string& name) {
    const JsonObject body{{"action", Json(action)}, {"services", {name}}};
    PGHERD_CO_TRY(const Json id, co_await call("POST", "/v1/services", to_text(body)));
    const std::string path = fmt::format("/v1/changes/{}/wait?timeout={}s",
                                         id.is_string() ? std::string(id.get_string()) : "", kPatience / 1s);
    PGHERD_CO_TRY(const Json done, co_await call("GET", path, ""));
    const std::string error = done.is_object() ? text_in(done.get_object(), "err") : "";
    if (!error.empty()) co_return fail(fmt::format("cannot {} service {}: {}", action, name, error));
    co_return Result<void>();
}

// Gives the answer's result, or the number of the change that the call has begun.
Async<Json> Services::call(std::string method, std::string path, std::string body) {
    HttpHeaders headers;
    if (!body.empty()) headers.emplace_back("Content-Type", "application/json");
    auto answer = co_await ask(client_, std::move(method), "http://localhost" + path, std::move(headers),
                               std::move(body), after(kPatience + 5s));
    if (!answer)
        co_return std::unexpected(with_context(std::move(answer).error(), "cannot reach the supervisor"));
    PGHERD_CO_TRY(const JsonObject object, parse_json_object(answer->body));
    const Json* result = object.if_contains("result");
    if (answer->status / 100 != 2)
        co_return fail(fmt::format(
            "the supervisor rejected {}: {}", path,
            result && result->is_object() ? text_in(result->get_object(), "message") : answer->body));
    if (text_in(object, "type") == "async") co_return Json(text_in(object, "change"));
    co_return result ? *result : Json(nullptr);
}

}  // namespace pgherd::steward
