#include "steward/exporter/monitor_session.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/sql/own_session.h"

namespace pgherd::exporter {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSessionPatience = 5s;
constexpr Duration kSessionAge = 20s;
constexpr Duration kRoomPatience = 1s;

// A closed connection counts until its process has ended. The last five are left to applications.
constexpr const char* kRoom = R"(
SELECT count(*) FILTER (WHERE usename = current_user AND application_name = current_setting('application_name')) < 3 AS within,
  count(*) FILTER (WHERE backend_type = 'client backend') + 5 < current_setting('max_connections')::int
  - current_setting('superuser_reserved_connections')::int - coalesce(current_setting('reserved_connections', true)::int, 0) AS spare
FROM pg_stat_activity)";

}  // namespace

std::string monitor_settings(std::string_view statement_timeout) {
    return fmt::format("{} -c search_path=pg_catalog -c statement_timeout={}", sql::usual_settings(),
                       statement_timeout);
}

MonitorSession::MonitorSession(sql::ConnectionParameters parameters) : parameters_(std::move(parameters)) {
    parameters_["application_name"] = kApplicationName;
    parameters_["gssencmode"] = "disable";
    parameters_["options"] = monitor_settings("4s");
    // A database's name has the encoding of the database in which it was made, so no conversion fits all.
    parameters_["client_encoding"] = "SQL_ASCII";
}

Async<void> MonitorSession::renew() {
    if (ok()) {
        const Result<bool> spare = co_await make_room();
        if (ok() && (!spare.value_or(false) || boottime_now() - opened_ < kSessionAge)) co_return Status();
    }
    if (!ok()) connection_.reset();
    auto opened = co_await sql::Connection::open(parameters_, after(kSessionPatience));
    if (!opened && ok() && sql::refused_as_full(opened.error())) co_return Status();
    connection_.reset();
    PGHERD_CO_TRY(connection_, std::move(opened));
    opened_ = boottime_now();
    PGHERD_CO_TRY(const sql::Table version, co_await query("SHOW server_version_num"));
    major_ = int(parse_int(version.at(0, "server_version_num")).value_or(0) / 10000);
    co_return Status();
}

Async<bool> MonitorSession::make_room() {
    const Instant deadline = after(kRoomPatience);
    while (ok() && boottime_now() < deadline) {
        PGHERD_CO_TRY(const sql::Table room,
                      co_await connection_->query_prepared(kRoom, after(kSessionPatience)));
        if (room.at(0, "within") == "t") co_return room.at(0, "spare") == "t";
        co_await pause_for(1ms);
    }
    co_return false;
}

Async<sql::Table> MonitorSession::query(std::string sql, std::vector<std::string> parameters) {
    if (!connection_) co_return fail(ErrorCode::unavailable, "cannot query PostgreSQL: no connection");
    co_return co_await connection_->query(std::move(sql), std::move(parameters), after(kSessionPatience));
}

// DROP DATABASE waits five seconds for other sessions to leave, so the timeout is well below that.
Async<std::unique_ptr<sql::Connection>> MonitorSession::enter(std::string database, std::string encoding,
                                                              Instant deadline) const {
    sql::ConnectionParameters parameters = parameters_;
    parameters["dbname"] = std::move(database);
    parameters["options"] = monitor_settings("2s") + " -c lock_timeout=10ms" + sql::newer_settings(major_);
    // These two cannot be converted.
    if (encoding != "SQL_ASCII" && encoding != "MULE_INTERNAL") parameters["client_encoding"] = "UTF8";
    co_return co_await sql::Connection::open(std::move(parameters), deadline);
}

}  // namespace pgherd::exporter
