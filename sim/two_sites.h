// Two sites of real agents, each with a store of its own. The second site copies the first, and clients write
// all the time. What an operator then does to them is in site_changes.cc.
#pragma once

#include <array>
#include <functional>

#include "cluster/api/site_status.h"
#include "sim/run.h"
#include "sim/site_faults.h"
#include "sim/site_judge.h"
#include "sim/store/sim_store.h"

namespace pgherd::sim {

inline constexpr auto kSiteNames = std::to_array({"paris", "lyon"});

struct SitesShape {
    int members = 2;  // of each site
    bool strict = true;
    bool joins = false;  // the second site is a cluster of its own at first
    JsonObject dcs;
};

class TwoSites {
  public:
    explicit TwoSites(const RunOptions& options);
    // Links the sites, and calls `change` a few times and `last` once. Each begins and ends with the sites at
    // rest.
    RunResult go(const std::function<void()>& change, const std::function<void()>& last);

    Dice& dice() { return dice_; }
    SiteJudge& judge() { return judge_; }
    SiteFaults& faults() { return faults_; }
    Member& member(int number) { return *members_.at(number); }
    int members_per_site() const { return shape_.members; }

    void run_for(Duration length);
    // Tries once a second.
    bool within(Duration patience, const std::function<bool()>& done);
    // The answer, if its status is 200.
    std::optional<std::string> ask_member(int member, const std::string& method, const std::string& path,
                                          const std::string& body = {});
    // The first such answer from a member of the site.
    std::optional<std::string> ask(int site, const std::string& method, const std::string& path,
                                   const std::string& body = {});
    // As the leader of the site tells it.
    std::optional<api::SiteStatus> status(int site);
    Server* primary() const;
    bool takes_writes(int site) const;

    // So many faults may strike at the next steps of a change.
    void strike_at_steps(int faults) { strikes_left_ = faults; }
    void heal(bool link_too = true);
    void come_to_rest();

  private:
    struct Site {
        explicit Site(VirtualClock& clock, Dice forked)
            : server(clock), dice(forked), store(server, clock, dice) {}
        StoreServer server;
        Dice dice;
        SimStore store;
        Member::Settings settings;
    };

    ha::Decision decide(const ha::Observation& seen, const ha::Memory& memory);
    void write();
    const char* restless();
    void discard_kept_commits();
    void start_site(int site);
    void link();

    RunOptions options_;
    Dice dice_;
    SitesShape shape_;
    VirtualClock clock_;
    Trace trace_;
    Network network_;
    SiteJudge judge_;
    World world_;
    std::array<Site, 2> sites_;
    std::array<StoreHealth, 2> health_;
    std::vector<std::unique_ptr<Member>> members_;
    SiteFaults faults_;
    RunResult result_;
    int strikes_left_ = 0;
    std::map<MemberName, std::string_view> last_rules_;
    Instant last_step_;  // of a change of sites
    std::uint64_t last_value_ = 0;
};

}  // namespace pgherd::sim
