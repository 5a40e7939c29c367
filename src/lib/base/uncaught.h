// An exception that nobody has caught is a bug. The program prints it and aborts, as after a failed assertion
// (lib/base/assert.h).
#pragma once

namespace pgherd {

void report_uncaught_exceptions();

}  // namespace pgherd
