// Repairs unlogged sequences after a promotion.
//
// A standby replays the init fork of an unlogged sequence into shared buffers without flushing it. If it is
// promoted before its next restartpoint, it resets the sequence from a file of zeros, and nextval() fails
// with "bad magic number in sequence". Every command that rewrites a sequence reads it first, so this duty
// gives it the storage of a new one. Where PostgreSQL has no such fault, the duty opens no session.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "steward/core/duty.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class SequencesDuty : public Duty {
  public:
    explicit SequencesDuty(const Tools& tools) : tools_(tools) {}

    std::string_view name() const override { return "sequences"; }
    Async<Report> attend(News& news) override;

  private:
    struct Pass {
        std::vector<std::string> failures;
        bool incomplete = false;  // some sequences could not be seen
    };

    Async<void> repair_database(std::string oid, std::string file_nodes, Pass& pass);

    const Tools& tools_;
    std::optional<std::uint32_t> repaired_timeline_;
};

}  // namespace pgherd::steward
