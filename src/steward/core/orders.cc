#include "steward/core/orders.h"

#include "lib/json/fields.h"

namespace pgherd::steward {

void Orders::take(const Situation& now) {
    for (const JsonObject& wish : now.orders) {
        const std::string id = text_in(wish, "id");
        if (text_in(wish, "duty") != duty_ || id.empty()) continue;
        if (orders_.try_emplace(id, wish, "waiting", "").second) changed_();
    }
}

std::optional<std::string> Orders::next(const std::function<bool(const JsonObject&)>& wanted) const {
    for (const auto& [id, order] : orders_)
        if (order.state == "waiting" && (!wanted || wanted(order.wish))) return id;
    return std::nullopt;
}

void Orders::tell(const std::string& id, std::string_view state, std::string text) {
    Order& order = orders_.at(id);
    order.state = state;
    order.text = std::move(text);
    changed_();
}

void Orders::ended(const std::string& id, const Result<std::string>& how) {
    tell(id, how ? "done" : "failed", how ? *how : how.error().message);
}

void Orders::refuse(const std::string& why) {
    while (const auto id = next()) tell(*id, "failed", why);
}

void Orders::show(JsonObject& shown) const {
    JsonObject orders;
    for (const auto& [id, order] : orders_)
        orders[id] = JsonObject{{"state", order.state}, {"text", order.text}};
    if (!orders.empty()) shown["orders"] = std::move(orders);
}

}  // namespace pgherd::steward
