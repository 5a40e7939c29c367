// The keys of the agent's configuration that follow from a member's certificate.
//
// They are kept by section, because the agent's file has them among its other keys, while the charm delivers
// them in a file of their own.
#pragma once

#include "lib/base/tls_files.h"
#include "lib/json/json.h"

namespace pgherd {

struct TlsSettings {
    JsonObject restapi;
    JsonObject ctl;
    JsonObject login;       // for each user of postgresql.authentication: to copy, to follow and to rewind
    JsonObject parameters;  // of PostgreSQL, which shows the certificate to its clients
    JsonObject steward;
};

// All sections are empty without a certificate. Unless `certificate_has_host`, members verify only that the
// CA has signed one another's certificates.
TlsSettings tls_settings(const TlsFiles& files, bool certificate_has_host);

}  // namespace pgherd
