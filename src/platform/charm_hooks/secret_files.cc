#include "platform/charm_hooks/secret_files.h"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"

namespace pgherd::juju {

Result<SecretFiles> SecretFiles::write(const charm::Bag& content) {
    SecretFiles files;
    char name[] = "/tmp/pgherd-secret-XXXXXX";
    if (!::mkdtemp(name)) return fail(fmt::format("cannot create {}: {}", name, std::strerror(errno)));
    files.directory_ = name;
    for (const auto& [key, value] : content) {
        const std::string path = fmt::format("{}/{}", name, key);
        PGHERD_CHECK(write_file_atomically(path, value));
        files.arguments_.push_back(fmt::format("{}#file={}", key, path));
    }
    return files;
}

SecretFiles::~SecretFiles() {
    std::error_code ignored;
    if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
}

}  // namespace pgherd::juju
