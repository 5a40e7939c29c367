// Tells of the death of a server on this machine before any of its sessions has ended.
//
// The first process of PostgreSQL holds both ends of a pipe to which nobody writes; all others hold the
// reading end only. The kernel closes the pipe when the first one dies, and that is how the others learn of
// it. When the guard dies, the kernel has PostgreSQL end its sessions first. So all processes of PostgreSQL
// hold the reading end of a pipe of the guard's, too. Whoever runs as the same user can open these ends.
#pragma once

#include <sys/types.h>

#include "lib/base/descriptor.h"

namespace pgherd::sql {

// Pipes that are closed before any session ends. One that is not there, or not ours to open, is absent.
struct ServerEnds {
    Descriptor postmaster;  // when the first process dies
    Descriptor guard;       // when the guard dies. If it has let PostgreSQL go, the sessions go on.
};
// `session`: a process that serves a client.
ServerEnds open_server_ends(pid_t session);

}  // namespace pgherd::sql
