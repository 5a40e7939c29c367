// What people, programs and Prometheus are told of the backups in the repositories.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/api/steward_report.h"
#include "lib/metrics/exposition.h"
#include "postgres/backups/window.h"

namespace pgherd::steward {

bool has_backups(const std::vector<care::Repository>& repositories);
// Of the repository that has the latest moment, and then the earliest one.
std::optional<care::Window> best_window(const std::vector<care::Repository>& repositories);

// "3 backups; each moment is recoverable from …, up to …"
std::string summary(const std::vector<care::Repository>& repositories,
                    const std::optional<care::Window>& window);
// Unusable backups, and gaps in the WAL before the window of a repository.
std::vector<std::string> past_damage(const std::vector<care::Repository>& repositories);
// One text for each version from before a major upgrade.
std::vector<std::string> former_summaries(const std::vector<care::Repository>& repositories);
void show_backups(const std::vector<care::Repository>& repositories,
                  const std::optional<care::Window>& window, api::DutyReport& shown);
void show_backups(const std::vector<care::Repository>& repositories,
                  const std::optional<care::Window>& window, Exposition& metrics);

}  // namespace pgherd::steward
