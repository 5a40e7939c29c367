// What must never happen with two sites (docs/internals/ha.md).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "cluster/api/site_status.h"
#include "sim/judge.h"

namespace pgherd::sim {

class SiteJudge final : public Witness {
  public:
    // The first `members` servers are one site, and the rest the other. `strict`: within a site, every commit
    // waits for a standby.
    SiteJudge(VirtualClock& clock, int members, bool strict)
        : clock_(clock), members_(members), strict_(strict) {}
    void watch(std::vector<Server*> servers) { servers_ = std::move(servers); }

    void opened(Server& server) override;
    void acknowledged(Server& server, std::size_t place, int client, bool waited) override;
    void lost_connection(Server& /*server*/, int /*client*/) override {}
    void new_timeline(Server& server, Timeline timeline) override;
    void promoting(Server& /*server*/) override {}
    void went_back(Server& server) override;
    void exited(int member, const std::string& why) override;
    void violation(std::string_view invariant, std::string what) override;

    // Until then the second site may be a cluster of its own.
    void link() { linked_ = true; }
    // An operator has accepted the loss of this site's commits. `still_runs`: and that it may go on taking
    // some.
    void give_up(int site, bool still_runs);
    // The operator has read this status of the site, and fails over to it. No older commit may be lost than
    // it says.
    void consents(int site, const api::SiteStatus& status);
    // The operator then knows better than either status.
    void fails_over_on_both_sites() { on_both_sites_ = true; }
    // The sites agree again. `primary` must have every commit that was not given up.
    void at_rest(const Server& primary);

    int site_of(const Server& server) const { return server.member() / members_; }
    const std::optional<Violation>& found() const { return found_; }
    std::uint64_t acknowledged_count() const { return commits_.size(); }
    std::uint64_t lost_count() const { return lost_; }

  private:
    struct Commit {
        std::uint64_t id = 0;
        std::size_t place = 0;
        int site = 0;
        Instant at;
        bool lost = false;
        bool undone = false;  // by a restore
    };
    void check_alone(const Server& server);
    void check_commits(const Server& server);

    VirtualClock& clock_;
    int members_;
    bool strict_;
    std::vector<Server*> servers_;
    bool linked_ = false;
    std::optional<int> given_up_;
    bool may_split_ = false;
    bool on_both_sites_ = false;
    std::optional<Instant> kept_until_;  // as the status has said
    Instant restored_at_;
    std::vector<Commit> commits_;
    std::map<std::uint32_t, int> timelines_;
    std::uint64_t lost_ = 0;
    std::optional<Violation> found_;
};

}  // namespace pgherd::sim
