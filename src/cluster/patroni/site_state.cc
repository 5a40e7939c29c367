#include "cluster/patroni/site_state.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

constexpr const char* kStandbyClusterKey = "standby_cluster";

// For a value that is written as a text, and omitted if it is the default.
template <class Value>
void text_field(Codec& codec, std::string_view key, Value& value, auto print, auto parse) {
    std::string text = value == Value{} ? std::string() : print(value);
    codec.field(key, text);
    if (codec.reads()) value = parse(text).value_or(Value{});
}

void lsn_field(Codec& codec, std::string_view key, Lsn& lsn) {
    text_field(codec, key, lsn, [](Lsn value) { return to_string(value); }, parse_lsn);
}

std::string system_id_text(SystemId id) {
    return std::to_string(id.value());
}

Result<SystemId> parse_system_id_text(std::string_view text) {
    PGHERD_TRY(const std::uint64_t number, parse_uint(text));
    return SystemId(number);
}

void server_field(Codec& codec, Endpoint& server) {
    codec.field("host", server.host);
    codec.field("port", server.port);
}

void milliseconds_field(Codec& codec, std::string_view key, Duration& duration) {
    constexpr std::int64_t kMost = std::chrono::years(100) / std::chrono::milliseconds(1);
    std::int64_t count = duration / std::chrono::milliseconds(1);
    codec.field(key, count);
    if (codec.reads()) duration = std::chrono::milliseconds(std::clamp<std::int64_t>(count, 0, kMost));
}

}  // namespace

void fields(Codec& codec, SiteTerm& term) {
    codec.always("number", term.number);
    codec.always("primary", term.primary);
    codec.field("forced", term.forced);
    text_field(codec, "system_id", term.system_id, system_id_text, parse_system_id_text);
    codec.field("used_timeline", term.used_timeline.value);
    WalPosition last = term.last_record.value_or(WalPosition{});
    codec.field("last_timeline", last.timeline.value);
    lsn_field(codec, "last_lsn", last.lsn);
    if (codec.reads() && last.lsn.valid()) term.last_record = last;
    codec.field("overrules", term.overrules);
}

void fields(Codec& codec, SiteState& state) {
    codec.always("link", state.link);
    codec.always("name", state.name);
    codec.always("other", state.other);
    codec.always("term", state.term);
    codec.field("term_is_shared", state.term_is_shared);
    codec.field("rival", state.rival);
    codec.field("addresses", state.addresses);
    server_field(codec, state.server);
    codec.field("other_streams", state.other_streams);
    codec.field("other_sends_accounts", state.other_sends_accounts);
    codec.field("postgres", state.major);
    std::string requested = state.requested.transform(to_iso).value_or("");
    std::string leaving = state.leaving.text();
    std::vector<std::string> former;
    for (const SystemId id : state.former_data) former.push_back(system_id_text(id));
    codec.field("requested", requested);
    codec.field("leaving", leaving);
    codec.field("outdated_wish", state.outdated_wish);
    codec.field("former_data", former);
    codec.field("secrets", state.secrets);
    codec.field("key_step", state.key_step);
    if (!codec.reads()) return;
    if (const auto time = parse_iso(requested)) state.requested = *time;
    state.leaving = MemberName(leaving);
    for (const std::string& text : former)
        if (const auto id = parse_system_id_text(text)) state.former_data.push_back(*id);
}

void fields(Codec& codec, SiteReport& report) {
    codec.always("link", report.link);
    codec.always("site", report.site);
    codec.always("term", report.term);
    codec.field("addresses", report.addresses);
    codec.field("from_leader", report.from_leader);
    server_field(codec, report.server);
    codec.field("takes_writes", report.takes_writes);
    codec.field("checkpointed", report.checkpointed);
    text_field(codec, "system_id", report.system_id, system_id_text, parse_system_id_text);
    codec.field("postgres", report.major);
    codec.field("timeline", report.position.timeline.value);
    lsn_field(codec, "lsn", report.position.lsn);
    lsn_field(codec, "replayed", report.replayed);
    codec.field("restored", report.restored.value);
    lsn_field(codec, "slot", report.slot);
    codec.field("streams", report.streams);
    milliseconds_field(codec, "lag_ms", report.lag);
    milliseconds_field(codec, "delay_ms", report.delay);
    codec.field("logical_slots", report.logical_slots);
    codec.field("accounts", report.accounts);
    codec.field("key_step", report.key_step);
    codec.field("requests", report.requests);
    codec.field("wish", report.wish);
    codec.field("leaving", report.leaving);
    codec.field("obstacle", report.obstacle);
}

std::optional<SiteState> read_site_state(const JsonObject& config) {
    SiteState state;
    read_into(object_or_empty(config, kSiteStateKey), state);
    if (state.link.empty()) return std::nullopt;
    return state;
}

std::string name_for_logins(const std::optional<SiteState>& state, const std::string& own) {
    return state ? state->link.substr(0, state->link.rfind('/')) : own;
}

void write_site_state(JsonObject& config, const std::optional<SiteState>& state, SiteFollowing following) {
    if (state)
        config[kSiteStateKey] = to_object(*state);
    else
        config.erase(kSiteStateKey);
    if (!state || state->is_primary()) {
        config.erase(kStandbyClusterKey);
        return;
    }
    JsonObject source{{"port", std::int64_t{state->server.port}}};
    if (following.streams) {
        source["host"] = state->server.host;
        source["primary_slot_name"] = kSiteSlot;
    }
    if (following.delay > Duration::zero())
        source["recovery_min_apply_delay"] =
            fmt::format("{}s", std::chrono::ceil<std::chrono::seconds>(following.delay).count());
    config[kStandbyClusterKey] = std::move(source);
}

void keep_site_state(const JsonObject& before, JsonObject& wanted) {
    const auto keep = [&](const char* key) {
        if (const Json* value = before.if_contains(key))
            wanted[key] = *value;
        else
            wanted.erase(key);
    };
    keep(kSiteStateKey);
    keep(kSitePasswordsKey);
    // `false` declares that this site's own spec is the latest one.
    if (const Json* accounts = wanted.if_contains(kSiteAccountsKey); !accounts || *accounts != Json(false))
        keep(kSiteAccountsKey);
    if (before.contains(kSiteStateKey)) keep(kStandbyClusterKey);
}

}  // namespace pgherd
