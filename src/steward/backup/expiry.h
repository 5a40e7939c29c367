// Removes the backups and the WAL that the recovery window no longer needs, also from a repository that is
// full.
#pragma once

#include "steward/backup/repositories.h"

namespace pgherd::steward {

// `repositories` is what is known of them already. No backup may be running.
Async<void> expire(const Tools& tools, const PgBackRest& pgbackrest, Repositories repositories, int number,
                   Duration keep);

}  // namespace pgherd::steward
