// The next step of a rolling change with one switchover.
//
// A StatefulSet by itself goes by ordinal numbers, so a cluster of three may change its primary three times.
// Here the primary's pod decides, and each step follows from the present state alone. So a rollout that was
// interrupted, for instance by a failover, simply goes on.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "lib/base/strong.h"

namespace pgherd::rollout {

struct PodFacts {
    MemberName name;
    bool updated = false;  // it is as the StatefulSet wants it
    bool leaving = false;  // it is being deleted
    bool leads = false;
    bool well = false;          // leads, or streams without much lag, and is ready
    bool can_lead = false;      // a switchover to it would be accepted
    std::string revision = {};  // of the template that it was made from
    bool operator==(const PodFacts&) const = default;
};

struct Facts {
    int wanted = 0;  // pods
    bool paused = false;
    std::vector<PodFacts> pods;  // by name
    std::string revision = {};   // of the template that all pods are to have
    bool upgrading = false;      // a major upgrade is under way
};

struct Nothing {
    bool operator==(const Nothing&) const = default;
};
struct Replace {  // delete the pod; its successor is made from the new template
    MemberName pod;
    bool operator==(const Replace&) const = default;
};
struct Switchover {
    MemberName to;
    bool operator==(const Switchover&) const = default;
};
struct Step {
    std::variant<Nothing, Replace, Switchover> what;
    std::string why;       // for people: "pg-2 is to be replaced next"
    bool finished = true;  // nothing is left to do; otherwise look again soon
};

Step next_step(const Facts& facts);

// Whether a major upgrade has yet to end. `phase`: as GET /upgrade has it; empty if there never was one.
bool is_under_way(std::string_view phase);

}  // namespace pgherd::rollout
