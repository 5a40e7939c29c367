// pgBackRest, as a program that this member runs. PostgreSQL runs it as well, to archive its WAL, and reads
// the same configuration file.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/care.h"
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

    // Writes the configuration file for these repositories. `hosts`: of all members. A repository whose
    // secrets cannot be read becomes unusable. That is an error only if it applies to all of them.
    Status configure(const BackupWish& wish, std::vector<std::string> hosts) const;
    static Status check_secrets(const RepositoryWish& repository);
    // Whether the configuration file names exactly the places of these repositories.
    bool is_configured_for(const BackupWish& wish) const;
    // The command comes first. Gives all that it has printed, unless `on_output` takes that piece by piece.
    // `variables` are added to its environment.
    Async<std::string> run(std::vector<std::string> arguments, Duration limit,
                           std::function<void(std::string_view)> on_output = {},
                           std::vector<std::string> variables = {}) const;
    // For `restore` and `expire`.
    Async<std::string> run_despite_invalid_pages(std::vector<std::string> arguments, Duration limit,
                                                 std::vector<std::string> variables = {}) const;
    // Fails unless it is installed, and new enough for this PostgreSQL (0 = any) and these repositories.
    Async<void> check_version(int major, BackupWish wish) const;
    // Puts a file into the archive. Unless it is a WAL segment, it replaces one with that name.
    Async<void> push(std::string file) const;
    // The same for any file from before a major upgrade, which pgBackRest must not compare with the data
    // directory. It still compares a WAL segment with the archive.
    Async<void> push_former(std::string file) const;
    // Pushes all WAL files that are ready, but does not mark them as archived. Its status files go to a
    // separate spool directory called `name`. `archiver_hangs`: it does not wait for the archiver's lock.
    Async<void> push_ahead(std::string name, bool archiver_hangs) const;
    // Removes its notes about archived files, and the files that it has fetched ahead.
    void clear_spool() const;
    // Why the last attempt to archive WAL has failed; empty = it has not, or there was none.
    std::string archive_trouble() const;
    // Otherwise it would answer from its notes when PostgreSQL asks it to archive this file again.
    Status forget_archived(const std::string& name) const;
    // The whole command line, for another process to run.
    std::vector<std::string> words(std::vector<std::string> arguments) const;

  private:
    std::string spool() const;
    const Tools& tools_;
    std::string stanza_;
    std::string configuration_;
};

// What `pgbackrest version` prints. Error: not_found, if it is not installed.
Async<std::string> pgbackrest_version();

// Whether a backup has failed because its WAL did not reach the repository in time.
inline bool is_archive_timeout(const Error& error) {
    return error.message.contains("was not archived");
}

}  // namespace pgherd::steward
