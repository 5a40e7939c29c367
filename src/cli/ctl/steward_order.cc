#include "cli/ctl/steward_order.h"

#include <unistd.h>

#include "lib/json/fields.h"

namespace pgherd::ctl {
namespace {

using namespace std::chrono_literals;

constexpr Duration kAskSteward = 250ms;
constexpr Duration kStewardPatience = 30s;  // for an agent or a steward that does not answer
constexpr Duration kHandAgain = 1s;         // when the steward has not taken the order by then

Result<Member> leader_of(Context& context) {
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    const Member* leader = loaded.view.leader_member();
    if (!leader) return fail(ErrorCode::unavailable, "the cluster has no leader now");
    return *leader;
}

Result<JsonObject> duty_at(Context& context, const Member& member, std::string_view duty) {
    PGHERD_TRY(const HttpResponse answer, context.remote.call(member, {"GET", "steward", ""}));
    if (answer.status != 200)
        return fail(ErrorCode::unavailable, fmt::format("{}: {}", member.name.text(), answer.body));
    PGHERD_TRY(const JsonObject duties, parse_json_object(answer.body));
    if (const JsonObject* silent = object_in(duties, "steward"))
        return fail(ErrorCode::unavailable,
                    fmt::format("{}: {}", member.name.text(), text_in(*silent, "text")));
    return object_or_empty(duties, duty);
}

std::string new_id() {
    return fmt::format("{}-{}", to_iso(wall_now()), ::getpid());
}

Status hand_over(Context& context, const Member& member, const std::string& wish) {
    for (Duration waited{};; waited += kAskSteward) {
        PGHERD_TRY(const HttpResponse taken, context.remote.call(member, {"POST", "steward", wish}));
        if (taken.status / 100 == 2) return {};
        // A member that has just started has no steward yet.
        if (taken.status != 503 || waited >= kStewardPatience || context.remote.interrupts() > 0)
            return fail(fmt::format("{}: {}", member.name.text(), taken.body));
        context.remote.sleep(kAskSteward);
    }
}

std::string cancellation(std::string_view duty, const std::string& id) {
    return to_text(JsonObject{{"duty", Json(duty)}, {"id", id}, {"do", "cancel"}});
}

// Prints each new state of an order until it has ended. A steward that was being restarted has not heard of
// `request`, so it gets that again; it does nothing twice. Ctrl-C cancels the order.
Result<std::string> follow(Context& context, const Member& member, std::string_view duty,
                           const std::string& id, std::string request) {
    const std::string cancel = cancellation(duty, id);
    context.remote.catch_interrupts();
    PGHERD_CHECK(hand_over(context, member, request));
    std::string shown;
    Duration silent{};
    bool taken = false;
    for (Duration waited = kAskSteward;; waited += kAskSteward) {
        if (context.remote.interrupts() > 0 && std::exchange(request, cancel) != cancel) {
            context.terminal.complain("Cancelling; a restore that has begun to take over goes on");
            static_cast<void>(hand_over(context, member, cancel));
        }
        if (context.remote.interrupts() > 1)
            return fail(ErrorCode::cancelled, "it may go on; `pgherd ctl backups` shows what is under way");
        context.remote.sleep(kAskSteward);
        const auto now = duty_at(context, member, duty);
        const JsonObject* state = now ? object_in(object_or_empty(*now, "orders"), id) : nullptr;
        silent = state ? Duration{} : silent + kAskSteward;
        if (silent >= kStewardPatience)
            return fail(ErrorCode::timeout,
                        fmt::format("{} says nothing of this any more, and it may go on{}",
                                    member.name.text(), now ? "" : ": " + now.error().message));
        taken = taken || state != nullptr;
        const std::string word = state ? text_in(*state, "state") : "",
                          text = state ? text_in(*state, "text") : "";
        if (word == "done") return text;
        if (word == "failed") return fail(text);
        if (!text.empty() && std::exchange(shown, text) != text) context.say("{}", text);
        if (now && (!taken || request == cancel) && waited % kHandAgain == Duration{})
            PGHERD_CHECK(hand_over(context, member, request));
    }
}

Result<std::string> order_at(Context& context, const Member& member, std::string_view duty, JsonObject wish) {
    const std::string id = new_id();
    wish["duty"] = Json(duty);
    wish["id"] = id;
    return follow(context, member, duty, id, to_text(wish));
}

}  // namespace

Result<JsonObject> ask_duty(Context& context, std::string_view duty) {
    PGHERD_TRY(const Member leader, leader_of(context));
    return duty_at(context, leader, duty);
}

Result<std::vector<JsonObject>> ask_duty_everywhere(Context& context, std::string_view duty) {
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    std::vector<JsonObject> answers;
    for (const auto& [name, member] : loaded.view.members)
        if (auto answer = duty_at(context, member, duty)) answers.push_back(std::move(*answer));
    return answers;
}

Result<int> cancel_orders(Context& context, std::string_view duty) {
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    int count = 0;
    for (const auto& [name, member] : loaded.view.members) {
        const JsonObject orders =
            object_or_empty(duty_at(context, member, duty).value_or(JsonObject()), "orders");
        for (const auto& [key, value] : orders) {
            const std::string id(key);
            const JsonObject& order = object_or_empty(orders, id);
            if (text_in(order, "state") != "waiting" && text_in(order, "state") != "running") continue;
            const auto ended = follow(context, member, duty, id, cancellation(duty, id));
            if (ended) return fail(ErrorCode::conflict, "it was too late to cancel: " + *ended);
            if (ended.error().code != ErrorCode::failed) return std::unexpected(ended.error());
            context.say("{} on {}: {}", text_in(order, "do"), name.text(), ended.error().message);
            ++count;
        }
    }
    return count;
}

Result<std::string> order(Context& context, std::string_view duty, JsonObject wish) {
    PGHERD_TRY(const Member leader, leader_of(context));
    return order_at(context, leader, duty, std::move(wish));
}

Result<std::string> order_aside(Context& context, std::string_view duty, JsonObject wish) {
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    for (const bool synchronous : {false, true})
        for (const auto& [name, member] : loaded.view.members)
            if (member.replication_state == "streaming" && loaded.view.sync.contains(name) == synchronous)
                return order_at(context, member, duty, std::move(wish));
    return order(context, duty, std::move(wish));
}

}  // namespace pgherd::ctl
