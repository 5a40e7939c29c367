// Getting a session on a server whose connections are all in use.
//
// WAL senders have places of their own, and one that is connected to a database runs SQL. If those are in
// use, too, sessions of others are ended.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/base/text.h"
#include "postgres/host/server_processes.h"
#include "postgres/server/sessions.h"

namespace pgherd::postgres {

namespace {

constexpr std::size_t kMostEndedAtOnce = 16;

// Idle sessions lose nothing, and the newest of the others lose least.
std::vector<pid_t> dispensable(pid_t postmaster, ProcessKind kind, const std::deque<pid_t>& spared,
                               std::size_t count) {
    std::vector<ServerProcess> processes = server_processes(postmaster);
    std::ranges::reverse(processes);
    std::vector<pid_t> found;
    for (const bool idle : {true, false})
        for (const ServerProcess& process : processes)
            if (process.kind == kind && process.idle == idle && std::ranges::count(spared, process.pid) == 0)
                found.push_back(process.pid);
    found.resize(std::min(found.size(), count));
    return found;
}

}  // namespace

Async<std::unique_ptr<Connection>> Sessions::connect_despite_crowd(ConnectionParameters parameters,
                                                                   bool may_end_others, Instant deadline) {
    const bool needs_sender = parameters.contains("replication");
    ConnectionParameters as_sender = parameters;
    as_sender["replication"] = "database";
    auto connection = co_await Connection::open(std::move(as_sender), deadline);
    // A pool may take a place that has become free before this process does, so more are freed each time.
    for (std::size_t count = 1; !connection && may_end_others && count <= kMostEndedAtOnce; count *= 2) {
        if (boottime_now() >= deadline || (count > 1 && !sql::refused_as_full(connection.error()))) break;
        const auto others = dispensable(
            process_.pid(), needs_sender ? ProcessKind::sender : ProcessKind::client, own_sessions_, count);
        if (others.empty()) break;
        log_.warning("sessions-ended",
                     fmt::format("no connection slot is left for the agent, terminating sessions: {}",
                                 fmt::join(others, ", ")));
        for (const pid_t other : others) terminate_process(other);
        co_await await_processes_end(others, std::min(deadline, after(std::chrono::milliseconds(200))));
        connection = co_await Connection::open(parameters, deadline);
    }
    co_return connection;
}

}  // namespace pgherd::postgres
