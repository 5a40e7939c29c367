// Runs many statements with parameters in one round trip. Each distinct text is prepared once.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "postgres/sql/connection.h"

namespace pgherd::sql {

class Pipeline {
  public:
    // No more may be added before run(), or the server's answers could fill the socket and block it.
    static constexpr std::size_t kMostStatements = 1000;

    struct Outcome {
        std::vector<std::uint64_t> rows;  // that each statement has affected, up to the first refused one
        Status refusal;
    };

    // Only one pipeline may ever use a session.
    explicit Pipeline(Connection& session) : session_(session) {}

    // The session can do nothing else between the first of these and run().
    Status add(const std::string& sql, const std::vector<std::optional<std::string>>& values);
    // After a refusal the session can go on, but the pipeline cannot.
    Async<Outcome> run(Instant deadline);

  private:
    Connection& session_;
    std::unordered_map<std::string, std::string> names_;  // of the prepared statements
    std::vector<bool> executes_;                          // for each pending command; otherwise it prepares
};

}  // namespace pgherd::sql
