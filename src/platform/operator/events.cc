#include "platform/operator/events.h"

#include <fmt/format.h>

#include "lib/base/hash.h"

namespace pgherd::kube_operator {
namespace {

Write event_of_change(const Observed& observed, const JsonObject& change) {
    std::string message = fmt::format("{} has taken over from {}. {}", text_in(change, "to"),
                                      text_in(change, "from"), text_in(change, "text"));
    if (const Json* seconds = change.if_contains("seconds_without_primary"); seconds && seconds->is_number())
        message += fmt::format(" Writes were unavailable for {:.2f} s.", seconds->to_number<double>());
    const std::string cause = text_in(change, "cause");
    // A drain or a deletion of the primary's pod stops its agent, which hands over in order.
    const bool planned = cause == "switchover" || cause == "agent-stopped" || cause == "stopped-in-order";
    return event(observed, planned ? "Normal" : "Warning", planned ? "Switchover" : "Failover",
                 text_in(change, "time"), message);
}

}  // namespace

Write event(const Observed& observed, std::string_view type, std::string_view reason,
            std::string_view occasion, const std::string& message) {
    const std::string uid = kubernetes::uid_of(observed.resource);
    const std::string name = fmt::format("{}.{:016x}", observed.name, hash_of(occasion, hash_of(uid)));
    JsonObject body = kubernetes::new_object(Kind::event, name);
    merge_patch(body, {{"involvedObject", JsonObject{{"apiVersion", observed.resource.at("apiVersion")},
                                                     {"kind", observed.resource.at("kind")},
                                                     {"namespace", observed.name_space},
                                                     {"name", observed.name},
                                                     {"uid", uid}}},
                       {"type", type},
                       {"reason", reason},
                       {"message", message},
                       {"source", JsonObject{{"component", "pgherd-operator"}}},
                       {"firstTimestamp", api_time(observed.now)},
                       {"lastTimestamp", api_time(observed.now)},
                       {"count", 1}});
    return {Write::Verb::create, Kind::event, name, std::move(body)};
}

PrimaryNews primary_news(const Observed& observed) {
    const JsonObject& before = object_or_empty(observed.status(), "announced");
    const std::string leader = observed.leader();
    if (observed.all(Kind::pod).empty()) return {};
    if (leader.empty() || (!before.empty() && !observed.primary_has_changed())) return {.announced = before};
    PrimaryNews news{.announced = {{"primary", leader},
                                   {"timeline", std::int64_t{observed.answers_of(leader).status.timeline}},
                                   {"time", to_iso(observed.now)}}};
    if (before.empty()) return news;
    const std::string former = text_in(before, "primary");
    const WallTime since = parse_iso(text_in(before, "time")).value_or(WallTime());
    bool explained = leader == former;
    for (const Json& entry : list_in(observed.history, "changes")) {
        const JsonObject& change = entry.as_object();
        const std::string from = text_in(change, "from");
        if (from.empty() || parse_iso(text_in(change, "time")).value_or(since) <= since) continue;
        if (from != text_in(change, "to")) news.events.push_back(event_of_change(observed, change));
        news.announced["time"] = text_in(change, "time");
        explained = explained || text_in(change, "to") == leader;
    }
    if (explained) return news;
    // The members tell of a change only when the new primary has begun to take writes.
    if (!observed.problems || !observed.problems->empty() || !observed.is_whole())
        return {.announced = before};
    news.events.push_back(
        event(observed, "Warning", "PrimaryChanged", text_in(before, "time"),
              fmt::format("{} has taken over from {}. The reason is unknown.", leader, former)));
    return news;
}

std::string api_time(WallTime time) {
    return to_iso(time).substr(0, std::string_view("2000-01-01T00:00:00").size()) + "Z";
}

}  // namespace pgherd::kube_operator
