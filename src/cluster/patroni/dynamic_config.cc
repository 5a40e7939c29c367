// The dynamic configuration: what pgherd understands of the document.
#include "cluster/patroni/dynamic_config.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/patroni/dynamic_config_section.h"
#include "cluster/patroni/keys.h"
#include "cluster/patroni/patroni_spellings.h"
#include "cluster/patroni/site_state.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

using namespace std::chrono_literals;

// Patroni's limits are 20, 1 and 3 s; the guard makes the shorter ones safe.
constexpr Duration kMinTtl = 2s;
constexpr Duration kMinLoopWait = 1s;
constexpr Duration kMinRetryTimeout = 1s;

// The first of `keys` that is there: a setting and its older names.
template <std::size_t N>
std::string_view spelled(const Section& section, const std::array<std::string_view, N>& keys) {
    auto found = std::ranges::find_if(keys, [&](auto key) { return section.has(key); });
    return found == keys.end() ? keys.front() : *found;
}

// Patroni may have stored anything that is empty in place of a section.
bool has_section(const Section& section, std::string_view key) {
    return section.has(key) && !stands_for_no_section(*section.find(key));
}

// loop_wait + 2 * retry_timeout <= ttl, or a leader that cannot reach the store would lose its lease between
// two attempts. loop_wait gives way first.
void apply_limits(DynamicConfig& config) {
    config.ttl = std::max(config.ttl, kMinTtl);
    config.loop_wait = std::max(config.loop_wait, kMinLoopWait);
    config.retry_timeout = std::max(config.retry_timeout, kMinRetryTimeout);
    const Duration longest = (config.ttl - kMinLoopWait) / 2;
    if (config.retry_timeout > longest) {
        config.loop_wait = kMinLoopWait;
        config.retry_timeout = longest;
    } else {
        config.loop_wait = std::min(config.loop_wait, config.ttl - 2 * config.retry_timeout);
    }
}

void read_synchronous_mode(const Section& section, SynchronousMode& mode) {
    const Json* value = section.find("synchronous_mode");
    if (!value) return;
    auto text = scalar_text(*value);
    if (auto flag = scalar_bool(*value))
        mode = *flag ? SynchronousMode::on : SynchronousMode::off;
    else if (iequals(text.value_or(""), "quorum"))
        mode = SynchronousMode::quorum;
    else
        section.mistake("synchronous_mode",
                        fmt::format("expected off, on or quorum, got {}", describe(*value)));
}

SlotSpec read_slot(const Section& slot) {
    SlotSpec spec;
    read_keys(slot, agent_keys::slot(spec));
    std::string type = spec.database.empty() || spec.plugin.empty() ? "physical" : "logical";
    slot.read_choice("type", type, {"physical", "logical"});
    spec.logical = type == "logical";
    if (spec.logical && spec.database.empty())
        slot.mistake("database", "missing; a logical slot requires a database");
    if (spec.logical && spec.plugin.empty())
        slot.mistake("plugin", "missing; a logical slot requires an output plugin");
    return spec;
}

// A slot may be only for clusters of one kind: "primary" or "standby".
bool is_for_this_cluster(const Section& slot, bool standby_cluster) {
    std::string kind;
    if (slot.has("cluster_type")) slot.read_choice("cluster_type", kind, {"primary", "standby"});
    return kind.empty() || kind == (standby_cluster ? "standby" : "primary");
}

void read_slots(const Section& section, DynamicConfig& config) {
    constexpr std::array<std::string_view, 3> names{"slots", "permanent_replication_slots",
                                                    "permanent_slots"};
    if (!has_section(section, spelled(section, names))) return;
    Section slots = section.section(spelled(section, names));
    for (const auto& [name, value] : slots.object()) {
        // `name:`, `name: 0` and the like mean a physical slot.
        const bool nothing = value.is_null() || value == Json("") || scalar_bool(value) == false;
        const Section slot = slots.section(nothing ? std::string_view() : std::string_view(name));
        if (is_for_this_cluster(slot, config.standby_cluster.has_value()))
            config.slots[std::string(name)] = nothing ? SlotSpec{} : read_slot(slot);
    }
}

void read_ignore_slots(const Section& section, DynamicConfig& config) {
    const Json* value = section.find("ignore_slots");
    if (!value || *value == JsonObject()) return;
    if (!value->is_array())
        return section.mistake("ignore_slots", fmt::format("expected a list, got {}", describe(*value)));
    for (const Json& matcher : value->get_array()) {
        auto element = fmt::format("ignore_slots[{}]", config.ignore_slots.size());
        if (!matcher.is_object())
            return section.mistake(
                element, fmt::format("expected name, type, database or plugin, got {}", describe(matcher)));
        auto& target = config.ignore_slots.emplace_back();
        for (const auto& [key, wanted] : matcher.get_object())
            if (auto text = scalar_text(wanted)) target[std::string(key)] = std::move(*text);
    }
}

void read_standby_cluster(const Section& section, DynamicConfig& config) {
    if (!has_section(section, "standby_cluster")) return;
    Section standby = section.section("standby_cluster");
    StandbyClusterSpec spec;
    std::vector<std::string> hosts;
    standby.read_list_or_text("host", hosts);
    spec.host = fmt::format("{}", fmt::join(hosts, ","));
    read_keys(standby, agent_keys::standby_cluster(spec));
    // Without any source there is nothing to follow: not a standby cluster.
    if (standby.has("host") || standby.has("port") || standby.has("restore_command"))
        config.standby_cluster = std::move(spec);
}

// The site's role decides, whatever `standby_cluster` says.
void read_site(DynamicConfig& config) {
    config.site = read_site_state(config.document);
    if (!config.site) return;
    if (!config.site->is_primary()) {
        if (!config.standby_cluster) config.standby_cluster.emplace();
        return;
    }
    config.standby_cluster.reset();
    if (config.site->other_streams) config.slots[kSiteSlot] = {};
}

void check_memory_percent(const Section& postgresql) {
    const Json* value = postgresql.find("memory_percent");
    if (value && !(value->is_int64() && value->get_int64() >= 0 && value->get_int64() <= 100))
        postgresql.mistake("memory_percent",
                           fmt::format("expected an integer from 0 to 100, got {}", describe(*value)));
}

void read_postgresql(const Section& postgresql, DynamicConfig& config) {
    read_keys(postgresql, agent_keys::dynamic_postgresql(config));
    check_memory_percent(postgresql);
    if (has_section(postgresql, "parameters")) postgresql.read("parameters", config.parameters);
    if (has_section(postgresql, "recovery_conf")) postgresql.read("recovery_conf", config.recovery_conf);
}

}  // namespace

DynamicConfig read_dynamic_config(const Section& section) {
    DynamicConfig config;
    config.document = section.object();
    read_keys(section, agent_keys::dynamic(config));
    if (!section.has("primary_start_timeout"))
        section.read("master_start_timeout", config.primary_start_timeout);
    if (!section.has("primary_stop_timeout"))
        section.read("master_stop_timeout", config.primary_stop_timeout);
    config.primary_start_timeout_is_set =
        section.has("primary_start_timeout") || section.has("master_start_timeout");
    read_synchronous_mode(section, config.synchronous_mode);
    read_standby_cluster(section, config);
    read_site(config);
    read_slots(section, config);
    read_ignore_slots(section, config);
    read_postgresql(section.section("postgresql"), config);

    config.synchronous_node_count = std::max(config.synchronous_node_count, 1);
    config.max_timelines_history = std::max(config.max_timelines_history, 0);
    config.primary_start_timeout = std::max(config.primary_start_timeout, Duration{});
    config.primary_stop_timeout = std::max(config.primary_stop_timeout, Duration{});
    config.member_slots_ttl = std::max(config.member_slots_ttl, Duration{});
    apply_limits(config);
    return config;
}

Result<DynamicConfig> parse_dynamic_config(const JsonObject& document) {
    Mistakes mistakes;
    DynamicConfig config = read_dynamic_config(Section(document, "", mistakes));
    PGHERD_CHECK(mistakes.status());
    return config;
}

}  // namespace pgherd
