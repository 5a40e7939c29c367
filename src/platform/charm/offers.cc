#include "platform/charm/offers.h"

#include <fmt/format.h>

#include "platform/charm/options.h"

namespace pgherd::charm {
namespace {

// The agent's metrics say which cluster they are about, PostgreSQL's exporter does not know it.
std::string scrape_jobs(const Facts& facts) {
    boost::json::array jobs;
    const auto add = [&](const char* name, const char* address, bool needs_scope) {
        JsonObject target{{"targets", boost::json::array{address}}};
        if (needs_scope) target["labels"] = JsonObject{{"scope", facts.application()}};
        jobs.emplace_back(JsonObject{{"job_name", name},
                                     {"metrics_path", "/metrics"},
                                     {"static_configs", boost::json::array{target}}});
    };
    add("exporter", "*:9187", true);
    add("agent", "*:8008", false);
    if (Options(facts.config).flag("pooler_enable")) add("pooler", "*:9127", true);
    return to_text(jobs);
}

JsonObject topology(const Facts& facts) {
    return {{"model", facts.model},
            {"model_uuid", facts.model_uuid},
            {"application", facts.application()},
            {"charm_name", "pgherd"}};
}

// Rules for alerts, said to be about this application: by these labels the other side limits each query to
// it. Without them, clusters of the same name in two models would look like one with two primaries.
std::string rules_about(const Facts& facts, const std::string& rules) {
    auto text = parse_json_object(rules);
    if (!text) return {};
    Json* groups = text->if_contains("groups");
    if (!groups || !groups->is_array()) return rules;
    for (Json& group : groups->get_array())
        for (Json& rule : group.at("rules").as_array()) {
            JsonObject& labels = rule.at("labels").as_object();
            labels["juju_model"] = facts.model;
            labels["juju_model_uuid"] = facts.model_uuid;
            labels["juju_application"] = facts.application();
            labels["juju_charm"] = "pgherd";
        }
    return to_text(*text);
}

// The charm's dashboards, said to be about this application. With a charm's name the other side would look
// for metrics that have one.
std::string dashboards_about(const Facts& facts) {
    auto templates = parse_json_object(facts.dashboards);
    if (!templates || templates->empty()) return {};
    JsonObject about = topology(facts);
    about.erase("charm_name");
    about["unit"] = facts.unit;
    for (auto& [name, dashboard] : *templates)
        if (dashboard.is_object()) dashboard.get_object()["juju_topology"] = about;
    return to_text(JsonObject{{"templates", std::move(*templates)}, {"uuid", facts.model_uuid}});
}

}  // namespace

void make_offers(const Facts& facts, Changes& changes) {
    for (const Relation& relation : facts.relations) {
        if (relation.endpoint == "metrics-endpoint") {
            JsonObject metadata = topology(facts);
            metadata["unit"] = facts.unit;
            if (facts.leader)
                tell(changes, relation, true,
                     {{"scrape_jobs", scrape_jobs(facts)},
                      {"scrape_metadata", to_text(metadata)},
                      {"alert_rules", rules_about(facts, facts.alert_rules)}});
            // The other side appends the port to it.
            const std::string host = facts.address.contains(':') ? "[" + facts.address + "]" : facts.address;
            tell(changes, relation, false,
                 {{"prometheus_scrape_unit_address", host}, {"prometheus_scrape_unit_name", facts.unit}});
        }
        if (!facts.leader) continue;
        if (relation.endpoint == "grafana-dashboard")
            tell(changes, relation, true, {{"dashboards", dashboards_about(facts)}});
        if (relation.endpoint == "logging")
            tell(changes, relation, true,
                 {{"metadata", to_text(topology(facts))},
                  {"alert_rules", rules_about(facts, facts.log_rules)}});
        // The other side gives version 0 of its data unless it knows that we understand 1.
        if (relation.endpoint == "receive-ca-cert") tell(changes, relation, true, {{"version", "1"}});
        if (relation.endpoint == "s3-parameters")
            tell(changes, relation, true, {{"bucket", fmt::format("relation-{}", relation.id)}});
    }
}

}  // namespace pgherd::charm
