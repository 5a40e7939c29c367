// Whose certificates a cluster uses: those of its own CA, or the one in a Secret of the user.
//
// Pods of plain manifests, and those that the operator of release 0.3 has made, mount the Secret NAME-tls if
// it exists. An Ingress is likely to have a Secret of that name too. So the operator decides once, when it
// first sees a cluster, whether that Secret is the cluster's, and notes this on the Secret NAME-passwords.
#pragma once

#include <string>

#include "platform/operator/observed.h"

namespace pgherd::kube_operator {

inline constexpr const char* kUsesTlsSecret = "pgherd.dev/uses-tls-secret";  // "true" or "false"

bool mounts_unnamed_certificate(const JsonObject& pod);
bool uses_unnamed_certificate(const Observed& observed);
// The first of tls.crt, tls.key and ca.crt that a Secret lacks; empty = none.
std::string missing_certificate_key(const JsonObject& secret);

// The Secret with the user's certificate; empty = the cluster's own CA issues them.
std::string certificate_secret(const Observed& observed, const std::string& named_in_spec);
std::string certificate_secret_of(const Observed& observed, const JsonObject& pod);

// The CA certificates with which members are verified, and whether the members' own are given by the user.
struct Trust {
    std::string ca;
    bool given = false;
};
Trust trust_of(const Observed& observed, const std::string& secret);

}  // namespace pgherd::kube_operator
