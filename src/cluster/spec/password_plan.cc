#include "cluster/spec/password_plan.h"

#include <utility>

#include "cluster/spec/cluster_document.h"
#include "cluster/spec/site_accounts.h"

namespace pgherd {

PasswordPlan::PasswordPlan(const Care& wanted, JsonObject config)
    : config_(std::move(config)),
      live_(read_care(config_).value_or(Care{})),
      has_link_(!wanted.site.link_file.empty()) {}

MissingPassword PasswordPlan::of(const std::string& user, PasswordPolicy policy) const {
    using enum MissingPassword;
    const bool has_site = config_.contains(kSiteStateKey);
    const bool inherits = config_.contains(kSiteAccountsKey);
    const auto found = live_.users.find(user);
    const bool listed = found != live_.users.end() && !found->second.absent;
    // The link stays in the spec after `site remove`.
    const bool joins = has_link_ && !inherits && (live_.site.link_file.empty() || listed);
    if (policy.keeps_existing || (has_site ? is_replica_site(config_) : joins)) return keep;
    if (!listed && is_inherited_user(config_, user)) return keep;
    // The user may have arrived with the WAL, although this site's configuration does not list it.
    if (!listed)
        return accounts_are_unconfirmed(config_) || (has_link_ && policy.asks_server) ? generate_if_none
                                                                                      : generate;
    if (is_withheld_user(config_, user)) return keep;
    if (!found->second.password.empty()) return policy.replaces ? generate : keep;
    // The other site may have set one.
    return policy.replaces && !has_site && !inherits ? generate : generate_if_none;
}

}  // namespace pgherd
