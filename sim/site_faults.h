// The faults of a run with two sites. Each ends by itself, or at heal().
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "sim/member.h"

namespace pgherd::sim {

class SiteFaults {
  public:
    SiteFaults(World& world, std::vector<std::unique_ptr<Member>>& members,
               std::array<StoreHealth, 2>& stores, Dice dice)
        : world_(world), members_(members), stores_(stores), dice_(dice) {}

    // One fault, at this member, at its site, or on the link.
    void strike(int member);
    void cut_link();
    void cut_from_own_site(int member);
    void power_off(int site);
    // Everything, or all but the link.
    void heal(bool link_too = true);

  private:
    int per_site() const { return static_cast<int>(members_.size()) / 2; }
    void for_a_while(std::function<void()> end);
    void cut_between(int from_site, bool cut);
    void cut_within_site(int member, bool cut);
    void strike_store(int member);

    World& world_;
    std::vector<std::unique_ptr<Member>>& members_;
    std::array<StoreHealth, 2>& stores_;
    Dice dice_;
    std::array<int, 2> cuts_{};  // of the link, by the site that sends
    std::optional<int> cut_off_;
    int healings_ = 0;
};

}  // namespace pgherd::sim
