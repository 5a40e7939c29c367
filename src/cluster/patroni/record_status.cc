// `status` (what the leader last said of itself), `history` (how leadership went) and `failsafe` (whom to ask
// when the store is away).
#include <limits>

#include <fmt/format.h>

#include "cluster/patroni/records.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"
#include "lib/json/section.h"

namespace pgherd {
namespace {

std::optional<Lsn> lsn_of(const Json& json) {
    auto number = scalar_int(json);
    return number && *number >= 0 ? std::optional(Lsn{std::uint64_t(*number)}) : std::nullopt;
}

std::optional<Timeline> timeline_of(const Json& json) {
    const auto timeline = scalar_int(json);
    if (!timeline || *timeline < 1 || *timeline > std::numeric_limits<std::uint32_t>::max())
        return std::nullopt;
    return Timeline{std::uint32_t(*timeline)};
}

std::optional<Timeline> timeline_in(const JsonObject& object, std::string_view key) {
    const Json* number = object.if_contains(key);
    return number ? timeline_of(*number) : std::nullopt;
}

// [[first, last], …]
TimelineSet parse_timeline_set(const Json* json) {
    TimelineSet set;
    if (!json || !json->is_array()) return set;
    for (const Json& range : json->get_array()) {
        if (!range.is_array() || range.get_array().size() != 2) continue;
        const auto first = timeline_of(range.at(0)), last = timeline_of(range.at(1));
        if (first && first <= last) set.add({*first, *last});
    }
    return set;
}

std::optional<Acknowledged> parse_acknowledged(const JsonObject& object) {
    const auto system_id = parse_uint(text_in(object, "system_id"));
    const auto timeline = timeline_in(object, "timeline");
    const auto lsn = object.contains("lsn") ? lsn_of(object.at("lsn")) : std::nullopt;
    if (!system_id || !timeline || !lsn) return std::nullopt;
    return Acknowledged{SystemId(*system_id), {*timeline, *lsn}};
}

// [timeline, lsn, reason, time, new leader]; the last two only where the promotion was seen.
std::optional<HistoryLine> parse_history_line(const Json& json) {
    const auto* array = json.if_array();
    if (!array || array->size() < 3) return std::nullopt;
    auto timeline = timeline_of((*array)[0]);
    auto lsn = lsn_of((*array)[1]);
    if (!timeline || !lsn) return std::nullopt;
    auto text = [&](std::size_t index) {
        return index < array->size() ? scalar_text((*array)[index]).value_or("") : std::string();
    };
    return HistoryLine{*timeline, *lsn, text(2), text(3), MemberName(text(4))};
}

}  // namespace

Result<StatusRecord> parse_status(std::string_view value) {
    auto json = parse_json(value);
    if (!json) return std::unexpected(with_context(json.error(), "cannot read the status record"));
    StatusRecord record;
    if (!json->is_object()) {  // `optime/leader`, before Patroni 2.1: the bare position
        record.optime = lsn_of(*json);
        if (!record.optime)
            return fail(ErrorCode::invalid, "cannot read the status record: expected an object");
        return record;
    }
    const JsonObject& object = json->get_object();
    if (const Json* optime = object.if_contains("optime")) record.optime = lsn_of(*optime);
    if (const Json* slots = object.if_contains("slots"); slots && slots->is_object())
        for (const auto& [name, position] : slots->get_object())
            if (auto lsn = lsn_of(position)) record.slots[std::string(name)] = *lsn;
    if (const Json* retain = object.if_contains("retain_slots"); retain && retain->is_array())
        for (const Json& name : retain->get_array())
            if (auto text = scalar_text(name)) record.retain_slots.push_back(std::move(*text));
    for (const auto& [name, damage] : object_or_empty(object, "broken_slots"))
        record.broken_slots[std::string(name)] =
            scalar_text(damage) == "invalidated" ? SlotDamage::invalidated : SlotDamage::recreated;
    record.acknowledged = parse_acknowledged(object_or_empty(object, "acknowledged"));
    return record;
}

std::string write_status(const StatusRecord& record) {
    JsonObject object;
    if (record.optime) object["optime"] = record.optime->value;
    JsonObject slots;
    for (const auto& [name, lsn] : record.slots) slots[name] = lsn.value;
    object["slots"] = std::move(slots);
    object["retain_slots"] = boost::json::array(record.retain_slots.begin(), record.retain_slots.end());
    JsonObject broken;
    for (const auto& [name, damage] : record.broken_slots)
        broken[name] = damage == SlotDamage::invalidated ? "invalidated" : "recreated";
    if (!broken.empty()) object["broken_slots"] = std::move(broken);
    if (const auto& known = record.acknowledged)
        object["acknowledged"] = JsonObject{{"system_id", std::to_string(known->system_id.value())},
                                            {"timeline", known->position.timeline.value},
                                            {"lsn", known->position.lsn.value}};
    return to_text(object);
}

Result<std::vector<HistoryLine>> parse_history(std::string_view value) {
    auto json = parse_json(value);
    if (!json) return std::unexpected(with_context(json.error(), "cannot read the history record"));
    if (!json->is_array()) return fail(ErrorCode::invalid, "cannot read the history record: expected a list");
    std::vector<HistoryLine> history;
    for (const Json& line : json->get_array())
        if (auto parsed = parse_history_line(line)) history.push_back(std::move(*parsed));
    return history;
}

// {"timeline":5,"member":"a","restored":4,"unverified":[[1,2]]}, or with "for_restore":true
Result<TimelineClaim> parse_timeline(std::string_view value) {
    auto json = parse_json_object(value);
    if (!json) return std::unexpected(with_context(json.error(), "cannot read the timeline record"));
    const auto timeline = timeline_in(*json, "timeline");
    if (!timeline)
        return fail(ErrorCode::invalid, "cannot read the timeline record: it contains no timeline");
    const Json* member = json->if_contains("member");
    const Json* for_restore = json->if_contains("for_restore");
    return TimelineClaim{.timeline = *timeline,
                         .member = MemberName(member ? scalar_text(*member).value_or("") : ""),
                         .modified = {},
                         .for_restore = for_restore && for_restore->is_bool() && for_restore->get_bool(),
                         .restored = timeline_in(*json, "restored").value_or(Timeline{}),
                         .unverified = parse_timeline_set(json->if_contains("unverified"))};
}

std::string write_timeline(const TimelineClaim& claim) {
    JsonObject object;
    object["timeline"] = claim.timeline.value;
    object["member"] = claim.member.text();
    if (claim.for_restore) object["for_restore"] = true;
    if (claim.restored.known()) object["restored"] = claim.restored.value;
    boost::json::array unverified;
    for (const auto& [first, last] : claim.unverified.ranges())
        unverified.push_back(boost::json::array{first.value, last.value});
    if (!unverified.empty()) object["unverified"] = std::move(unverified);
    return to_text(object);
}

std::string write_history(const std::vector<HistoryLine>& history) {
    boost::json::array lines;
    for (const HistoryLine& line : history) {
        boost::json::array fields{line.timeline.value, line.lsn.value, line.reason};
        if (!line.timestamp.empty()) fields.emplace_back(line.timestamp);
        if (!line.timestamp.empty() && !line.leader.empty()) fields.emplace_back(line.leader.text());
        lines.push_back(std::move(fields));
    }
    return to_text(lines);
}

std::string write_failsafe(const std::map<MemberName, std::string>& members) {
    JsonObject object;
    for (const auto& [name, api_url] : members) object[name.text()] = api_url;
    return to_text(object);
}

}  // namespace pgherd
