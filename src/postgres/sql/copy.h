// Streams a COPY from one session into another, without keeping more than a buffer of it in memory.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "postgres/sql/connection.h"

namespace pgherd::sql {

class CopyRelay {
  public:
    // `copied` gets the size of each piece that has been passed on.
    CopyRelay(Connection& from, Connection& to, std::function<void(std::size_t)> copied)
        : from_(from), to_(to), copied_(std::move(copied)) {}

    // `copy_out` ends in COPY … TO STDOUT, and `copy_in` in COPY … FROM STDIN. After an error, neither
    // session may be used again.
    Async<void> run(std::string copy_out, std::string copy_in, Instant deadline);

  private:
    static Async<void> begin(Connection& session, std::string statements, Instant deadline);
    Async<bool> receive(std::string& buffer, Instant deadline);
    Async<void> send(const std::string& buffer, Instant deadline);

    Connection& from_;
    Connection& to_;
    std::function<void(std::size_t)> copied_;
};

}  // namespace pgherd::sql
