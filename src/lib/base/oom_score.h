// Which processes the kernel kills first when memory runs out.
//
// A unit protects all its processes with OOMScoreAdjust. PostgreSQL's backends give that up if these
// variables are set, as described under "Linux Memory Overcommit" in its manual.
#pragma once

namespace pgherd {

inline constexpr const char* kOomFileVariable = "PG_OOM_ADJUST_FILE";
inline constexpr const char* kOomValueVariable = "PG_OOM_ADJUST_VALUE";

// Does what a backend does, for a process that clients and failover do not depend on. Children inherit it.
void give_up_oom_protection();

}  // namespace pgherd
