// /v1/changes: listing, aborting, waiting.
#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "supervisor/daemon/api.h"
#include "supervisor/daemon/envelope.h"
#include "supervisor/daemon/json_body.h"
#include "supervisor/daemon/task_runner.h"
#include "supervisor/plan/texts.h"
#include "supervisor/plan/wire.h"

namespace pgherd::supervisor {

using namespace supervise;

namespace {

HttpResponse list_changes(TaskRunner& tasks, ApiRequest& request) {
    const std::string select = request.http.parameter("select").value_or("");
    const std::string service = request.http.parameter("for").value_or("");
    if (!select.empty() && select != "all" && select != "ready" && select != "in-progress")
        return error_answer(400, "select should be one of: all,in-progress,ready");
    boost::json::array result;
    for (const auto& [id, change] : tasks.changes().changes()) {
        if (select == "ready" ? !change.ready : (select != "all" && change.ready)) continue;
        if (!service.empty() && !std::ranges::contains(change.subjects, service)) continue;
        result.push_back(change_json(tasks.changes(), change));
    }
    return sync_answer(result);
}

const Change* find(TaskRunner& tasks, const std::string& text) {
    const auto id = parse_uint(text);
    return id ? tasks.changes().find(*id) : nullptr;
}

HttpResponse unknown(const std::string& id) {
    return error_answer(404, fmt::format("cannot find change with id {}", in_quotes(id)), "not-found");
}

HttpResponse show_change(TaskRunner& tasks, ApiRequest& request) {
    const Change* change = find(tasks, request.path[0]);
    return change ? sync_answer(change_json(tasks.changes(), *change)) : unknown(request.path[0]);
}

HttpResponse abort(TaskRunner& tasks, ApiRequest& request) {
    const Change* change = find(tasks, request.path[0]);
    if (!change) return unknown(request.path[0]);
    auto body = JsonBody::parse(request.body);
    if (!body) return bad_body(body.error(), true);
    const std::string action = body->text("action");
    if (const Status read = body->status(); !read) return bad_body(read.error(), true);
    if (action != "abort")
        return error_answer(400, fmt::format("change action {} is unsupported", in_quotes(action)));
    const Status aborted = tasks.abort(change->id);
    if (!aborted) return error_answer(400, aborted.error().message);
    tasks.settle();
    return sync_answer(change_json(tasks.changes(), *change));
}

GiveUp wait(TaskRunner& tasks, ApiRequest& request, Respond respond) {
    const Change* change = find(tasks, request.path[0]);
    if (!change) return respond(unknown(request.path[0])), GiveUp();
    std::optional<Duration> limit;
    if (const auto text = request.http.parameter("timeout"); text && !text->empty()) {
        const auto parsed = parse_duration_text(*text);
        if (!parsed || *parsed < Duration{})
            return respond(error_answer(400, fmt::format("invalid timeout: {}", in_quotes(*text)))), GiveUp();
        limit = *parsed;
    }
    const ChangeId id = change->id;
    const auto answer = [&tasks, id, limit, respond](bool ready) {
        const Change* found = tasks.changes().find(id);
        if (ready && found) return respond(sync_answer(change_json(tasks.changes(), *found)));
        respond(error_answer(504, fmt::format("timed out waiting for change after {}",
                                              duration_text(limit.value_or(Duration{})))));
    };
    if (change->ready) return answer(true), GiveUp();
    const TaskRunner::Ticket ticket = tasks.wait_for_change(id, limit, answer);
    return [&tasks, ticket] { tasks.forget(ticket); };
}

}  // namespace

std::vector<Route> change_routes(TaskRunner& tasks) {
    const auto on = std::ref(tasks);
    return {{"GET", "/v1/changes/{id}/wait", Need::user, std::bind_front(wait, on)},
            {"GET", "/v1/changes", Need::user, std::bind_front(list_changes, on)},
            {"GET", "/v1/changes/{id}", Need::user, std::bind_front(show_change, on)},
            {"POST", "/v1/changes/{id}", Need::admin, std::bind_front(abort, on)}};
}

}  // namespace pgherd::supervisor
