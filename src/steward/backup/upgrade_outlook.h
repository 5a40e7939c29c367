// Whether this member's pgBackRest could go on with each newer major version of PostgreSQL. The rehearsal of
// an upgrade asks for that, often just after somebody has installed a new pgBackRest.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/spec/care.h"
#include "lib/eventloop/watched_files.h"
#include "steward/core/duty.h"

namespace pgherd::steward {

class UpgradeOutlook {
  public:
    explicit UpgradeOutlook(EventLoop& loop) : program_(loop, [this] { news_->look_again(); }) {}

    // Runs pgBackRest only if its file is another one than before.
    asio::awaitable<void> renew(News& news, int major, BackupWish wish);
    void show(api::DutyReport& shown) const;

  private:
    WatchedFiles program_;
    News* news_ = nullptr;
    std::string stamp_;
    Result<std::string> version_;
    std::optional<std::map<std::string, std::string>>
        obstacles_;  // by major version; an empty text if there is none
};

}  // namespace pgherd::steward
