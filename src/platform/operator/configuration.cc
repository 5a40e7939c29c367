#include "platform/operator/configuration.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "agent/health/troubles.h"
#include "cluster/spec/care_mark.h"
#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"
#include "lib/json/difference.h"
#include "postgres/scram/scram.h"

namespace pgherd::kube_operator {
namespace {

// A cluster that has no leader may need the change to get one.
std::string member_to_tell(const Observed& observed) {
    if (observed.config.empty()) return {};
    if (std::string leader = observed.leader(); !leader.empty()) return leader;
    for (const auto& [name, answers] : observed.answers)
        if (answers.silence.empty()) return name;
    return {};
}

// These carry out the section `pgherd`. Others, such as a test restore, may be at their work for hours.
// Older stewards have no marks.
bool steward_is_behind(const JsonObject& duties, const std::string& mark) {
    constexpr auto kDuties =
        std::to_array({"accounts", "backup", "certificates", "metrics", "pooler", "standby_pooler"});
    const auto mark_of = [&](const char* duty) { return text_in(object_or_empty(duties, duty), "mark"); };
    return std::ranges::any_of(kDuties, [&](const char* duty) { return !mark_of(duty).empty(); }) &&
           std::ranges::any_of(kDuties, [&](const char* duty) { return mark_of(duty) != mark; });
}

void wait_for_users(const Observed& observed, Plan& plan) {
    const std::string leader = observed.leader();
    if (leader.empty() || observed.config.contains("standby_cluster")) return;
    const JsonObject& accounts = object_or_empty(observed.answers_of(leader).duties, "accounts");
    const JsonArray& working = list_in(accounts, "users");
    const JsonObject* passwords = object_in(accounts, "passwords");  // older stewards do not tell
    for (const auto& [name, user] : read_care(observed.config).value_or(Care{}).users) {
        if (user.absent) continue;
        const bool has_password =
            !passwords || user.password.empty() || text_in(*passwords, name) == scram_salt(user.password);
        if (has_password && std::ranges::count(working, Json(name)) > 0) continue;
        const bool failing = text_in(accounts, "state") == "failing";
        return plan.wait(failing ? "AccountsFailing" : "Configuring",
                         fmt::format("The user \"{}\" cannot log in yet{}{}.", name, failing ? ": " : "",
                                     failing ? text_in(accounts, "text") : ""));
    }
}

}  // namespace

void plan_config_check(const Observed& observed, const JsonObject& wanted, Plan& plan) {
    const std::string member = member_to_tell(observed);
    if (!member.empty() && wanted != observed.config)
        plan.changes.emplace_back(Call{member, "POST", "config/check", wanted});
}

void plan_config(const Observed& observed, const JsonObject& wanted, Plan& plan) {
    const std::string member = member_to_tell(observed);
    if (member.empty()) return plan.wait("Starting", "No member runs yet.");
    if (wanted != observed.config) {
        plan.changes.emplace_back(Call{member, "PATCH", "config", merge_difference(observed.config, wanted)});
        return plan.wait("Configuring", "The members are getting the new configuration.");
    }
    for (const auto& [name, answers] : observed.answers) {
        if (text_in(answers.status, "state") != "running") continue;
        if (answers.config != wanted || flag_in(answers.status, "settings_due") ||
            steward_is_behind(answers.duties, care_mark(wanted)))
            return plan.wait("Configuring",
                             fmt::format("{} does not work with the new configuration yet.", name));
        for (const auto& [topic, text] : health::troubles_in(answers.status))
            if (topic == "parameters")
                return plan.wait("ParameterRefused", fmt::format("{}: {}", name, text));
    }
    wait_for_users(observed, plan);
}

std::string parameters_awaiting_restart(const Answers& answers) {
    std::vector<std::string> names;
    for (const auto& [name, values] : object_or_empty(answers.status, "pending_restart_reason"))
        names.emplace_back(name);
    return join(names, ", ");
}

}  // namespace pgherd::kube_operator
