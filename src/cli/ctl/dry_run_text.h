// What `switchover --dry-run` prints.
#pragma once

#include <string>

#include "cluster/api/gateway_report.h"

namespace pgherd::ctl {

std::string dry_run_text(const std::string& leader, const api::DryRunResult& result);

}  // namespace pgherd::ctl
