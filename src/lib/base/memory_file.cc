#include "lib/base/memory_file.h"

#include <cerrno>
#include <cstring>

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/files.h"

namespace pgherd {

Result<Descriptor> memory_file(std::string_view content) {
    Descriptor file(::memfd_create("pgherd", MFD_CLOEXEC));
    if (!file || !write_all(file.get(), content) || ::lseek(file.get(), 0, SEEK_SET) != 0)
        return fail(fmt::format("cannot create an in-memory file: {}", std::strerror(errno)));
    return file;
}

}  // namespace pgherd
