#include "postgres/host/child.h"

#include <algorithm>
#include <cstdlib>

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "lib/base/priority.h"
#include "lib/eventloop/complete.h"

namespace pgherd::postgres {
namespace {

int nice_value_of_a_tool(const char* increment) {
    ::setenv(kNiceVariable, increment, 1);
    EventLoop loop;
    const Identity self;
    const auto result =
        complete(loop, run_child(self, {.argv = {"/usr/bin/nice"}}, after(std::chrono::seconds(20))));
    ::unsetenv(kNiceVariable);
    return std::stoi(result.value().output);
}

TEST(Child, RunsAtALowerPriorityOnlyIfAsked) {
    const int own = ::getpriority(PRIO_PROCESS, 0);
    EXPECT_EQ(nice_value_of_a_tool("3"), std::min(own + 3, 19));
    for (const char* other : {"", "0", "-5", "low"}) EXPECT_EQ(nice_value_of_a_tool(other), own) << other;
}

}  // namespace
}  // namespace pgherd::postgres
