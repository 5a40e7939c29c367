// A set of timelines of bounded size, for a record in the store.
#pragma once

#include <vector>

#include "lib/base/lsn.h"

namespace pgherd {

class TimelineSet {
  public:
    struct Range {
        Timeline first;
        Timeline last;
    };

    // With more than eight ranges the two oldest are joined. So the set may gain timelines that were never
    // added, but it never loses one.
    void add(Range range);
    bool contains(Timeline timeline) const;
    const std::vector<Range>& ranges() const { return ranges_; }  // oldest first

  private:
    std::vector<Range> ranges_;
};

}  // namespace pgherd
