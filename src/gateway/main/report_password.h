// How an application's gateway gets its password for the REST API (api::kGatewayReportPurpose). It depends on
// the salt of the user's password, which only a login to PostgreSQL reveals.
#pragma once

#include <string>

#include "gateway/main/settings.h"
#include "lib/eventloop/async.h"

namespace pgherd::gateway {

// The error is `denied` if trying again will not help.
Async<std::string> derive_report_password(Settings settings, Server server);

}  // namespace pgherd::gateway
