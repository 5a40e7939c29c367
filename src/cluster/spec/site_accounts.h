// Two sites have one set of users, databases and access rules: that of the primary site.
//
// Each site's section `pgherd` stays as its own spec has it, so whoever applies a spec needs to know nothing
// of this. The key `site_accounts` lists where the primary site differs. Such an override outlasts a
// promotion and the removal of the link, and ends when this site's own value changes after the promotion.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/site.h"
#include "lib/json/json.h"

namespace pgherd {

bool is_or_was_a_site(const JsonObject& config);
bool is_replica_site(const JsonObject& config);

// The configuration with the overrides applied.
JsonObject with_site_accounts(JsonObject config);

// What the primary site sends to the other one.
JsonObject accounts_in_force(const JsonObject& config);
std::string accounts_digest(const JsonObject& accounts);

// On the replica site: makes these the accounts in force. The primary has reported them at `position`.
void inherit_accounts(JsonObject& config, const JsonObject& accounts, Lsn position);
// On the replica site: keeps an edit of its spec from taking effect, also if the primary site is never heard
// again. On the primary site: a user that the spec begins to list keeps its inherited password and limits,
// and an edit of a user of the other site's relations is recorded.
void keep_inherited_accounts(const JsonObject& before, JsonObject& wanted);
// On the primary site, as it becomes the replica site: notes that the other site has all its accounts.
void hand_over_accounts(JsonObject& config);
// The digest of the accounts that were inherited last. Empty if there are none.
std::string inherited_digest(const JsonObject& config);
// On the primary site: drops the overrides that have ended. `confirmed`: no change of the other site's
// accounts was missed, because that site has handed over or the steward has found none.
void drop_ended_overrides(JsonObject& config, bool confirmed);

// Whether this user is in force only because the other site lists it. It must not get a generated password.
bool is_inherited_user(const JsonObject& config, const std::string& name);

// Whether an administrator has listed this user on the other site. No relation may take its name.
bool is_inherited_from_administrator(const JsonObject& config, const std::string& name);

// Whether this site lists the user in vain, because the other site has dropped it or never had it.
bool is_withheld_user(const JsonObject& config, const std::string& name);

// The keys in which this site's spec contradicts the other's, such as "users.bob.from". Two verifiers of
// one password differ, so a password counts only if it is a relation's, or was edited since the last contact.
std::vector<std::string> account_differences(const JsonObject& config);

// The users that both sites have because their relations have the same ID. Chosen names are shared on
// purpose, and locked users serve neither site, so these do not count. Empty on the primary site, which does
// not learn the other site's relations.
std::vector<std::string> shared_relation_users(const JsonObject& config);

// WAL can arrive while the sites cannot exchange reports. So after a failover, the accounts are neither
// applied nor sent until they are confirmed, or an administrator has set `site_accounts` to false.
bool accounts_are_unconfirmed(const JsonObject& config);
// Whether the other site has applied accounts that this one never received. `applied` is the digest that the
// database has recorded, at the position `applied_at`.
bool missed_account_changes(const JsonObject& config, const std::string& applied, Lsn applied_at);

}  // namespace pgherd
