#include "cli/ctl/check_table.h"

#include <algorithm>

#include <fmt/format.h>

#include "cli/ctl/table.h"
#include "lib/base/text.h"

namespace pgherd::ctl {

std::string check_table(const std::vector<health::Row>& rows) {
    std::size_t width = std::string_view("Check").size();
    for (const health::Row& row : rows) width = std::max(width, row.check.size());
    std::string table;
    const auto add = [&](std::string_view check, std::string_view result, std::string_view detail) {
        table += fmt::format("{:<{}}  {:<7}  {}\n", check, width, result, detail);
    };
    add("Check", "Result", "Detail");
    for (const health::Row& row : rows) {
        add(row.check, to_string(row.level),
            fmt::format("{}{}{}", row.members.empty() ? "" : join(row.members, ", ") + ": ", row.text,
                        row.since.empty() ? "" : fmt::format(" (since {})", to_seconds(row.since))));
        if (!row.hint.empty()) add("", "", "HINT: " + row.hint);
    }
    return table;
}

}  // namespace pgherd::ctl
