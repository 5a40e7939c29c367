// Whom the record `sync` named when this member last saw it: the leader and its synchronous standbys.
//
// One of them has every acknowledged commit. The names are kept on this member's disk, because a store that
// has lost its records no longer tells whom a new leader has to wait for (rule `wait-for-the-former-voters`).
// The text is a line that names the cluster, and a line for each member.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"

namespace pgherd::agent {

class KeptVoters {
  public:
    // `earlier`: the last text that an agent of this member has kept. `keep` gets each new one, and must not
    // wait for the disk.
    KeptVoters(std::string scope, std::string earlier, std::function<void(const std::string&)> keep)
        : scope_(std::move(scope)), text_(std::move(earlier)), keep_(std::move(keep)) {}

    const std::string& text() const { return text_; }
    void see(const ClusterView& view);
    // Nobody, if what was kept is about another cluster.
    std::vector<MemberName> of(const ClusterView& view) const;

  private:
    std::string heading(const ClusterView& view) const;

    std::string scope_;
    std::string text_;
    std::function<void(const std::string&)> keep_;
};

}  // namespace pgherd::agent
