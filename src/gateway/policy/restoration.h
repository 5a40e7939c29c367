// Rebuilds a session on another server, reads it back there, and compares it with the original.
//
// At first it sets only what the session has set itself. If other parameters turn out to differ, because a
// default has been altered or the servers read statements differently, it starts over and sets those too.
//
// Most of this can be done on a standby, while the original is still in use. The copy then needs only the
// changes since.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "gateway/policy/session_state.h"

namespace pgherd::gateway {

class Restoration {
  public:
    enum class Goal : std::uint8_t { spare, takeover };
    // May be called again when it has finished.
    void begin(const SessionState& original, const StateQuery& query, Goal goal);

    // Nothing = the results below are final.
    std::optional<Batch> next_query() const;
    void take(const Batch& answered);

    const std::optional<Obstacle>& obstacle() const { return obstacle_; }
    // The new server has not come as far as the old one had: it is lagging, or commits were lost.
    bool lacks_position() const { return lacks_position_; }
    bool has_lost_unlogged_tables() const;
    // Drivers' statements that were invalid on either server.
    const std::set<std::string>& missing_statements() const { return missing_statements_; }

  private:
    enum class Stage : std::uint8_t { position, own_settings, all_settings, statements, channels, finished };

    bool is_needed(Stage stage) const;
    void advance_to(Stage stage);
    void set(Batch& batch, const std::string& name, const std::string& value, bool always) const;
    void carry_over(Batch& batch, const std::string& name) const;
    void add_settings(Batch& batch) const;
    void restore_timeout(Batch& batch) const;
    std::optional<Obstacle> check(const Batch& answered);
    std::optional<Obstacle> compare_settings(const Batch& answered);
    std::optional<Obstacle> compare_statements();

    SessionState original_;
    StateQuery query_;
    Goal goal_ = Goal::spare;
    Stage stage_ = Stage::finished;
    bool is_used_ = false;       // the copy is not a fresh session
    bool has_settings_ = false;  // they have been compared with those of `original_`
    std::set<std::string> differing_;
    std::vector<std::string> outdated_statements_;
    StatementTrials statements_{{}, StatementTrials::Action::prepare};
    std::string unlogged_epoch_;  // of the copy
    std::optional<Obstacle> obstacle_;
    bool lacks_position_ = false;
    std::set<std::string> missing_statements_;
};

}  // namespace pgherd::gateway
