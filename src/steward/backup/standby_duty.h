// Helps a standby that needs WAL which the primary or the standby leader lacks (steward/policy/standby.h).
#pragma once

#include <filesystem>
#include <string>

#include "steward/core/duty.h"
#include "steward/core/tools.h"
#include "steward/policy/standby.h"

namespace pgherd::steward {

class StandbyDuty : public Duty {
  public:
    explicit StandbyDuty(const Tools& tools) : tools_(tools) {}

    std::string_view name() const override { return "standby"; }
    Async<Report> attend(News& news) override;

  private:
    // The WAL file that PostgreSQL asks for in vain, and when it was first and last seen to do so.
    struct Missed {
        std::string file;
        std::filesystem::file_time_type first, last;
    };

    Result<Report> feed_replica_site(const Situation& now, const api::ClusterMember& self);
    Status make_place() const;
    void look_for_missed();
    Async<std::string> oldest_wal(const api::ClusterMember& leader) const;
    Status permit(bool fetch) const;

    const Tools& tools_;
    Missed missed_;
    Instant silent_since_ = Instant::max();  // the leader of a replica site has not streamed since then
};

}  // namespace pgherd::steward
