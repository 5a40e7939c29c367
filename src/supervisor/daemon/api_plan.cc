// /v1/plan and /v1/layers.
#include <fmt/format.h>

#include "lib/json/yaml_tree.h"
#include "supervisor/daemon/api.h"
#include "supervisor/daemon/envelope.h"
#include "supervisor/daemon/json_body.h"
#include "supervisor/plan/layer_yaml.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {
namespace {

constexpr std::size_t kMaxLayer = 8 * 1024 * 1024;

HttpResponse get_plan(const PlanText& plan, ApiRequest& request) {
    const std::string format = request.http.parameter("format").value_or("");
    if (format != "yaml")
        return error_answer(400, fmt::format("invalid format {}", supervise::in_quotes(format)));
    HttpResponse response;
    response.body = plan();
    return response;
}

HttpResponse post_layers(const AddLayer& add, ApiRequest& request) {
    auto body = JsonBody::parse(request.body);
    if (!body) return bad_body(body.error());
    const std::string action = body->text("action"), format = body->text("format"),
                      label = body->text("label");
    const bool combine = body->flag("combine"), inner = body->flag("inner");
    const std::string yaml = body->text("layer");
    if (const Status read = body->status(); !read) return bad_body(read.error());
    if (action != "add")
        return error_answer(400, fmt::format("invalid action {}", supervise::in_quotes(action)));
    if (label.empty()) return error_answer(400, "label must be set");
    if (format != "yaml")
        return error_answer(400, fmt::format("invalid format {}", supervise::in_quotes(format)));
    auto layer = supervise::parse_layer(0, label, yaml);
    if (!layer) return error_answer(400, layer.error().message);
    if (unclosed_yaml_quote(yaml, 1))
        return error_answer(400, fmt::format("cannot parse layer {}: unterminated quoted string",
                                             supervise::in_quotes(label)));
    const Status added = add(std::move(*layer), combine, inner);
    if (added) return sync_answer(true);
    return error_answer(added.error().code == ErrorCode::invalid ? 400 : 500, added.error().message);
}

}  // namespace

std::vector<Route> plan_routes(PlanText plan, AddLayer add) {
    return {{"GET", "/v1/plan", Need::admin, std::bind_front(get_plan, std::move(plan))},
            {"POST", "/v1/layers", Need::admin, std::bind_front(post_layers, std::move(add)), kMaxLayer}};
}

}  // namespace pgherd::supervisor
