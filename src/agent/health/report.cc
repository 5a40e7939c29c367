#include "agent/health/report.h"

#include <algorithm>

#include "lib/json/fields.h"

namespace pgherd::health {
namespace {

void count_receivers(const JsonObject& body, Report& report) {
    for (const Json& row : list_in(body, "replication")) {
        if (!row.is_object() || text_in(row.get_object(), "state") != "streaming") continue;
        const std::string kind = text_in(row.get_object(), "sync_state");
        ++report.receivers;
        if (kind == "sync" || kind == "quorum") ++report.confirming;
    }
}

}  // namespace

Result<Report> read_report(const JsonObject& body) {
    const std::string state = text_in(body, "state");
    if (state.empty()) return fail("its answer is not the status of a member");
    const bool mute = state == "unknown";  // PostgreSQL runs, but gives its agent no answer
    const JsonObject& xlog = object_or_empty(body, "xlog");
    const std::int64_t received =
        std::max(number_in(xlog, "received_location"), number_in(xlog, "replayed_location"));
    Report report{
        .name = MemberName(text_in(object_or_empty(body, "patroni"), "name")),
        .state = mute ? MemberState::running : parse_member_state(state).value_or(MemberState::stopped),
        .role = parse_role(text_in(body, "role")).value_or(Role::uninitialized),
        .replication_state = text_in(body, "replication_state"),
        .ailment = parse_ailment(text_in(body, "ailment")),
        .received = Lsn{static_cast<std::uint64_t>(std::max<std::int64_t>(received, 0))},
        .lacks_store = flag_in(body, "store_unreachable") || flag_in(body, "failsafe_mode_is_active"),
        .knows_no_leader = flag_in(body, "cluster_unlocked"),
        .misses_leader = body.contains("leader_missed")};
    count_receivers(body, report);
    if (report.ailment != Ailment::none) return report;
    // Patroni and earlier releases name no ailment, but these can be told from their answers.
    if (mute)
        report.ailment = Ailment::hangs;
    else if (flag_in(xlog, "paused"))
        report.ailment = Ailment::replay_paused;
    else if (report.role == Role::primary && xlog.contains("replayed_location"))
        report.ailment = Ailment::not_promoted;
    return report;
}

}  // namespace pgherd::health
