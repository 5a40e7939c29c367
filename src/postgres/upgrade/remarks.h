// What a rehearsal tells the user about an upgrade that is possible.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {

// How long clients will wait, and whether that exceeds pooler.hold. No `hold`: there is no pooler.
std::string pause_forecast(const Trial& trial, const std::vector<Census>& databases, bool has_standbys,
                           std::optional<Duration> hold);
// Empty unless a standby has so much WAL to replay that it could extend the pause.
std::string backlog_warning(const Survey& server);
// Empty unless `config_dir` is named after another version than `major`, as in /etc/postgresql/15/main.
std::string debian_warning(const std::string& config_dir, const std::string& data_dir, int major);

}  // namespace pgherd::postgres::upgrade
