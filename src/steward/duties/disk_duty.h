// Looks after the volumes of the data directory, the WAL and the tablespaces: says how full they are and
// whether they accept writes, rotates pgBackRest's logs, and
// keeps the reserve (steward/policy/disk.h) as the file `disk.reserve` in the steward's directory.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/eventloop/worker.h"
#include "steward/core/duty.h"
#include "steward/core/tools.h"
#include "steward/duties/volumes.h"

namespace pgherd::steward {

class DiskDuty : public Duty {
  public:
    explicit DiskDuty(const Tools& tools) : tools_(tools), worker_(tools.loop, "disk", 1) {}

    std::string_view name() const override { return "disk"; }
    Async<Report> attend(News& news) override;
    void show_metrics(Exposition& out) const override;

  private:
    std::string reserve_path() const;
    void read_volumes();
    Async<void> probe_volumes();
    Async<void> rotate_backup_logs();
    Async<void> look_after_reserve(const Situation& situation);
    Report report(std::int64_t wished) const;

    const Tools& tools_;
    Worker worker_;  // a disk that hangs holds up nobody else
    VolumesSeen seen_;
    std::map<dev_t, std::vector<care::Reading>> readings_;
    std::optional<Instant> full_since_;  // the volume of the data directory
    bool released_ = false;              // the whole reserve, and the server has not been a primary since
    std::optional<postgres::Identity> identity_;
    std::optional<Instant> probed_;
    std::map<std::string, std::string> faults_;  // of the last probe, by directory
    std::string probing_;                        // the directory of a probe that has not returned
};

}  // namespace pgherd::steward
