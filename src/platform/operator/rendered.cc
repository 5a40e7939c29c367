#include "platform/operator/rendered.h"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "lib/json/yaml.h"
#include "platform/kubernetes/objects.h"
#include "platform/kubernetes/user_secret.h"
#include "platform/operator/configuration.h"
#include "platform/operator/secrets.h"
#include "platform/operator/trust.h"

namespace pgherd::kube_operator {
namespace {

constexpr const char* kAppliedSpec = "pgherd.dev/applied-spec";

Result<JsonObject> dynamic_part(const std::string& text, const std::string& source) {
    PGHERD_TRY(const Json file, parse_yaml(text, source));
    return file.is_object() ? kubernetes::section_at(file.get_object(), {"bootstrap", "dcs"}) : JsonObject();
}

Result<JsonObject> rendered_spec(const JsonObject& settings) {
    return dynamic_part(text_in(object_or_empty(settings, "data"), kubernetes::kSettingsFile),
                        kubernetes::kSettingsFile);
}

// The two upper levels, such as postgresql.parameters, also have what others have set.
void remove_dropped(const JsonObject& former, const JsonObject& spec, JsonObject& config, int depth = 0) {
    for (const auto& [key, value] : former) {
        Json* live = config.if_contains(key);
        if (!live) continue;
        const bool sections = value.is_object() && live->is_object();
        if (sections && (depth < 2 || spec.contains(key)))
            remove_dropped(value.get_object(), object_or_empty(spec, key), live->get_object(), depth + 1);
        else if (!spec.contains(key))
            config.erase(key);
    }
}

}  // namespace

Result<std::set<std::pair<Kind, std::string>>> rendered_objects_to_read(const std::string& cluster,
                                                                        const JsonObject& settings) {
    std::set<std::pair<Kind, std::string>> ids{{Kind::config_map, cluster + "-config"}};
    for (const char* purpose : {"-passwords", "-hashes", "-tls"})
        ids.emplace(Kind::secret, cluster + purpose);
    PGHERD_TRY(const JsonObject spec, rendered_spec(settings));
    for (const auto& [user, keys] : kubernetes::section_at(spec, {"pgherd", "users"}))
        ids.emplace(Kind::secret, kubernetes::user_secret_name(cluster, user));
    return ids;
}

Result<Plan> reconcile_rendered(const Observed& observed) {
    const JsonObject& settings = observed.find(Kind::config_map, observed.name + "-settings");
    if (settings.empty())
        return invalid(fmt::format("the ConfigMap {}-settings does not exist", observed.name));
    Plan plan;
    if (observed.passwords().empty()) {
        plan.wait("Starting", fmt::format("The Secret {}-passwords does not exist yet.", observed.name));
        return plan;
    }
    PGHERD_TRY(const JsonObject spec, rendered_spec(settings));
    const JsonObject& hashes = observed.find(Kind::secret, observed.name + "-hashes");
    PGHERD_TRY(const JsonObject given, dynamic_part(kubernetes::secret_value(hashes, kubernetes::kHashesFile),
                                                    kubernetes::kHashesFile));
    JsonObject whole = spec;
    merge_patch(whole, given);
    PGHERD_TRY(Care care, read_care(whole));
    Plan secrets;
    plan_user_secrets(observed, {.ca = trust_of(observed, certificate_secret(observed, "")).ca}, care,
                      secrets);
    if (!secrets.obstacles.empty()) return invalid(secrets.obstacles.front().message);
    for (const auto& [name, user] : care.users)
        if (!user.password.empty())
            kubernetes::make_section(whole, {"pgherd", "users", name})["password"] = user.password;

    const std::string applied = kubernetes::annotation_of(settings, kAppliedSpec);
    JsonObject config = observed.config;
    remove_dropped(parse_json_object(applied).value_or(JsonObject()), whole, config);
    merge_patch(config, whole);
    plan_config_check(observed, config, plan);
    std::ranges::move(secrets.changes, std::back_inserter(plan.changes));
    plan_config(observed, config, plan);
    if (config == observed.config && applied != to_text(spec))
        plan.patch(Kind::config_map, settings,
                   {{"metadata", JsonObject{{"annotations", JsonObject{{kAppliedSpec, to_text(spec)}}}}}});
    if (observed.leader().empty()) plan.wait("Starting", "The cluster has no leader.");
    for (const auto& [name, answers] : observed.answers)
        if (const std::string parameters = parameters_awaiting_restart(answers); !parameters.empty())
            plan.wait("RestartNeeded",
                      fmt::format("{} needs a restart for {}; run `pgherd ctl restart --rolling`.", name,
                                  parameters));
    std::ranges::move(secrets.pending, std::back_inserter(plan.pending));
    return plan;
}

}  // namespace pgherd::kube_operator
