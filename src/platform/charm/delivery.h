// What the workload container needs: the files of `pgherd container`, and the layer that starts it.
//
// The layer has the service `postgresql`; pgherd's own supervisor in it runs the agent, the steward and the
// pooler. The steward adds `metrics_server` and `pgbackrest server` to Juju's Pebble when they can run. A
// container that was replaced has lost the files and the layer together.
#pragma once

#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

inline constexpr std::size_t kSaltLength = 16;  // of the verifiers of passwords

// The secret with the passwords that members share.
std::string members_secret(const Facts& facts);
std::string new_password(const Facts& facts, std::string_view purpose);
Bag new_member_passwords(const Facts& facts);

// Tells whether a container has what it needs, without any secret.
std::string wanted_mark(const Facts& facts);
// The contents of all secrets that it takes are known, and so is the unit's certificate.
Delivery make_delivery(const Facts& facts, const JsonObject& configuration);

// Pebble's check by which Kubernetes knows whether the pod is ready.
inline constexpr const char* kReadinessCheck = "postgresql";

// Where the keys of the S3 server lie in the container.
inline constexpr const char* kS3Key = "/run/pgherd/charm/secrets/s3-key";
inline constexpr const char* kS3Secret = "/run/pgherd/charm/secrets/s3-secret";
inline constexpr const char* kS3Authority = "/run/pgherd/charm/secrets/s3-ca.crt";
// Whom the pod trusts besides the authorities of its system (trust.h).
inline constexpr const char* kReceivedAuthorities = "/run/pgherd/charm/received-ca.crt";
// Whom members trust.
inline constexpr const char* kAuthorities = "/run/pgherd/charm/tls/ca.crt";

}  // namespace pgherd::charm
