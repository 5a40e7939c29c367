// GET /v1/system-info and /v1/health. Probes ask for them every few seconds, so they do as little as
// possible.
#include "supervisor/daemon/api.h"
#include "supervisor/daemon/checks.h"
#include "supervisor/daemon/envelope.h"

namespace pgherd::supervisor {
namespace {

HttpResponse system_info(const SystemInfo& info, ApiRequest&) {
    JsonObject result{{"boot-id", info.boot_id}, {"version", info.version}};
    if (!info.http_address.empty()) result["http-address"] = info.http_address;
    return sync_answer(result);
}

constexpr std::string_view kHealthy =
    R"({"type":"sync","status-code":200,"status":"OK","result":{"healthy":true}})";
constexpr std::string_view kUnhealthy =
    R"({"type":"sync","status-code":502,"status":"Bad Gateway","result":{"healthy":false}})";

HttpResponse health(const Checks& checks, ApiRequest& request) {
    std::string_view level;
    std::vector<std::string> names;
    for (const auto& [key, value] : request.http.query)
        if (key == "level") level = value;
    if (!level.empty() && level != "alive" && level != "ready")
        return error_answer(400, "level must be \"alive\" or \"ready\"");
    if (!request.http.query.empty()) names = list_parameter(request.http, "names");
    const bool healthy = checks.healthy(level, names);
    HttpResponse response;
    response.status = healthy ? 200 : 502;
    response.body = healthy ? kHealthy : kUnhealthy;
    return response;
}

}  // namespace

std::vector<Route> system_routes(const SystemInfo& info, const Checks& checks) {
    // These are the first of all routes, as health is asked for most.
    return {{"GET", "/v1/health", Need::open, std::bind_front(health, std::cref(checks))},
            {"GET", "/v1/system-info", Need::open, std::bind_front(system_info, std::cref(info))}};
}

}  // namespace pgherd::supervisor
