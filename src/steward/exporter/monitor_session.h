// The exporter's one lasting session, and the count of all connections that monitoring has on the server.
//
// The session lasts so that there are still figures when applications have used up the connections, which is
// when they are needed most. postgres_exporter keeps a second one. The third is for whoever has asked
// make_room(): a new login, a visit to a database, or a scrape of a newer postgres_exporter.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "postgres/sql/connection.h"

namespace pgherd::exporter {

// The application_name of all sessions of monitoring.
inline constexpr const char* kApplicationName = "pgherd exporter";
// The `options` of these sessions, with a timeout for their statements.
std::string monitor_settings(std::string_view statement_timeout);

class MonitorSession {
  public:
    explicit MonitorSession(sql::ConnectionParameters parameters);

    // Afterwards there is a session that answers. One that is older than some seconds is replaced, so that it
    // cannot hide that logins fail.
    Async<void> renew();
    // Waits until monitoring has two connections at most. Gives whether the server has one to spare.
    Async<bool> make_room();
    Async<sql::Table> query(std::string sql, std::vector<std::string> parameters = {});
    // A session in a user's database. The name is never read as a connection string.
    Async<std::unique_ptr<sql::Connection>> enter(std::string database, std::string encoding,
                                                  Instant deadline) const;

    bool ok() const { return connection_ && connection_->ok(); }
    int major() const { return major_; }

  private:
    sql::ConnectionParameters parameters_;
    std::unique_ptr<sql::Connection> connection_;
    Instant opened_;
    int major_ = 0;
};

}  // namespace pgherd::exporter
