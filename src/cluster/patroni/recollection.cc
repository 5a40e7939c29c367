// Recollections, and the record `era` that they refer to.
#include "cluster/patroni/recollection.h"

#include <algorithm>
#include <limits>

#include "cluster/patroni/records.h"
#include "lib/base/text.h"
#include "lib/json/codec.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

SystemId system_id_in(const JsonObject& object) {
    return SystemId(parse_uint(text_in(object, "system_id")).value_or(0));
}

// There must be room for the next numbers.
std::int64_t era_in(const JsonObject& object) {
    return std::clamp<std::int64_t>(number_in(object, "era"), 0, std::numeric_limits<std::int32_t>::max());
}

}  // namespace

// {"era":3,"lost":true,"system_id":"7123"}
Result<EraRecord> parse_era(std::string_view value) {
    PGHERD_TRY(const JsonObject object, parse_json_object(value));
    return EraRecord{.number = era_in(object),
                     .lost = flag_in(object, "lost"),
                     .system_id = system_id_in(object),
                     .modified = {}};
}

std::string write_era(const EraRecord& era) {
    return to_text(JsonObject{
        {"era", era.number}, {"lost", era.lost}, {"system_id", std::to_string(era.system_id.value())}});
}

Recollection parse_recollection(const JsonObject& object) {
    Recollection recalled;
    recalled.scope = text_in(object, "scope");
    recalled.system_id = system_id_in(object);
    recalled.era = era_in(object);
    recalled.leader = MemberName(text_in(object, "leader"));
    recalled.leadership = Revision(number_in(object, "leader_revision"));
    recalled.timeline = Timeline{static_cast<std::uint32_t>(number_in(object, "timeline"))};
    recalled.sync = parse_sync(text_in(object, "sync")).value_or(SyncRecord{});
    recalled.sync.modified = Revision(number_in(object, "sync_revision"));
    recalled.claim = parse_timeline(text_in(object, "claim")).value_or(TimelineClaim{});
    recalled.claim.modified = Revision(number_in(object, "claim_revision"));
    recalled.config_revision = Revision(number_in(object, "config_revision"));
    recalled.config_hash = text_in(object, "config_hash");
    const JsonObject& members = object_or_empty(object, "members");
    for (const auto& entry : members)
        recalled.members[MemberName(std::string_view(entry.key()))] = text_in(members, entry.key());
    if (const Json* slots = object.if_contains("retain_slots")) Codec::decode(*slots, recalled.retain_slots);
    recalled.names_only = flag_in(object, "names_only");
    return recalled;
}

JsonObject write_recollection(const Recollection& recalled) {
    JsonObject object{{"scope", recalled.scope},
                      {"system_id", std::to_string(recalled.system_id.value())},
                      {"era", recalled.era},
                      {"leader", recalled.leader.text()},
                      {"leader_revision", recalled.leadership.value()},
                      {"timeline", recalled.timeline.value},
                      {"sync", write_sync(recalled.sync)},
                      {"sync_revision", recalled.sync.modified.value()},
                      {"claim", write_timeline(recalled.claim)},
                      {"claim_revision", recalled.claim.modified.value()},
                      {"config_revision", recalled.config_revision.value()},
                      {"config_hash", recalled.config_hash}};
    object["members"] = Codec::encode(recalled.members);
    if (!recalled.retain_slots.empty()) object["retain_slots"] = Codec::encode(recalled.retain_slots);
    if (recalled.names_only) object["names_only"] = true;
    return object;
}

}  // namespace pgherd
