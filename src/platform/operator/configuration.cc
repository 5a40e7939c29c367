#include "platform/operator/configuration.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "cluster/spec/care_mark.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/site_accounts.h"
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
bool steward_is_behind(const api::StewardReport& steward, const std::string& mark) {
    constexpr auto kDuties =
        std::to_array({"accounts", "backup", "certificates", "metrics", "pooler", "standby_pooler"});
    const auto mark_of = [&](const char* duty) { return steward.duty(duty).mark; };
    return std::ranges::any_of(kDuties, [&](const char* duty) { return !mark_of(duty).empty(); }) &&
           std::ranges::any_of(kDuties, [&](const char* duty) { return mark_of(duty) != mark; });
}

void wait_for_users(const Observed& observed, Plan& plan) {
    const std::string leader = observed.leader();
    if (leader.empty() || observed.config.contains("standby_cluster")) return;
    const api::DutyReport& accounts = observed.answers_of(leader).steward.duty("accounts");
    const auto& passwords = accounts.passwords;  // older stewards do not tell
    const Care in_force = read_care(with_site_accounts(observed.config)).value_or(Care{});
    for (const auto& [name, user] : in_force.users) {
        if (user.absent) continue;
        const bool has_password =
            !passwords || user.password.empty() ||
            (passwords->contains(name) && passwords->at(name) == scram_salt(user.password));
        if (has_password && accounts.users && std::ranges::count(*accounts.users, name) > 0) continue;
        return plan.wait(accounts.fails() ? "AccountsFailing" : "Configuring",
                         fmt::format("The user \"{}\" cannot log in yet{}.", name,
                                     accounts.fails() ? ": " + accounts.text : ""));
    }
}

}  // namespace

void plan_config_check(const Observed& observed, const JsonObject& wanted, Plan& plan) {
    const std::string member = member_to_tell(observed);
    if (!member.empty() && wanted != observed.config)
        plan.changes.emplace_back(Call{member, {"POST", "config/check", to_text(wanted)}});
}

void plan_config(const Observed& observed, const JsonObject& wanted, Plan& plan) {
    const std::string member = member_to_tell(observed);
    if (member.empty()) return plan.wait("Starting", "No member is running yet.");
    if (wanted != observed.config) {
        plan.changes.emplace_back(
            Call{member, {"PATCH", "config", to_text(merge_difference(observed.config, wanted))}});
        return plan.wait("Configuring", "The new configuration is being applied.");
    }
    for (const auto& [name, answers] : observed.answers) {
        if (!answers.status.running()) continue;
        if (answers.config != wanted || answers.status.settings_due ||
            steward_is_behind(answers.steward, care_mark(wanted)))
            return plan.wait("Configuring",
                             fmt::format("{} has not applied the new configuration yet.", name));
        if (const auto& refused = answers.status.parameters_not_in_force; !refused.empty())
            return plan.wait("ParameterRefused",
                             fmt::format("{}: the parameter {} is not applied: {}", name,
                                         refused.begin()->first, refused.begin()->second));
    }
    wait_for_users(observed, plan);
}

std::string parameters_awaiting_restart(const Answers& answers) {
    std::vector<std::string> names;
    for (const auto& [name, values] : answers.status.pending_restart_reason) names.emplace_back(name);
    return join(names, ", ");
}

}  // namespace pgherd::kube_operator
