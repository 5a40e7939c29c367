// /v1/services and /v1/signals.
#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/process/signal_names.h"
#include "supervisor/daemon/api.h"
#include "supervisor/daemon/envelope.h"
#include "supervisor/daemon/json_body.h"
#include "supervisor/daemon/service_requests.h"
#include "supervisor/daemon/services.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

using namespace supervise;

namespace {

void append_service(std::string& text, const Services& services, const std::string& name,
                    const Service& service) {
    text += text.size() > 1 ? ",{\"name\":" : "{\"name\":";
    append_escaped(text, name);
    text +=
        service.enabled() ? R"(,"startup":"enabled","current":")" : R"(,"startup":"disabled","current":")";
    const Services::Entry* entry = services.find(name);
    text += entry ? entry->current : "inactive";
    text += '"';
    if (entry && entry->since) {
        text += ",\"current-since\":\"";
        text += rfc3339(*entry->since);
        text += '"';
    }
    text += '}';
}

std::string listed(const Plan& plan, const Services& services, const std::vector<std::string>& names) {
    std::string text = "[";
    for (const auto& [name, service] : plan.services)
        if (names.empty() || std::ranges::contains(names, name))
            append_service(text, services, name, service);
    return text += ']';
}

HttpResponse list_services(const Plan& plan, Services& services, ApiRequest& request) {
    if (!request.http.query.empty())
        return sync_answer_text(listed(plan, services, list_parameter(request.http, "names")));
    // Clients that watch ask every few seconds, and the answer seldom changes.
    if (services.listing.empty()) services.listing = sync_answer_text(listed(plan, services, {})).body;
    HttpResponse response;
    response.body = services.listing;
    return response;
}

Result<ChangeId> act(ServiceRequests& requests, const std::string& action,
                     const std::vector<std::string>& names) {
    if (action == "autostart" || action == "replan") {
        if (!names.empty()) return invalid(action + " accepts no service names");
        return action == "replan" ? requests.replan() : requests.autostart();
    }
    if (action != "start" && action != "stop" && action != "restart")
        return invalid(fmt::format("invalid action {}", in_quotes(action)));
    if (names.empty()) return invalid(fmt::format("must specify services for {} action", action));
    if (action == "start") return requests.start(names);
    return action == "stop" ? requests.stop(names) : requests.restart(names);
}

HttpResponse post_services(ServiceRequests& requests, ApiRequest& request) {
    auto body = JsonBody::parse(request.body);
    if (!body) return bad_body(body.error(), true);
    const std::string action = body->text("action");
    const std::vector<std::string> names = body->texts("services");
    if (const Status read = body->status(); !read) return bad_body(read.error(), true);
    const auto change = act(requests, action, names);
    if (change) return async_answer(*change);
    if (change.error().code == ErrorCode::unavailable)
        return error_answer(503, change.error().message, "daemon-restart");
    return error_answer(400, change.error().message,
                        change.error().code == ErrorCode::not_found ? "no-default-services" : "");
}

HttpResponse one_service(ApiRequest&) {
    return error_answer(400, "not implemented");
}

Status send_signal(const Services& services, const std::string& service, const std::string& signal) {
    if (!services.running(service)) return fail(ErrorCode::not_found, "service is not running");
    const auto number = signal_number(signal);
    if (!number) return invalid(fmt::format("invalid signal name {}", in_quotes(signal)));
    return services.signal(service, *number);
}

HttpResponse post_signals(const Services& services, ApiRequest& request) {
    auto body = JsonBody::parse(request.body);
    if (!body) return bad_body(body.error());
    const std::string signal = body->text("signal");
    const std::vector<std::string> names = body->texts("services");
    if (const Status read = body->status(); !read) return bad_body(read.error());
    if (names.empty()) return error_answer(400, "must specify one or more services");
    std::vector<std::string> failures;
    for (const std::string& name : names)
        if (const Status sent = send_signal(services, name, signal); !sent)
            failures.push_back(
                fmt::format("cannot send signal to {}: {}", in_quotes(name), sent.error().message));
    return failures.empty() ? sync_answer(true) : error_answer(500, join(failures, "; "));
}

}  // namespace

std::vector<Route> service_routes(const Plan& plan, Services& services, ServiceRequests& requests) {
    return {{"GET", "/v1/services", Need::user,
             std::bind_front(list_services, std::cref(plan), std::ref(services))},
            {"POST", "/v1/services", Need::admin, std::bind_front(post_services, std::ref(requests))},
            {"GET", "/v1/services/{name}", Need::user, one_service},
            {"POST", "/v1/services/{name}", Need::admin, one_service},
            {"POST", "/v1/signals", Need::admin, std::bind_front(post_signals, std::cref(services))}};
}

}  // namespace pgherd::supervisor
