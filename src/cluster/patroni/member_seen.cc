#include "cluster/patroni/member_seen.h"

#include "cluster/patroni/tags.h"
#include "lib/json/fields.h"

namespace pgherd {

std::optional<std::int64_t> parse_lag(const JsonObject& object) {
    const Json* lag = object.if_contains("replay_lag");
    if (!lag) lag = object.if_contains("lag");
    return lag && lag->is_number() ? std::optional(lag->to_number<std::int64_t>()) : std::nullopt;
}

MemberSeen parse_member_seen(const JsonObject& object) {
    const Tags tags = parse_tags(object_or_empty(object, "tags"));
    return {.name = text_in(object, "name"),
            .role = text_in(object, "role"),
            .state = text_in(object, "state"),
            .host = text_in(object, "host"),
            .port = static_cast<std::uint16_t>(number_in(object, "port", 5432)),
            .api_url = text_in(object, "api_url"),
            .lag = parse_lag(object),
            .no_load_balance = tags.noloadbalance || flag_in(object, "turns_clients_away"),
            .offers_tls = !object.contains("tls") || flag_in(object, "tls"),
            .may_lead = tags.may_lead(),
            .pending_restart = flag_in(object, "pending_restart"),
            .diverged = text_in(object, "ailment") == "diverged"};
}

}  // namespace pgherd
