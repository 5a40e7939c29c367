// The three steps that make an upgraded instance. None changes the tables or the catalogs of the data
// directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "postgres/upgrade/catalogs.h"
#include "postgres/upgrade/census.h"
#include "postgres/upgrade/job.h"
#include "postgres/upgrade/obstacles.h"
#include "postgres/upgrade/own_archive.h"

namespace pgherd::postgres::upgrade {

// A private directory for the sockets of scratch servers, whose paths must be short. It is removed with this.
class SocketDirectory {
  public:
    explicit SocketDirectory(const Identity& identity);
    ~SocketDirectory();
    SocketDirectory(const SocketDirectory&) = delete;
    SocketDirectory(SocketDirectory&&) = delete;
    SocketDirectory& operator=(const SocketDirectory&) = delete;
    SocketDirectory& operator=(SocketDirectory&&) = delete;
    const std::string& path() const { return path_; }  // empty: it could not be made

  private:
    std::string path_;
};

struct RunningServer {
    std::string socket_dir;
    std::uint16_t port = 0;
    Survey survey;
    std::vector<Census> census;  // of the survey's databases
    OwnArchive archive;

    // The option --dbname for one of the survey's databases.
    std::string login(const Job& job, std::size_t database) const;
};

// What the conversion took in the rehearsal.
struct Trial {
    Duration duration{};
    std::uint64_t catalog_bytes = 0;  // that each standby will fetch
};

// The workspace has the files of pg_upgrade.h, whose servers listen in `sockets`.
//
// Makes an empty instance of the new version and lets pg_upgrade check it. A primary also runs convert() on a
// copy of its schema; a standby returns an empty Trial.
Async<Trial> rehearse(const Job& job, RunningServer server, std::string sockets);
// Upgrades the stopped primary into the instance of the rehearsal. `recheck` first gets a survey of the
// primary, which no client can change any more, and may refuse.
Async<Manifest> convert(const Job& job, std::string sockets, std::function<Async<void>(Survey)> recheck);
// Makes the upgraded instance of a stopped standby. Piece 0 of `fetch` is the leader's manifest.
Async<void> copy(const Job& job, SystemId system_id, std::function<Async<std::string>(std::size_t)> fetch);

}  // namespace pgherd::postgres::upgrade
