// What the stewards of a cluster say, as lines for people.
//
// Stewards of different members mostly say the same. So each duty has one line, and members are named only
// where they differ.
#pragma once

#include <string>
#include <vector>

namespace pgherd::ctl {

inline constexpr const char* kWell = "well";

struct DutySeen {
    std::string member;  // empty = the text names whom it concerns
    std::string duty;    // empty = the member's steward says nothing at all
    std::string state;
    std::string since;  // ISO 8601
    std::string text;
    bool elsewhere = false;  // the steward of another member does it
};

// A line for each duty, in the order of the first member's.
std::string duty_lines(const std::vector<DutySeen>& seen);

}  // namespace pgherd::ctl
