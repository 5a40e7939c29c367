// Which of the users' commands (postgresql.callbacks) is due. They move addresses and register services, so
// they are called when and how Patroni calls them: by what has become of PostgreSQL, not by what was done.
#pragma once

#include <optional>
#include <string_view>

#include "cluster/model/member.h"
#include "lib/base/time.h"

namespace pgherd::agent {

// PostgreSQL as the callbacks know it.
struct ServerLook {
    // It serves: it answers, and a primary among them has the right to be one.
    bool serves = false;
    bool down = false;
    Role role = Role::replica;        // of this member
    bool leads = false;               // this member has the lock
    std::optional<WallTime> started;  // when its postmaster was started
    bool was_stopped = false;         // it is down because this agent has stopped it …
    bool hands_over = false;          // … so that another member can lead
    bool was_restarted = false;       // the latest operation was a restart
};

struct Callback {
    std::string_view event;  // "on_start", …
    Role role;
    bool operator==(const Callback&) const = default;
};

class Callbacks {
  public:
    // At most one command is due after a change.
    std::optional<Callback> due(const ServerLook& now);

  private:
    std::optional<Callback> of_a_server(const ServerLook& now) const;
    std::optional<Callback> without_a_server(const ServerLook& now) const;

    // What the users' commands were told last.
    std::optional<Role> role_;
    std::optional<WallTime> started_;
    bool up_ = false;

    // The successor may lead, and the hand-over be done, before PostgreSQL has ended here.
    bool hands_over_ = false;
};

}  // namespace pgherd::agent
