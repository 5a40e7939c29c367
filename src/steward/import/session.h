// The sessions of an import, on the source and in the cluster. Both sides print every value alike, and errors
// say which side has failed.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/api/import.h"
#include "steward/core/tools.h"

namespace pgherd::importing {

inline constexpr Duration kPatience = std::chrono::seconds(30);
// For statements whose time depends on the data. TCP keepalives end them if the link is cut.
inline constexpr Duration kNoLimit = Duration::max();

class Session {
  public:
    Session() = default;
    Session(std::unique_ptr<sql::Connection> connection, std::string_view place)
        : connection_(std::move(connection)), place_(place) {}

    bool ok() const { return connection_ && connection_->ok(); }
    sql::Connection& connection() { return *connection_; }
    // No statement may go on after this, whatever its patience.
    void limit_to(Instant deadline) { deadline_ = deadline; }

    // An error has the code `failed` only if the server has refused the statement.
    Async<sql::Table> query(std::string sql, Duration patience = kPatience);
    Async<void> run(std::string sql, Duration patience = kPatience);
    Async<std::vector<std::string>> column(std::string sql, Duration patience = kPatience);
    // Empty if there is no row.
    Async<std::string> value(std::string sql, Duration patience = kPatience);
    Async<void> copy_from(
        Session& source, std::string copy_out, std::string copy_in,
        std::function<void(std::size_t)> copied = [](std::size_t) {});
    // Terminates the other sessions that meet this condition on pg_stat_activity, and waits for their end.
    Async<void> terminate(std::string condition);

  private:
    Error explain(Error error) const;

    std::unique_ptr<sql::Connection> connection_;
    std::string_view place_;
    Instant deadline_ = Instant::max();
};

// Checks the connection string, and adds the password and the defaults of an import.
Result<sql::ConnectionParameters> source_parameters(const api::ImportSource& source);
std::string address_of(sql::ConnectionParameters parameters);

// Opens sessions that have one application name.
class Sides {
  public:
    Sides(const steward::Tools& tools, api::ImportSource source, std::string application)
        : tools_(tools), source_(std::move(source)), application_(std::move(application)) {}

    const std::string& application() const { return application_; }
    Result<sql::ConnectionParameters> source_login(const std::string& database) const;
    Async<Session> source(std::string database) const;
    // One that also takes the commands of the replication protocol.
    Async<Session> sender(std::string database) const;
    // The superuser's. It fires no triggers, as the source has already done that.
    Async<Session> cluster(std::string database = "postgres") const;

  private:
    Async<Session> open_source(std::string database, bool replication) const;

    const steward::Tools& tools_;
    api::ImportSource source_;
    std::string application_;
};

}  // namespace pgherd::importing
