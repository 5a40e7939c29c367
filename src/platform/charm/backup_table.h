// What the action `list-backups` prints. Scripts read it, so its form is that of `postgresql-k8s`.
#pragma once

#include <string>
#include <string_view>

#include "cluster/api/steward_report.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

// `s3`: the relation's data. `backups`: as GET /steward shows them.
std::string backup_table(const Bag& s3, const std::vector<api::Backup>& backups);
// "20261218-101112F" → "2026-12-18T10:11:12Z"; of a backup that builds on another one, its own time.
std::string backup_id(std::string_view label);

}  // namespace pgherd::charm
