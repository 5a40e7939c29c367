// /v1/identities.
#include <fmt/format.h>

#include "supervisor/daemon/api.h"
#include "supervisor/daemon/envelope.h"
#include "supervisor/daemon/json_body.h"
#include "supervisor/daemon/state_keeper.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

using namespace supervise;

namespace {

HttpResponse list_identities(const Identities& identities, ApiRequest&) {
    return sync_answer(identities.with_secrets_hidden());
}

Status change(Identities& identities, const std::string& action, const IdentityInput& input) {
    if (action == "add") return identities.add(input);
    if (action == "update") return identities.update(input);
    if (action == "replace") return identities.replace(input);
    if (action == "remove") return identities.remove(input);
    return fail(ErrorCode::invalid,
                fmt::format("invalid action {}, must be \"add\", \"update\", \"replace\", or "
                            "\"remove\"",
                            in_quotes(action)));
}

HttpResponse post(Identities& identities, StateKeeper& keeper, ApiRequest& request) {
    auto body = JsonBody::parse(request.body);
    if (!body) return bad_body(body.error());
    const std::string action = body->text("action");
    const Json* given = body->find("identities");
    if (const Status read = body->status(); !read) return bad_body(read.error());
    if (!given || !given->is_object()) return error_answer(400, "must specify identities");
    const auto input = parse_identities(given->get_object());
    if (!input) return error_answer(400, input.error().message);
    Identities changed = identities;
    if (const Status done = change(changed, action, *input); !done)
        return error_answer(400, done.error().message);
    std::swap(identities, changed);
    if (const Status kept = keeper.keep_identities(); !kept) {
        std::swap(identities, changed);
        return error_answer(500, kept.error().message);
    }
    return sync_answer(nullptr);
}

}  // namespace

std::vector<Route> identity_routes(Identities& identities, StateKeeper& keeper) {
    return {{"GET", "/v1/identities", Need::user, std::bind_front(list_identities, std::cref(identities))},
            {"POST", "/v1/identities", Need::admin,
             std::bind_front(post, std::ref(identities), std::ref(keeper))}};
}

}  // namespace pgherd::supervisor
