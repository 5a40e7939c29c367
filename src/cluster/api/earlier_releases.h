// What Patroni and pgherd 0.1 and 0.2 say only in a sentence.
//
// This is the one place that searches their messages. Those programs search ours in turn, so an agent's
// replies must keep the words that are listed here; the simulator checks that.
#pragma once

#include <string>
#include <string_view>

#include "cluster/api/request.h"
#include "cluster/api/steward_report.h"

namespace pgherd::api::earlier_releases {

// Of a reply without the header `Pgherd-Reason`.
Reason reason_of(int status, std::string_view text);
// The label of the backup that a finished order has made. Empty if there is none.
std::string backup_of(const Operation& operation, const DutyReport& duty);

}  // namespace pgherd::api::earlier_releases
