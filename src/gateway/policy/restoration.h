// Rebuilds a session on another server, reads it back there, and compares it with the original.
//
// At first it sets only what the session has set itself. If other parameters turn out to differ, because a
// default has been altered or the servers are configured differently, it starts over and sets those too.
// The prepared statements come last.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "gateway/policy/session_state.h"

namespace pgherd::gateway {

class Restoration {
  public:
    // Both outlive it.
    Restoration(const SessionState& original, const StateQuery& query)
        : original_(original),
          query_(query),
          statements_(original.statements, StatementTrials::Action::prepare) {}

    // Nothing = the results below are final.
    std::optional<Batch> next_query() const;
    void take(const Batch& answered);

    const std::optional<Obstacle>& obstacle() const { return obstacle_; }
    // The new server has not come as far as the old one had: it is lagging, or commits were lost.
    bool lacks_position() const { return lacks_position_; }
    bool has_lost_unlogged_tables() const { return has_lost_unlogged_tables_; }
    // Drivers' statements that were invalid on either server.
    const std::set<std::string>& missing_statements() const { return missing_statements_; }

  private:
    enum class Stage : std::uint8_t { own_settings, all_settings, statements, finished };

    void set(Batch& batch, const std::string& name, const std::string& value, bool always) const;
    void add_settings(Batch& batch) const;
    void restore_timeout(Batch& batch) const;
    std::optional<Obstacle> compare(const Batch& answered);
    std::optional<Obstacle> compare_statements();

    const SessionState& original_;
    const StateQuery& query_;
    std::set<std::string> differing_;  // parameters, in the first attempt
    Stage stage_ = Stage::own_settings;
    StatementTrials statements_;
    std::optional<Obstacle> obstacle_;
    bool lacks_position_ = false;
    bool has_lost_unlogged_tables_ = false;
    std::set<std::string> missing_statements_;
};

}  // namespace pgherd::gateway
