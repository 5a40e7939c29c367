// What people ask of a duty with `pgherd ctl`, and what has become of it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "steward/core/situation.h"

namespace pgherd::steward {

class Orders {
  public:
    // `changed` is called when there is something new for people.
    Orders(std::string_view duty, std::function<void()> changed)
        : duty_(duty), changed_(std::move(changed)) {}

    // Notes what is new for this duty. An order that was noted before is not noted again.
    void take(const Situation& now);
    // The first one by its id that waits, and for which `wanted` holds.
    std::optional<std::string> next(const std::function<bool(const JsonObject&)>& wanted = {}) const;
    const JsonObject& wish(const std::string& id) const { return orders_.at(id).wish; }
    void running(const std::string& id, std::string text) { tell(id, "running", std::move(text)); }
    void ended(const std::string& id, const Result<std::string>& how);
    // None of those that wait can be carried out now.
    void refuse(const std::string& why);
    void show(JsonObject& shown) const;

  private:
    struct Order {
        JsonObject wish;
        std::string state;  // "waiting", "running", "done", "failed"
        std::string text;
    };
    void tell(const std::string& id, std::string_view state, std::string text);

    std::string duty_;
    std::function<void()> changed_;
    std::map<std::string, Order> orders_;  // by their ids
};

}  // namespace pgherd::steward
