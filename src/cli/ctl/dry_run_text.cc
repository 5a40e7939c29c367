#include "cli/ctl/dry_run_text.h"

#include <fmt/format.h>

#include "cli/ctl/table.h"
#include "lib/base/characters.h"

namespace pgherd::ctl {
namespace {

// An application's gateway is not trusted with the terminal.
std::vector<Json> row_of(const std::string& gateway, const api::BlockedSession& session) {
    const auto cell = [](const std::string& text) { return Json(visible(text)); };
    const auto loss = api::parse_session_loss(session.cause);
    const std::string reason = fmt::format("{}{}{}", loss ? describe(*loss) : session.cause,
                                           session.detail.empty() ? "" : ": ", session.detail);
    return {cell(gateway),         Json(session.pid),         cell(session.user), cell(session.database),
            cell(session.address), cell(session.application), cell(reason)};
}

}  // namespace

std::string dry_run_text(const std::string& leader, const api::DryRunResult& result) {
    Table table{
        .caption = "Sessions that would be ended",
        .columns = {
            {"Gateway"}, {"PID", true}, {"User"}, {"Database"}, {"Client"}, {"Application"}, {"Reason"}}};
    std::uint64_t moved = 0, ended = 0;
    std::string notes;
    for (const auto& [gateway, forecast] : result.gateways) {
        if (!forecast) {
            notes += fmt::format("Gateway {} has not answered, so its sessions are not counted.\n",
                                 visible(gateway));
            continue;
        }
        moved += forecast->sessions.moved;
        for (const auto& [cause, count] : forecast->sessions.ended) ended += count;
        for (const api::BlockedSession& session : forecast->examples)
            table.rows.push_back(row_of(gateway, session));
    }
    if (ended > table.rows.size()) notes += fmt::format("Only {} of them are listed.\n", table.rows.size());
    return fmt::format(
        "{}A switchover from {} to {} would move {} of the gateways' sessions, and end {}.\n{}"
        "It would also end all direct connections to {}. Nothing was changed.\n",
        table.rows.empty() ? "" : render(table, Format::pretty, false), leader, result.successor, moved,
        ended, notes, leader);
}

}  // namespace pgherd::ctl
