// The three steps that make an upgraded instance. None changes the tables or the catalogs of the data
// directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "postgres/upgrade/catalogs.h"
#include "postgres/upgrade/job.h"
#include "postgres/upgrade/obstacles.h"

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
};

// The workspace has the files of pg_upgrade.h, whose servers listen in `sockets`.
//
// Makes an empty instance of the new version and lets pg_upgrade check it. On a primary the schema is also
// restored into a copy of it, which finds what the new version no longer understands.
Async<void> rehearse(const Job& job, RunningServer server, std::string sockets);
// Upgrades the stopped primary into the instance of the rehearsal.
Async<Manifest> convert(const Job& job, std::string sockets);
// Makes the upgraded instance of a stopped standby. Piece 0 of `fetch` is the leader's manifest.
Async<void> copy(const Job& job, SystemId system_id, std::function<Async<std::string>(std::size_t)> fetch);

}  // namespace pgherd::postgres::upgrade
