// pgBackRest, as a program that this member runs. PostgreSQL runs it as well, to archive its WAL, and reads
// the same configuration file.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "postgres/backups/catalog.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class PgBackRest {
  public:
    explicit PgBackRest(const Tools& tools)
        : PgBackRest(tools, tools.settings.agent.scope, configuration_file(tools.settings)) {}
    // For the backups of another cluster, with a configuration file of its own.
    PgBackRest(const Tools& tools, std::string stanza, std::string configuration)
        : tools_(tools), stanza_(std::move(stanza)), configuration_(std::move(configuration)) {}

    // Where the program is; only its name if it is nowhere.
    static std::string program();
    const std::string& stanza() const { return stanza_; }
    static std::string configuration_file(const Settings& settings);
    static std::string session_settings(const AgentConfig& agent);  // its PGOPTIONS
    // Where PostgreSQL listens: its lock file says so, and the configuration as long as it does not run.
    static std::string socket_directory(const PostgresConfig& postgres);

    // Writes the configuration file for these repositories. `hosts`: of all members. Errors name the file
    // with a secret that cannot be read.
    Status configure(const BackupWish& wish, std::vector<std::string> hosts) const;
    // The command comes first. Gives what it has printed; `on_output` gets that piece by piece.
    Async<std::string> run(std::vector<std::string> arguments, Duration limit,
                           std::function<void(std::string_view)> on_output = {}) const;
    Async<void> is_installed() const;
    Async<care::Inventory> inventory() const;
    // The last WAL file that was thrown away because the repository was away for too long; empty = none.
    std::string lost_wal() const;
    // Why the last attempt to archive WAL has failed; empty = it has not, or there was none.
    std::string archive_trouble() const;
    // For a command line of the shell in a parameter of PostgreSQL: "pgbackrest … archive-get".
    std::string command(std::vector<std::string> arguments) const;

  private:
    std::vector<std::string> words(std::vector<std::string> arguments) const;
    const Tools& tools_;
    std::string stanza_;
    std::string configuration_;
};

}  // namespace pgherd::steward
