// The Secrets of a cluster: its own passwords and CA, one for each user, and the files for backups.
//
// A password is generated once. It is stored in its Secret before PostgreSQL hears of it, and a Secret is
// only created where there is none and only changed as it was read, so no password is ever overwritten.
//
// An existing Secret is changed only if it has the cluster's label, if the spec refers to it, or if its
// content shows that it is meant for this cluster. One that is missing or foreign is an obstacle of the plan.
// Without the label, a user's Secret gets the keys that it lacks, and keeps the values that others have set.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

using SecretValues = std::map<std::string, std::string>;  // an empty value = no such key
JsonObject new_secret(const Observed& observed, const std::string& name);
// Sets these keys, and leaves the others. `fresh` is the object to create if the Secret does not exist.
void plan_values(const JsonObject& secret, JsonObject fresh, const SecretValues& values, Plan& plan);

// A password of the Secret NAME-passwords, as it is after plan_cluster_secret().
std::string cluster_password(const Observed& observed, const std::string& key);
// Fails if the Secret belongs to something else. `superuser`: where the spec has that password, if anywhere.
Status plan_cluster_secret(const Observed& observed, const SecretKey& superuser, Plan& plan);
// The same for plain manifests, whose Secret may have any name. An existing one gets no further passwords,
// and a new one no label.
void plan_unmanaged_cluster_secret(const Observed& observed, const std::string& name, Plan& plan);

struct UserSecrets {
    std::map<std::string, SecretKey> passwords;  // by user, where the user names a Secret
    std::string ca;
    // If true, a user without a Secret gets a new password even if the user has one. If false, such a user
    // keeps the password, and gets a Secret that does not contain it.
    bool replaces_passwords = false;
    bool gateway = false;  // the cluster has one
};
// Also gives the users of `care` the verifiers of their stored passwords.
void plan_user_secrets(const Observed& observed, const UserSecrets& how, Care& care, Plan& plan);

// Copies them into the Secret NAME-backup, which the pods mount already. So new backups need no new pods.
// Returns whether all of them are stored there.
bool plan_backup_files(const Observed& observed, const std::map<std::string, SecretKey>& files, Plan& plan);

// A kubelet brings changed Secrets into a pod within a minute or two, but at once when the pod changes.
void plan_delivery(const Observed& observed, Plan& plan);
// The same for one pod and these Secrets.
void plan_delivery_to(const Observed& observed, const JsonObject& pod,
                      const std::vector<std::string>& secrets, Plan& plan);

}  // namespace pgherd::kube_operator
