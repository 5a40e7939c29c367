#include "steward/core/orders.h"

#include <ranges>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "postgres/host/identity.h"

namespace pgherd::steward {
namespace {

constexpr std::size_t kKeptEnded = 16;
constexpr std::int64_t kMostRestarts = 3;

}  // namespace

Orders::Orders(const Tools& tools, std::string_view duty, std::function<void()> changed)
    : tools_(tools), duty_(duty), changed_(std::move(changed)) {
    const JsonObject kept = parse_json_object(read_file(file()).value_or("{}")).value_or(JsonObject());
    for (const auto& [id, value] : kept) {
        const JsonObject& entry = object_or_empty(kept, id);
        Order order{.wish = object_or_empty(entry, "wish"),
                    .state = text_in(entry, "state"),
                    .text = text_in(entry, "text"),
                    .server = text_in(entry, "server"),
                    .restarts = number_in(entry, "restarts"),
                    .cancelled = flag_in(entry, "cancelled")};
        if (order.is_open()) resume(order);
        orders_.emplace(id, std::move(order));
    }
}

void Orders::resume(Order& order) const {
    std::string why_not;
    if (order.cancelled)
        why_not = kCancelled;
    else if (order.server != server())
        why_not = "it was not finished, because PostgreSQL was restarted meanwhile";
    else if (++order.restarts > kMostRestarts)
        why_not = fmt::format("it was given up, because the steward was restarted {} times", order.restarts);
    const bool goes_on = why_not.empty() || order.is_committed();
    order.state = goes_on ? "waiting" : "failed";
    order.text = goes_on ? "the steward was restarted, and goes on with it" : why_not;
}

// The first lines of its lock file have its number and the time of its start.
std::string Orders::server() const {
    const std::string lock = tools_.settings.agent.postgres.data_dir + "/postmaster.pid";
    const auto lines = split(read_file(lock).value_or(""), '\n');
    return lines.size() > 2 ? lines[0] + " " + lines[2] : "";
}

std::string Orders::file() const {
    return fmt::format("{}/{}-orders.json", tools_.settings.directory, duty_);
}

Status Orders::keep() const {
    JsonObject kept;
    std::size_t ended = 0;
    for (const auto& [id, order] : orders_ | std::views::reverse)
        if (order.is_open() || ++ended <= kKeptEnded)
            kept[id] = JsonObject{{"wish", order.wish},         {"state", order.state},
                                  {"text", order.text},         {"server", order.server},
                                  {"restarts", order.restarts}, {"cancelled", order.cancelled}};
    PGHERD_TRY(const auto identity, postgres::find_identity(tools_.settings.agent.postgres.run_as));
    PGHERD_CHECK(postgres::make_directory(identity, tools_.settings.directory));
    return postgres::write_file(identity, file(), to_text(kept), 0600, Sync::later);
}

void Orders::take(const Situation& now) {
    for (JsonObject wish : now.orders) {
        const std::string id = text_in(wish, "id");
        if (text_in(wish, "duty") != duty_ || id.empty()) continue;
        wish.erase("committed");
        if (text_in(wish, "do") == "cancel")
            cancel(id);
        else if (orders_.try_emplace(id, Order{.wish = std::move(wish)}).second)
            tell(id, "waiting", "");
    }
}

// The order itself may have been lost on its way, and may still be repeated.
void Orders::cancel(const std::string& id) {
    Order& order = orders_.try_emplace(id, Order{.state = "waiting"}).first->second;
    if (!order.is_open() || order.is_committed() || std::exchange(order.cancelled, true)) return;
    if (order.state == "waiting") return tell(id, "failed", std::string(kCancelled));
    static_cast<void>(keep());
}

std::optional<std::string> Orders::next(const std::function<bool(const JsonObject&)>& wanted) const {
    for (const auto& [id, order] : orders_)
        if (order.state == "waiting" && (!wanted || wanted(order.wish))) return id;
    return std::nullopt;
}

// A full disk shall not keep anybody from a backup. The order is then lost with the steward.
void Orders::tell(const std::string& id, std::string_view state, std::string text) {
    Order& order = orders_.at(id);
    order.text = std::move(text);
    if (std::exchange(order.state, state) != state) {
        order.server = server();
        static_cast<void>(keep());
    }
    changed_();
}

Status Orders::commit(const std::string& id, JsonObject note) {
    if (is_cancelled(id)) return fail(ErrorCode::cancelled, std::string(kCancelled));
    orders_.at(id).wish["committed"] = std::move(note);
    return keep();
}

void Orders::ended(const std::string& id, const Result<std::string>& how) {
    tell(id, how ? "done" : "failed", how ? *how : how.error().message);
}

void Orders::explain(const std::string& why) {
    for (auto& [id, order] : orders_)
        if (order.state == "waiting" && !why.empty()) order.text = why;
}

void Orders::refuse(const std::string& why) {
    const auto is_free = [](const JsonObject& wish) { return !wish.contains("committed"); };
    while (const auto id = next(is_free)) tell(*id, "failed", why);
}

void Orders::show(JsonObject& shown) const {
    JsonObject orders;
    for (const auto& [id, order] : orders_)
        orders[id] =
            JsonObject{{"state", order.state}, {"text", order.text}, {"do", text_in(order.wish, "do")}};
    if (!orders.empty()) shown["orders"] = std::move(orders);
}

}  // namespace pgherd::steward
