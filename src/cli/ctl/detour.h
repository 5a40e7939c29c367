// The way to members in containers whose published addresses cannot be reached from here.
#pragma once

#include <string>
#include <vector>

#include "cli/ctl/log_readers.h"
#include "cli/ctl/remote.h"

namespace pgherd::ctl {

class Detour {
  public:
    virtual ~Detour() = default;
    // As Remote::call.
    virtual Result<HttpClientResponse> call(const Member& member, const api::Request& call) = 0;
    // Gives `member` an address at which its PostgreSQL answers, and `login` the options of TLS for it. Both
    // stay good if this process becomes another program.
    virtual Status lead_to_postgres(const ClusterView& view, Member& member, Credentials& login) = 0;
    // Those that have a log, whether the store knows them or not.
    virtual std::vector<std::string> members() const = 0;
    // What a service of the member's supervisor has written, in the form of the supervisor's files.
    virtual ReadLines service_reader(const std::string& member, const std::string& service) = 0;
};

}  // namespace pgherd::ctl
