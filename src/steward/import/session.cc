#include "steward/import/session.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "postgres/sql/copy.h"

namespace pgherd::importing {
namespace {

constexpr Duration kLoginTime = std::chrono::seconds(10);
constexpr std::string_view kOnSource = "on the source";
constexpr std::string_view kInCluster = "in the cluster";

// They are set after the login, since an older server would refuse a login that names a newer setting.
constexpr const char* kSessionSettings = R"(
SELECT pg_catalog.set_config(name, value, false) FROM (VALUES
  ('search_path', 'pg_catalog'), ('standard_conforming_strings', 'on'), ('quote_all_identifiers', 'off'),
  ('array_nulls', 'on'), ('transform_null_equals', 'off'), ('xmloption', 'content'), ('DateStyle', 'ISO'),
  ('IntervalStyle', 'postgres'), ('TimeZone', 'UTC0'), ('extra_float_digits', '3'), ('bytea_output', 'hex'),
  ('statement_timeout', '0'), ('lock_timeout', '0'), ('idle_in_transaction_session_timeout', '0'),
  ('idle_session_timeout', '0'), ('transaction_timeout', '0'), ('default_transaction_read_only', 'off'),
  ('default_transaction_isolation', 'read committed'), ('row_security', 'off'), ('synchronous_commit', 'local'),
  ('jit', 'off'), ('max_parallel_workers_per_gather', '0'), ('synchronize_seqscans', 'off'),
  ('tcp_keepalives_idle', '10'), ('tcp_keepalives_interval', '5'), ('tcp_keepalives_count', '4')
) settings(name, value) WHERE pg_catalog.current_setting(name, true) IS NOT NULL)";

// libpq continues a message with advice in indented lines.
std::string without_advice(const std::string& message) {
    return to_utf8(std::string(trim(message.substr(0, message.find_first_of("\t\n")))));
}

}  // namespace

// Anybody may read the steward's reports, so the details are left out: they can quote rows.
Error Session::explain(Error error) const {
    const std::string& told = connection_->server_error().text;
    if (!told.empty()) error.message = told;
    if (!connection_->ok() && error.code == ErrorCode::failed) error.code = ErrorCode::unavailable;
    error.message = without_advice(error.message);
    return with_context(std::move(error), place_);
}

Async<sql::Table> Session::query(std::string sql, Duration patience) {
    auto answer = co_await connection_->query(std::move(sql), std::min(after(patience), deadline_));
    if (!answer) co_return std::unexpected(explain(std::move(answer).error()));
    co_return answer;
}

Async<void> Session::run(std::string sql, Duration patience) {
    PGHERD_CO_CHECK(co_await query(std::move(sql), patience));
    co_return Status{};
}

Async<std::vector<std::string>> Session::column(std::string sql, Duration patience) {
    PGHERD_CO_TRY(sql::Table table, co_await query(std::move(sql), patience));
    std::vector<std::string> values;
    for (auto& row : table.rows) values.push_back(std::move(row.at(0)).value_or(""));
    co_return values;
}

Async<std::string> Session::value(std::string sql, Duration patience) {
    PGHERD_CO_TRY(auto values, co_await column(std::move(sql), patience));
    co_return values.empty() ? "" : std::move(values.front());
}

Async<void> Session::copy_from(Session& source, std::string copy_out, std::string copy_in,
                               std::function<void(std::size_t)> copied) {
    sql::CopyRelay relay(*source.connection_, *connection_, std::move(copied));
    Status done = co_await relay.run(std::move(copy_out), std::move(copy_in), deadline_);
    if (done) co_return done;
    if (!source.connection_->server_error().text.empty())
        co_return std::unexpected(source.explain(done.error()));
    if (!connection_->server_error().text.empty()) co_return std::unexpected(explain(done.error()));
    co_return fail(done.error().code, without_advice(done.error().message));
}

Async<void> Session::terminate(std::string condition) {
    const Instant deadline = after(std::chrono::seconds(10));
    while (true) {
        PGHERD_CO_TRY(const auto left,
                      co_await column(fmt::format("SELECT pid, pg_terminate_backend(pid) FROM "
                                                  "pg_stat_activity WHERE pid <> pg_backend_pid() AND ({})",
                                                  condition)));
        if (left.empty()) co_return Status{};
        if (boottime_now() > deadline)
            co_return fail(ErrorCode::timeout,
                           fmt::format("{}: process {} does not end", place_, left.front()));
        co_await pause_for(std::chrono::milliseconds(5));
    }
}

Result<sql::ConnectionParameters> source_parameters(const api::ImportSource& source) {
    constexpr std::string_view kExample =
        "\"host=db.example.com user=admin dbname=shop\" or \"postgresql://admin@db.example.com/shop\"";
    // libpq's message can quote a password.
    auto parameters = sql::parse_connection_string(std::string(trim(source.connection)));
    if (!parameters)
        return invalid(fmt::format("the source is not a connection string, such as {}", kExample));
    if ((!parameters->contains("host") && !parameters->contains("hostaddr")) || !parameters->contains("user"))
        return invalid(fmt::format("the source must name a host and a user, as in {}", kExample));
    for (const char* key : {"service", "sslpassword", "replication"})
        if (parameters->contains(key))
            return invalid(fmt::format("the source cannot have the parameter {}", key));
    if (!source.password.empty()) (*parameters)["password"] = source.password;
    if ((*parameters)["host"].contains(',')) parameters->emplace("target_session_attrs", "primary");
    parameters->insert({{"connect_timeout", "10"},
                        {"keepalives_idle", "5"},
                        {"keepalives_interval", "2"},
                        {"keepalives_count", "5"},
                        {"tcp_user_timeout", "15000"},
                        {"gssencmode", "disable"}});
    for (const char* key : {"application_name", "client_encoding"}) parameters->erase(key);
    return parameters;
}

std::string address_of(sql::ConnectionParameters parameters) {
    parameters.emplace("port", "5432");
    return fmt::format("{}:{}", parameters[parameters["host"].empty() ? "hostaddr" : "host"],
                       parameters["port"]);
}

Result<sql::ConnectionParameters> Sides::source_login(const std::string& database) const {
    PGHERD_TRY(sql::ConnectionParameters parameters, source_parameters(source_));
    parameters["dbname"] = database;
    return parameters;
}

// Both sides have the same encoding, so text is passed on as bytes.
Async<Session> Sides::open_source(std::string database, bool replication) const {
    PGHERD_CO_TRY(sql::ConnectionParameters parameters, source_login(database));
    parameters["application_name"] = application_;
    parameters["client_encoding"] = "SQL_ASCII";
    if (replication) parameters["replication"] = "database";
    auto connection = co_await sql::Connection::open(std::move(parameters), after(kLoginTime));
    if (!connection) {
        connection.error().message = without_advice(connection.error().message);
        co_return std::unexpected(with_context(std::move(connection).error(), kOnSource));
    }
    Session session(std::move(*connection), kOnSource);
    PGHERD_CO_CHECK(co_await session.run(kSessionSettings));
    co_return session;
}

Async<Session> Sides::source(std::string database) const {
    return open_source(std::move(database), false);
}

Async<Session> Sides::sender(std::string database) const {
    return open_source(std::move(database), true);
}

Async<Session> Sides::cluster(std::string database) const {
    auto connection = co_await tools_.connect(std::move(database), after(kLoginTime), application_);
    if (!connection) co_return std::unexpected(with_context(std::move(connection).error(), kInCluster));
    Session session(std::move(*connection), kInCluster);
    PGHERD_CO_CHECK(
        co_await session.run(std::string(kSessionSettings) + "; SET session_replication_role = replica"));
    co_return session;
}

}  // namespace pgherd::importing
