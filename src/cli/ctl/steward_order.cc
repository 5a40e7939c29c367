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
        if (taken.status != 503 || waited >= kStewardPatience)
            return fail(fmt::format("{}: {}", member.name.text(), taken.body));
        context.remote.sleep(kAskSteward);
    }
}

// A steward that was being restarted has not heard of the order, so it gets it again. One that has taken it
// does not do it twice. If that one is restarted in the middle, its successor is not told: then a person
// decides.
Result<std::string> order_at(Context& context, const Member& member, std::string_view duty, JsonObject wish) {
    const std::string id = new_id();
    wish["duty"] = Json(duty);
    wish["id"] = id;
    PGHERD_CHECK(hand_over(context, member, to_text(wish)));
    std::string shown;
    Duration silent{};
    bool taken = false;
    while (true) {
        context.remote.sleep(kAskSteward);
        const auto now = duty_at(context, member, duty);
        const JsonObject* state = now ? object_in(object_or_empty(*now, "orders"), id) : nullptr;
        silent = state ? Duration{} : silent + kAskSteward;
        if (silent >= kStewardPatience)
            return fail(ErrorCode::timeout,
                        fmt::format("{} says nothing of this any more{}", member.name.text(),
                                    now ? "; its steward was restarted" : ": " + now.error().message));
        if (!state) {
            if (now && !taken && silent % kHandAgain == Duration{})
                PGHERD_CHECK(hand_over(context, member, to_text(wish)));
            continue;
        }
        taken = true;
        const std::string word = text_in(*state, "state"), text = text_in(*state, "text");
        if (word == "done") return text;
        if (word == "failed") return fail(text);
        if (!text.empty() && text != shown) context.say("{}", text);
        shown = text;
    }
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
