// The verdict in short, for `ctl status` and the page.
//
// Members mostly report the same, so checks that agree share a row, and a check with nothing to say has none.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/health/verdict.h"

namespace pgherd::health {

struct Row {
    std::string check;
    Level level = Level::ok;
    std::vector<std::string> members;  // empty if the row holds for all, or its text names them
    std::string text;
    std::string hint;
    std::string since;  // only if it is not OK
};

// Rows of one check are adjacent. Checks keep the order in which they first appear.
std::vector<Row> summarize(const std::vector<Check>& checks);

// The body of GET /checks.
struct Summary {
    Level level = Level::ok;
    std::vector<Row> rows;
    std::optional<api::DutyReport> backup;  // of the leader's steward
};
Summary summarize(const ClusterView& view, const ClusterAnswers& answers);

void fields(Codec& codec, Row& row);
void fields(Codec& codec, Summary& summary);

}  // namespace pgherd::health
