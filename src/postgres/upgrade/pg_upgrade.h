// Runs pg_upgrade, and says in one line why it has failed.
#pragma once

#include <cstdint>
#include <functional>
#include <istream>
#include <string>
#include <string_view>

#include "postgres/upgrade/job.h"

namespace pgherd::postgres::upgrade {

// Files in the workspace, with which the servers of an upgrade are started.
inline constexpr std::string_view kFormerConf = "former.conf";
inline constexpr std::string_view kTargetConf = "target.conf";
inline constexpr std::uint16_t kScratchPort = 1;  // only in the name of a socket

// --check beside the server that runs on this port. `socket_dir` is for the scratch servers.
Async<void> check_beside_server(const Job& job, std::string socket_dir, std::uint16_t port);
// --link of the stopped server. Whatever the result, no server runs afterwards, and the data has its
// pg_control.
Async<void> link_stopped_server(const Job& job, std::string socket_dir);

// pg_upgrade's complaint with the gist of the files below `folder` that it refers to, which `read` gives.
std::string complaint_in(std::string_view output, const std::string& folder,
                         const std::function<std::string(const std::string&)>& read);
// 'the view s.v in database "d"', if this log of pg_upgrade's pg_restore ends with a statement that failed.
std::string rejected_object(std::istream& log);
// Tells the user to change `object`, which may be empty. `gist` has the server's error.
std::string schema_rejection(int major, const std::string& object, const std::string& gist);
// The lines of a log that tell of an error, or else its last ones, as one line.
std::string gist_of(std::string_view log);

}  // namespace pgherd::postgres::upgrade
