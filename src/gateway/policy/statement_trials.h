// Describes a session's prepared statements, or prepares and describes them on another server.
//
// A statement may be valid only under a search_path or a role that the session takes on for each transaction.
// So those that fail are tried again under other ones. The server analyzes a statement anew when the client
// runs it under its own, and refuses to change the type of its result.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "gateway/policy/obstacle.h"
#include "gateway/protocol/batch.h"

namespace pgherd::gateway {

struct Statement {
    std::string name;
    std::string text;
    bool from_sql = false;  // made by PREPARE
    TypeList parameter_types = {};
    TypeList result_types = {};
};
Obstacle unrestorable(const Statement& statement);

class StatementTrials {
  public:
    enum class Action : std::uint8_t { describe, prepare };
    StatementTrials(std::vector<Statement> statements, Action action)
        : failed_(std::move(statements)), action_(action) {}

    bool finished() const { return failed_.empty() || (contexts_.empty() && knows_contexts_); }
    void append_to(Batch& batch) const;
    // The steps that append_to() has added come first.
    void take(std::span<const Batch::Step> steps);

    // With the types that the server has described.
    const std::vector<Statement>& valid() const { return valid_; }
    const std::vector<Statement>& failed() const { return failed_; }

  private:
    using Context = std::vector<std::string>;  // for Batch::begin()

    std::vector<Statement> failed_;
    std::vector<Statement> valid_;
    Action action_;
    std::vector<Context> contexts_{Context()};  // those that are left, the next one last
    bool knows_contexts_ = false;
};

}  // namespace pgherd::gateway
