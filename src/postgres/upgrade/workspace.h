// The directory `<data_dir>.upgrade`, which has all that an upgrade makes on a member.
//
// The upgraded instance is made in it, and shares the files of its tables with the data directory by hard
// links. Once it is complete and on disk, a note says so. Then the two can change places in one step, and
// back again as long as no server has run on the upgraded one.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/model/postgres_state.h"
#include "cluster/model/upgrade.h"
#include "lib/base/result.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres::upgrade {

// The sockets of scratch servers are in a directory whose path begins so. A file in the workspace names it,
// for the case that the agent is killed before it has removed it.
inline constexpr std::string_view kSocketsPrefix = "/tmp/pgherd-upgrade-";
inline constexpr std::string_view kSocketsNote = "sockets";

// Functions that take long, and throw std::filesystem's errors, are for with_files() of job.h.
class Workspace {
  public:
    explicit Workspace(std::string data_dir) : data_dir_(std::move(data_dir)), member_dir_(data_dir_) {}
    // For the rehearsal's copy of the schema. It lies inside this workspace, and has the same mark and log.
    Workspace for_trial() const;

    const std::string& data_dir() const { return data_dir_; }
    std::string root() const { return data_dir_ + ".upgrade"; }
    std::string path(std::string_view name) const { return root() + "/" + std::string(name); }
    // The upgraded instance, and after the exchange the former one.
    std::string beside() const { return path("data"); }
    // The directory with the dumped planner statistics. It is removed when their restore has ended.
    std::string statistics() const { return path("statistics"); }
    // In the environment of every process that an upgrade starts.
    std::string mark() const { return "PGHERD_UPGRADES=" + member_dir_; }
    // The log of the latest attempt. It outlives the workspace.
    std::string log() const { return member_dir_ + ".upgrade.log"; }

    // Nothing: no complete instance lies beside the data. `control` is that of the data directory.
    Result<std::optional<UpgradedData>> upgraded(const std::optional<ControlData>& control) const;
    Status note_complete(const Identity& identity, const ControlData& upgraded, SystemId former) const;
    Status exchange() const;
    // pg_upgrade takes pg_control from the former instance, so that nobody starts it. Here the agent sees to
    // that, and needs the way back.
    Status restore_control_file() const;

    // --- for with_files()
    // Fails if a tablespace has a directory of the version `to` already, which may be another cluster's.
    Status check_tablespaces(int to) const;
    // The same, and from now on discard() removes the directories of the version that the data does not have.
    Status claim_tablespaces(const Identity& identity, int from, int to) const;
    // Where pg_wal of the data is a link to another volume, the WAL of the upgraded instance moves there,
    // too.
    void place_wal(int to) const;
    Status sync() const;
    Status discard() const;

  private:
    std::string data_dir_;
    std::string member_dir_;  // the member's real data directory
};

// Of the directories that this version makes in a tablespace: "PG_18_".
std::string tablespace_prefix(int major);

}  // namespace pgherd::postgres::upgrade
