// The machine service's API, over HTTPS on kServicePort.
//
//     GET  /hello          anybody     the internal CA's certificate, and the time
//     POST /standing       anybody     a proof of the removal of a machine that has former keys
//     POST /requirements   a token     what the applicant needs; changes nothing
//     POST /join           a token     puts it on the roster, and returns the cluster's secrets
//     GET  /state          a machine   how this machine is
//     GET  /roster         a machine   its copy of the roster
//     POST /roster         a machine   offers it a newer one
//     POST /keys           a machine   hands it the keys that the roster has announced
//
// A machine identifies itself with a certificate of the internal CA. A refusal has the status 403.
#pragma once

#include "lib/ports/http.h"
#include "platform/machine/keeper.h"

namespace pgherd::machine {

HttpHandler machine_api(EventLoop& loop, Log& log, Keeper& keeper);

}  // namespace pgherd::machine
