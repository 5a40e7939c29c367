// What the functions, policies and views of a database can do to a session without the client's SQL showing
// it: which custom parameters they name, which of them leave state that cannot be read back, and which lead
// to unlogged tables.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "gateway/policy/obstacle.h"
#include "gateway/protocol/batch.h"
#include "gateway/protocol/clues.h"

namespace pgherd::gateway {

class StoredCode {
  public:
    // It is read in up to three round trips. Nothing = it is complete. `settings`: for Batch::begin().
    std::optional<Batch> next_query(std::vector<std::string> settings = {}) const;
    std::expected<void, Obstacle> take(const Batch& answered);

    // For a session whose own SQL had these clues.
    std::optional<Obstacle> obstacle_for(const Clues& session) const;
    // What keeps it from moving to a server that has emptied the unlogged tables.
    std::optional<Obstacle> unlogged_use(const Clues& session) const;

    // Of custom parameters, in the server's encoding.
    const std::set<std::string>& names() const { return names_; }
    // All words that may lead to an unlogged table. Null if there is no such table.
    const std::shared_ptr<const Words>& unlogged_words() const { return unlogged_words_; }

  private:
    enum class Stage : std::uint8_t { suspects, uses, complete };
    // For each word, the name of an object that it stands for.
    using Objects = std::map<std::string, std::string>;

    void take_suspects(const std::vector<Batch::Row>& rows);
    void take_uses(const std::vector<Batch::Row>& rows);

    Stage stage_ = Stage::suspects;
    bool may_read_pg_proc_ = true;
    std::set<std::string> names_;
    api::SessionLoss loss_ = api::SessionLoss::unreadable_state;
    Objects suspects_;                 // functions that leave such state, and then all that may call them
    std::optional<Obstacle> for_all_;  // a trigger, a view or the like may call one in any session
    Objects unlogged_;                 // those tables and sequences, and then all that may use them
    std::shared_ptr<const Words> unlogged_words_;
};

}  // namespace pgherd::gateway
