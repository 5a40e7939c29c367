// Asks another server for its role and for the history of its timeline, and reads the WAL here that is
// compared with it.
#include <utility>

#include <fmt/format.h>

#include "cluster/model/wal_dir.h"
#include "lib/base/text.h"
#include "lib/eventloop/call_on.h"
#include "postgres/backups/line.h"
#include "postgres/host/datadir.h"
#include "postgres/server/instance.h"
#include "postgres/server/stored_wal.h"
#include "postgres/server/wal_files.h"
#include "postgres/server/wal_volume.h"

namespace pgherd::postgres {

namespace {

// This needs no ordinary session, of which the server may have none left.
Async<bool> in_recovery(Connection& link, Instant deadline) {
    PGHERD_CO_TRY(const Table answer, co_await link.query("SHOW in_hot_standby", deadline));
    co_return answer.at(0, "in_hot_standby") == "on";
}

// Everything except the role.
Async<UpstreamHistory> identify(Connection& link, Instant deadline) {
    UpstreamHistory history;
    PGHERD_CO_TRY(const Table system, co_await link.query("IDENTIFY_SYSTEM", deadline));
    PGHERD_CO_TRY(const std::uint64_t id, parse_uint(system.at(0, "systemid")));
    PGHERD_CO_TRY(const std::uint64_t timeline, parse_uint(system.at(0, "timeline")));
    PGHERD_CO_TRY(history.position, parse_lsn(system.at(0, "xlogpos")));
    history.system_id = SystemId(id);
    history.timeline = {static_cast<std::uint32_t>(timeline)};
    if (timeline > 1) {
        PGHERD_CO_TRY(const Table lines,
                      co_await link.query(fmt::format("TIMELINE_HISTORY {}", timeline), deadline));
        for (const auto& line : care::parse_history(lines.at(0, "content")))
            history.switchpoints.emplace_back(line.timeline, line.lsn);
    }
    co_return history;
}

template <class Value>
Async<Value> on_wal_thread(EventLoop& loop, std::function<Result<Value>()> work) {
    Worker worker(loop, "read-wal", 1);
    auto result = co_await call_on(worker, std::move(work), std::chrono::hours(24));
    if (!result) co_return fail("the disk does not answer");
    co_return std::move(*result);
}

}  // namespace

// The role is asked before and after the timeline. During a promotion the new timeline shows before the new
// role does, so if the role has not changed, both answers belong together.
Async<UpstreamHistory> Instance::upstream_history(Upstream upstream, Instant deadline) {
    // This standby may have missed a change of passwords that the new leader knows.
    if (!former_passwords_.empty()) PGHERD_CO_CHECK(co_await drop_refused_passwords(upstream, deadline));
    auto parameters = replication_conninfo(config_, upstream);
    parameters["password"] = former_passwords_.in_force(config_.postgres.replication).password;
    parameters["application_name"] = "pgherd";
    parameters["replication"] = "true";
    auto opened = co_await Connection::open(parameters, deadline);
    // Whoever refuses lives. Only a server that does not answer counts as silent.
    if (!opened && sql::refused_by_running_server(opened.error())) opened.error().code = ErrorCode::denied;
    PGHERD_CO_TRY(const auto link, std::move(opened));
    PGHERD_CO_TRY(bool before, co_await in_recovery(*link, deadline));
    while (true) {
        PGHERD_CO_TRY(UpstreamHistory history, co_await identify(*link, deadline));
        PGHERD_CO_TRY(history.in_recovery, co_await in_recovery(*link, deadline));
        if (history.in_recovery != std::exchange(before, history.in_recovery)) continue;
        if (gone() && control_ && !control_->clean_shutdown() && control_->system_id == history.system_id)
            history.continues_own_wal = continues_wal_of(data_dir(), *control_, history.switchpoints);
        PGHERD_CO_TRY(history.own_commits_on,
                      co_await on_wal_thread<Timeline>(loop_, [dir = data_dir(), history] {
                          return timeline_with_own_commits(dir, history.switchpoints, history.timeline);
                      }));
        co_return history;
    }
}

Async<WalOnDisk> Instance::read_wal(WalPosition acknowledged) {
    // A volume that is not mounted has lost nothing.
    PGHERD_CO_CHECK(check_linked_wal(data_dir(), wal_dir_of(config_)));
    PGHERD_CO_TRY(const ControlData control, co_await read_control());
    co_return co_await on_wal_thread<WalOnDisk>(loop_, [dir = data_dir(), control, acknowledged] {
        return read_stored_wal(dir, control, acknowledged);
    });
}

}  // namespace pgherd::postgres
