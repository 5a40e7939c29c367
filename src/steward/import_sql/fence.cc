#include "steward/import_sql/fence.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr Duration kTimeToEnd = 5s;
// A failover of the source must not undo it.
constexpr std::string_view kDurably = "SET LOCAL synchronous_commit = on; ";
constexpr std::string_view kMayEnd = R"(
(current_setting('is_superuser') = 'on' OR rolsuper IS NOT true
   AND (pg_has_role(r.oid, 'USAGE') IS true OR pg_has_role('pg_signal_backend', 'USAGE'))))";

// A session outlives its role if that is dropped; only an autovacuum worker has none at all. The source's own
// subscribers may stream its last changes. Any session can hold a temporary slot, and still run statements.
constexpr std::string_view kSessionsToEnd = R"(
pg_stat_activity a LEFT JOIN pg_roles r ON r.oid = usesysid
WHERE datname = ANY ({}) AND usesysid IS NOT NULL AND NOT starts_with(application_name, {}) AND NOT EXISTS (
  SELECT FROM pg_replication_slots JOIN pg_stat_replication s ON s.pid = active_pid WHERE s.pid = a.pid AND NOT temporary))";

std::string sessions_to_end(const Record& record, const std::string& application) {
    return fmt::format(kSessionsToEnd, name_array(record.source_names()), quote_literal(application));
}

class SqlFence final : public Fence {
  public:
    SqlFence(Session session, const Record& record, const std::string& application)
        : session_(std::move(session)),
          databases_(name_array(record.source_names())),
          sessions_(sessions_to_end(record, application)),
          close_(std::string(kDurably) + record.allow_connections(false)),
          open_(record.allow_connections(true)) {}

    Async<void> close(Instant deadline) override {
        session_.limit_to(deadline);
        PGHERD_CO_CHECK(co_await session_.run(close_));
        PGHERD_CO_CHECK(co_await await_logins());
        PGHERD_CO_CHECK(co_await end_sessions());
        co_return co_await check_closed();
    }
    Async<void> check_closed() override;
    Async<void> open() override {
        session_.limit_to(Instant::max());
        return session_.run(open_);
    }

  private:
    Async<void> await_logins();
    Async<void> end_sessions();

    Session session_;
    std::string databases_;  // an SQL array
    std::string sessions_;   // a FROM clause with those that must end
    std::string close_;
    std::string open_;
};

// A session that was admitted just before is not in pg_stat_activity yet, but holds a lock on its database
// until it is. Later ones hold it too until they are refused, so only those of the first look count.
Async<void> SqlFence::await_logins() {
    const std::string holders = fmt::format(
        "SELECT DISTINCT pid FROM pg_locks JOIN pg_database d ON d.oid = objid WHERE classid = "
        "'pg_database'::regclass AND datname = ANY ({}) AND pid NOT IN (SELECT pid FROM pg_stat_activity "
        "WHERE datname IS NOT NULL)",
        databases_);
    PGHERD_CO_TRY(auto logins, co_await session_.column(holders));
    for (const Instant deadline = after(kTimeToEnd); !logins.empty();) {
        if (boottime_now() > deadline)
            co_return fail(ErrorCode::timeout, "a login on the source does not finish");
        co_await pause_for(2ms);
        PGHERD_CO_TRY(
            logins, co_await session_.column(fmt::format("{} AND pid IN ({})", holders, join(logins, ", "))));
    }
    co_return Status{};
}

Async<void> SqlFence::end_sessions() {
    for (const Instant deadline = after(kTimeToEnd);; co_await pause_for(2ms)) {
        PGHERD_CO_TRY(const auto left,
                      co_await session_.column(
                          fmt::format("SELECT pg_get_userbyid(usesysid) || ' (process ' || pid || ')', CASE "
                                      "WHEN {} THEN pg_terminate_backend(pid) END FROM {}",
                                      kMayEnd, sessions_)));
        if (left.empty()) co_return Status{};
        if (boottime_now() > deadline)
            co_return fail(ErrorCode::timeout, "cannot end these sessions on the source: " + name_list(left));
    }
}

Async<void> SqlFence::check_closed() {
    PGHERD_CO_TRY(const auto ways,
                  co_await session_.column(fmt::format(
                      "SELECT format('database %I accepts connections', datname) FROM pg_database WHERE "
                      "datname = ANY ({0}) AND datallowconn UNION ALL SELECT format('role %I has a session', "
                      "pg_get_userbyid(usesysid)) FROM {1} UNION ALL SELECT format('transaction %L is "
                      "prepared', gid) FROM "
                      "pg_prepared_xacts WHERE database = ANY ({0})",
                      databases_, sessions_)));
    if (ways.empty()) co_return Status{};
    co_return fail(ErrorCode::conflict, "the source could still commit: " + name_list(ways));
}

}  // namespace

Async<std::unique_ptr<Fence>> make_fence(Session home, Record record, std::string application) {
    PGHERD_CO_CHECK(co_await home.run(fmt::format("BEGIN; {} ROLLBACK", record.allow_connections(false))));
    co_return std::make_unique<SqlFence>(std::move(home), record, application);
}

Async<std::vector<api::ImportFinding>> find_fence_obstacles(Session& source, Record record,
                                                            std::string application) {
    std::vector<api::ImportFinding> obstacles;
    PGHERD_CO_TRY(const auto roles,
                  co_await source.column(
                      fmt::format("SELECT DISTINCT pg_get_userbyid(usesysid) FROM {} AND NOT {} ORDER BY 1",
                                  sessions_to_end(record, application), kMayEnd)));
    if (!roles.empty())
        obstacles.push_back(
            {true,
             "the cut-over could not end the sessions of these roles on the source: " + name_list(roles),
             "Grant pg_signal_backend to the importing role. Only a superuser can end a superuser's session, "
             "so "
             "disconnect those yourself."});
    PGHERD_CO_TRY(const auto prepared,
                  co_await source.column(fmt::format(
                      "SELECT quote_literal(gid) FROM pg_prepared_xacts WHERE database = ANY ({}) "
                      "AND prepared < now() - interval '10 s' ORDER BY 1",
                      name_array(record.source_names()))));
    if (!prepared.empty())
        obstacles.push_back({true,
                             "these prepared transactions could commit on the source after the cut-over: " +
                                 name_list(prepared),
                             "End them with COMMIT PREPARED or ROLLBACK PREPARED."});
    co_return obstacles;
}

}  // namespace pgherd::importing
