#include "postgres/operations/histories.h"

#include <utility>

#include <fmt/format.h>

#include "cluster/model/wal_dir.h"
#include "lib/base/text.h"
#include "postgres/backups/line.h"
#include "postgres/config/rendering.h"
#include "postgres/operations/kept_data.h"
#include "postgres/sql/connection.h"
#include "postgres/wal/discarded_wal.h"
#include "postgres/wal/stored_wal.h"
#include "postgres/wal/unreplayed_wal.h"
#include "postgres/wal/wal_files.h"
#include "postgres/wal/wal_volume.h"

namespace pgherd::postgres {

namespace {

// Uses the replication session, because the server may have no ordinary connection left.
Async<bool> in_recovery(sql::Connection& link, Instant deadline) {
    PGHERD_CO_TRY(const sql::Table answer, co_await link.query("SHOW in_hot_standby", deadline));
    co_return answer.at(0, "in_hot_standby") == "on";
}

// Everything except the role.
Async<UpstreamHistory> identify(sql::Connection& link, Instant deadline) {
    UpstreamHistory history;
    PGHERD_CO_TRY(const sql::Table system, co_await link.query("IDENTIFY_SYSTEM", deadline));
    PGHERD_CO_TRY(const std::uint64_t id, parse_uint(system.at(0, "systemid")));
    PGHERD_CO_TRY(const std::uint64_t timeline, parse_uint(system.at(0, "timeline")));
    PGHERD_CO_TRY(history.position, parse_lsn(system.at(0, "xlogpos")));
    history.system_id = SystemId(id);
    history.timeline = {static_cast<std::uint32_t>(timeline)};
    if (timeline > 1) {
        PGHERD_CO_TRY(const sql::Table lines,
                      co_await link.query(fmt::format("TIMELINE_HISTORY {}", timeline), deadline));
        for (const auto& line : care::parse_history(lines.at(0, "content")))
            history.switchpoints.emplace_back(line.timeline, line.lsn);
    }
    co_return history;
}

}  // namespace

// The role is queried before and after the timeline. During a promotion the new timeline appears before the
// new role, so the answers are consistent only if the role has not changed.
Async<UpstreamHistory> Histories::upstream_history(Upstream upstream, Instant deadline) {
    // This standby may have missed a change of passwords that the new leader knows.
    if (!passwords_.former().empty())
        PGHERD_CO_CHECK(co_await passwords_.drop_refused_passwords(upstream, deadline));
    auto parameters = replication_conninfo(host_.config(), upstream);
    parameters["password"] = passwords_.former().in_force(host_.config().postgres.replication).password;
    parameters["application_name"] = "pgherd";
    parameters["replication"] = "true";
    auto opened = co_await sql::Connection::open(parameters, deadline);
    // A server that rejects the connection is alive. Only one that does not answer is unreachable.
    if (!opened && sql::refused_by_running_server(opened.error())) opened.error().code = ErrorCode::denied;
    PGHERD_CO_TRY(const auto link, std::move(opened));
    PGHERD_CO_TRY(bool before, co_await in_recovery(*link, deadline));
    while (true) {
        PGHERD_CO_TRY(UpstreamHistory history, co_await identify(*link, deadline));
        PGHERD_CO_TRY(history.in_recovery, co_await in_recovery(*link, deadline));
        if (history.in_recovery != std::exchange(before, history.in_recovery)) continue;
        if (const auto& own = control_.last();
            process_.gone() && own && !own->clean_shutdown() && own->system_id == history.system_id)

            history.continues_own_wal = continues_wal_of(host_.data_dir(), *own, history.switchpoints);
        PGHERD_CO_TRY(history.own_commits_on,
                      co_await runtime_.on_thread<Timeline>("read-wal", [dir = host_.data_dir(), history] {
                          return timeline_with_own_commits(dir, history.switchpoints, history.timeline);
                      }));
        co_return history;
    }
}

Async<bool> Histories::set_own_wal_aside(Upstream source) {
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    // A standby that has replayed past a fork may have received WAL files of the later timeline. Without
    // that timeline's history file, they are not mistaken for the standby's own WAL.
    PGHERD_CO_CHECK(forget_unreachable_timelines(host_.data_dir(), control));
    PGHERD_CO_TRY(const UpstreamHistory history,
                  co_await upstream_history(source, after(std::chrono::seconds(5))));
    std::string copy;
    if (!source.keep_data_as.empty() && history.own_commits_on.known()) {
        PGHERD_CO_TRY(copy, co_await keep_data_copy(host_, source.keep_data_as));
    }
    const auto kept = co_await runtime_.on_thread<std::string>(
        "read-wal", [identity = host_.identity(), dir = host_.data_dir(), history, copy] {
            return keep_discarded_wal(identity, dir, history, copy);
        });
    if (!kept || !kept->empty())
        log_.warning("wal-discarded", kept ? *kept : "cannot keep the WAL: " + kept.error().message);
    co_return co_await runtime_.on_thread<bool>("read-wal", [dir = host_.data_dir(), control, history] {
        return cut_unreplayed_wal(dir, control, history);
    });
}

Async<WalOnDisk> Histories::read_wal(WalPosition acknowledged) {
    // An unmounted WAL volume must not be mistaken for lost WAL.
    if (const Status linked = check_linked_wal(host_.data_dir(), wal_dir_of(host_.config())); !linked) {
        runtime_.troubles()[kVolumeTopic] = linked.error().message;
        co_return std::unexpected(linked.error());
    }
    PGHERD_CO_TRY(const ControlData control, co_await control_.read());
    co_return co_await runtime_.on_thread<WalOnDisk>("read-wal",
                                                     [dir = host_.data_dir(), control, acknowledged] {
                                                         return read_stored_wal(dir, control, acknowledged);
                                                     });
}

}  // namespace pgherd::postgres
