#include "platform/operator/events.h"

#include <fmt/format.h>

#include "lib/base/hash.h"

namespace pgherd::kube_operator {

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

std::vector<Write> primary_events(const Observed& observed) {
    if (!observed.primary_has_changed()) return {};
    const std::string leader = observed.leader();
    const std::string former = text_in(observed.status(), "primary");
    const WallTime since = parse_iso(text_in(observed.status(), "primarySince")).value_or(WallTime());
    std::vector<Write> events;
    bool explained = leader == former;
    for (const Json& entry : list_in(observed.history, "changes")) {
        const JsonObject& change = entry.as_object();
        const std::string from = text_in(change, "from");
        const std::string to = text_in(change, "to");
        if (from.empty() || from == to || parse_iso(text_in(change, "time")).value_or(since) <= since)
            continue;
        std::string message = fmt::format("{} has taken over from {}. {}", to, from, text_in(change, "text"));
        if (const Json* seconds = change.if_contains("seconds_without_primary");
            seconds && seconds->is_number())
            message += fmt::format(" No member took writes for {:.2f} s.", seconds->to_number<double>());
        const bool planned = text_in(change, "cause") == "switchover";
        events.push_back(event(observed, planned ? "Normal" : "Warning", planned ? "Switchover" : "Failover",
                               text_in(change, "time"), message));
        explained = explained || to == leader;
    }
    if (!explained)
        events.push_back(
            event(observed, "Warning", "PrimaryChanged", text_in(observed.status(), "primarySince"),
                  fmt::format("{} has taken over from {}. No member remembers why.", leader, former)));
    return events;
}

std::string api_time(WallTime time) {
    return to_iso(time).substr(0, std::string_view("2000-01-01T00:00:00").size()) + "Z";
}

}  // namespace pgherd::kube_operator
