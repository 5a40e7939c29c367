// A file without a name, for handing a text to a child process or a library without writing it to a disk.
#pragma once

#include <string_view>

#include "lib/base/descriptor.h"
#include "lib/base/result.h"

namespace pgherd {

// The file holds `content`, and is read from its beginning. A child inherits it only if it is handed over.
Result<Descriptor> memory_file(std::string_view content);

}  // namespace pgherd
