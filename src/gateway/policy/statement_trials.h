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
    bool operator==(const Statement&) const = default;
};
Obstacle unrestorable(const Statement& statement);

class StatementTrials {
  public:
    enum class Action : std::uint8_t { describe, prepare };
    // `settings`: for Batch::begin().
    StatementTrials(std::vector<Statement> statements, Action action, std::vector<std::string> settings = {})
        : untried_(std::move(statements)),
          action_(action),
          settings_(std::move(settings)),
          contexts_{settings_} {}

    bool finished() const { return timed_out_ || (untried_.empty() && !needs_contexts()); }
    void append_to(Batch& batch) const;
    // The steps that append_to() has added come first.
    void take(std::span<const Batch::Step> steps);

    // With the types that the server has described.
    const std::vector<Statement>& valid() const { return valid_; }
    const std::vector<Statement>& failed() const { return failed_; }
    // Some trial has timed out, so a failure does not mean that the statement is invalid.
    bool has_timed_out() const { return timed_out_; }

  private:
    using Context = std::vector<std::string>;  // for Batch::begin()

    bool needs_contexts() const { return untried_.empty() && !failed_.empty() && !knows_contexts_; }
    std::size_t batch_size() const;

    std::vector<Statement> untried_;  // in the current context
    std::vector<Statement> failed_;
    std::vector<Statement> valid_;
    Action action_;
    Context settings_;
    std::vector<Context> contexts_;  // those that are left, the next one last
    bool knows_contexts_ = false;
    bool timed_out_ = false;
};

}  // namespace pgherd::gateway
