// What people ask of a duty with `pgherd ctl`, and what has become of it.
//
// Orders are kept in a file, so a steward that is restarted goes on with them. It does so only beside the
// same PostgreSQL process: nobody expects a restore to begin when a machine comes back a week later.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "steward/core/situation.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class Orders {
  public:
    // `changed` is called when there is something new for people.
    Orders(const Tools& tools, std::string_view duty, std::function<void()> changed);

    // Notes what is new for this duty. An order that was noted before is not noted again. An order to
    // `cancel` ends one that waits, and marks one that runs.
    void take(const Situation& now);
    // The first one by its id that waits, and for which `wanted` holds.
    std::optional<std::string> next(const std::function<bool(const JsonObject&)>& wanted = {}) const;
    const JsonObject& wish(const std::string& id) const { return orders_.at(id).wish; }
    bool is_cancelled(const std::string& id) const { return orders_.at(id).cancelled; }
    void running(const std::string& id, std::string text) { tell(id, "running", std::move(text)); }
    // From now on the order cannot be cancelled, and is handed to the next steward in any case. That one
    // finds the note in its wish, under "committed".
    Status commit(const std::string& id, JsonObject note);
    void ended(const std::string& id, const Result<std::string>& how);
    // Tells those that wait why they do.
    void explain(const std::string& why);
    // None of those that wait can be carried out now.
    void refuse(const std::string& why);
    void show(JsonObject& shown) const;

  private:
    struct Order {
        JsonObject wish;
        std::string state;  // "waiting", "running", "done", "failed"
        std::string text;
        std::string server;         // the PostgreSQL process beside which it has begun
        std::int64_t restarts = 0;  // of the steward since then
        bool cancelled = false;

        bool is_open() const { return state == "waiting" || state == "running"; }
        bool is_committed() const { return wish.contains("committed"); }
    };
    void cancel(const std::string& id);
    void tell(const std::string& id, std::string_view state, std::string text);
    void resume(Order& order) const;
    std::string server() const;
    std::string file() const;
    Status keep() const;

    const Tools& tools_;
    std::string duty_;
    std::function<void()> changed_;
    std::map<std::string, Order> orders_;  // by their ids
};

inline constexpr std::string_view kCancelled = "it was cancelled, and has changed nothing";

}  // namespace pgherd::steward
