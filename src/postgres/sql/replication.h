// The receiving end of logical replication, as in PostgreSQL's manual under "Streaming Replication Protocol".
//
// It reports what it has received, and never what it has flushed. So the slot does not advance, and the
// server cannot take it for a synchronous standby.
#pragma once

#include <optional>
#include <string>

#include "lib/base/lsn.h"
#include "postgres/sql/connection.h"

namespace pgherd::sql {

class ReplicationReader {
  public:
    struct Message {
        std::string data;  // of the output plugin; empty for a keepalive
        Lsn position;      // of a keepalive: all transactions that committed before it have been sent
    };

    // The session can do nothing else afterwards.
    explicit ReplicationReader(Connection& sender) : sender_(sender) {}

    // `command` is START_REPLICATION.
    Async<void> start(std::string command, Instant deadline);
    // None if nothing has arrived by the deadline, which may have passed.
    Async<std::optional<Message>> next(Instant deadline);

  private:
    Async<void> acknowledge(Lsn position);

    Connection& sender_;
};

}  // namespace pgherd::sql
