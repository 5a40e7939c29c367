// The JSON of pgherd's own record `upgrade`, and of the key `upgrade` in the record of a member.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/model/upgrade.h"
#include "lib/base/result.h"
#include "lib/json/json.h"

namespace pgherd {

Result<UpgradeRecord> parse_upgrade(std::string_view value);
std::string write_upgrade(const UpgradeRecord& upgrade);

std::optional<UpgradeReport> parse_upgrade_report(const Json& value);
JsonObject write_upgrade_report(const UpgradeReport& report);

}  // namespace pgherd
