// /v1/checks: listing, starting, stopping, running one now.
#include <algorithm>

#include <fmt/format.h>

#include "supervisor/daemon/api.h"
#include "supervisor/daemon/checks.h"
#include "supervisor/daemon/envelope.h"
#include "supervisor/daemon/json_body.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

using namespace supervise;

namespace {

JsonObject describe(const std::string& name, const Checks::Entry& entry) {
    const CheckMachine& machine = entry.machine;
    const Check& check = machine.config();
    JsonObject object{{"name", name}};
    if (!check.level.empty()) object["level"] = check.level;
    object["startup"] = check.enabled() ? "enabled" : "disabled";
    const std::string_view status = to_string(machine.status());
    object["status"] = boost::json::string_view(status.data(), status.size());
    object["successes"] = machine.successes();
    if (machine.failures() > 0) object["failures"] = machine.failures();
    object["threshold"] = check.effective_threshold();
    if (entry.change) object["change-id"] = fmt::format("{}", *entry.change);
    if (entry.previous_change) object["prev-change-id"] = fmt::format("{}", *entry.previous_change);
    return object;
}

HttpResponse list_checks(Checks& checks, ApiRequest& request) {
    const std::string level = request.http.parameter("level").value_or("");
    if (!level.empty() && level != "alive" && level != "ready")
        return error_answer(400, "level must be \"alive\" or \"ready\"");
    const std::vector<std::string> names = list_parameter(request.http, "names");
    boost::json::array result;
    for (const auto& [name, entry] : checks.all()) {
        if (!level.empty() && entry.machine.config().level != level) continue;
        if (!names.empty() && !std::ranges::contains(names, name)) continue;
        result.push_back(describe(name, entry));
    }
    return sync_answer(result);
}

HttpResponse post_checks(Checks& checks, ApiRequest& request) {
    auto body = JsonBody::parse(request.body);
    if (!body) return bad_body(body.error(), true);
    const std::string action = body->text("action");
    const std::vector<std::string> names = body->texts("checks");
    if (const Status read = body->status(); !read) return bad_body(read.error(), true);
    if (action != "start" && action != "stop")
        return error_answer(400, fmt::format("invalid action {}", in_quotes(action)));
    if (names.empty()) return error_answer(400, fmt::format("must specify checks for {} action", action));
    const auto changed = action == "start" ? checks.start(names) : checks.stop(names);
    if (!changed)
        return error_answer(400, fmt::format("cannot {} checks: {}", action, changed.error().message));
    return sync_answer(JsonObject{{"changed", boost::json::array(changed->begin(), changed->end())}});
}

GiveUp refresh(Checks& checks, ApiRequest& request, Respond respond) {
    auto body = JsonBody::parse(request.body);
    if (!body) return respond(bad_body(body.error(), true)), GiveUp();
    const std::string name = body->text("name");
    if (const Status read = body->status(); !read) return respond(bad_body(read.error(), true)), GiveUp();
    if (name.empty()) return respond(error_answer(400, "must specify check name")), GiveUp();
    const auto answer = [&checks, name, respond](const std::optional<std::string>& error) {
        const auto entry = checks.all().find(name);
        JsonObject result;
        if (entry != checks.all().end()) result["info"] = describe(name, entry->second);
        if (error) result["error"] = *error;
        respond(sync_answer(result));
    };
    if (!checks.refresh(name, answer))
        respond(
            error_answer(404, fmt::format("cannot find check with name {}", in_quotes(name)), "not-found"));
    return {};
}

}  // namespace

std::vector<Route> check_routes(Checks& checks) {
    const auto on = std::ref(checks);
    return {{"GET", "/v1/checks", Need::user, std::bind_front(list_checks, on)},
            {"POST", "/v1/checks", Need::admin, std::bind_front(post_checks, on)},
            {"POST", "/v1/checks/refresh", Need::admin, std::bind_front(refresh, on)}};
}

}  // namespace pgherd::supervisor
