// What duties work with. It all outlives them.
#pragma once

#include <functional>

#include "cluster/api/cluster_status.h"
#include "lib/eventloop/loop.h"
#include "lib/ports/log.h"
#include "postgres/host/identity.h"
#include "postgres/sql/connection.h"
#include "steward/core/agent_api.h"
#include "steward/core/settings.h"

namespace pgherd::steward {

struct Tools {
    EventLoop& loop;
    Log& log;
    const Settings& settings;
    AgentApi& agent;
    // Has all duties called again, after a change that the situation does not show.
    std::function<void()> look_again = [] {};

    const std::string& data_dir() const { return settings.agent.postgres.data_dir; }
    // The user that PostgreSQL runs as.
    Result<postgres::Identity> identity() const {
        return postgres::find_identity(settings.agent.postgres.run_as);
    }
    // These are postgres::make_directory() and postgres::write_file() for that user.
    Status make_directory(const std::string& path) const;
    Status write_file(const std::string& path, std::string_view content, Sync sync = Sync::now) const;

    // The major version of this member's data, which an upgrade changes while the steward runs. 0 while there
    // is no data.
    int data_major() const;
    bool is_upgraded_from(int major) const { return major != 0 && data_major() > major; }
    // Where this member's own server listens: `host`, which may be a directory, and `port`. Error:
    // unavailable, while it does not run.
    Result<sql::ConnectionParameters> server_address() const;
    // What libpq needs for connect(). It has no password, so a child process may get it as an argument.
    Result<sql::ConnectionParameters> superuser_login(std::string database,
                                                      std::string application_name) const;
    // A session of the superuser on this member's own server. It does not matter here whether that is the
    // primary.
    Async<std::unique_ptr<sql::Connection>> connect(std::string database, Instant deadline,
                                                    std::string application_name = "pgherd steward") const;
    // Runs one statement in such a session of the database postgres. `patience` includes the login.
    Async<sql::Table> query(std::string sql, Duration patience) const;
    // What libpq needs to log in to another member's server as one of the agent's users.
    sql::ConnectionParameters login_at(const api::ClusterMember& peer, const Credentials& user,
                                       std::string database) const;
};

// Tools::connect() for other processes of the member.
Async<std::unique_ptr<sql::Connection>> connect_as_superuser(const AgentConfig& agent, std::string database,
                                                             Instant deadline, std::string application_name);

// The path of this executable, even if the file has been replaced since the process started.
std::string own_program();
// The process ID and the start time of the server that runs in this directory. Empty if none does.
std::string server_instance(const std::string& data_dir);

}  // namespace pgherd::steward
