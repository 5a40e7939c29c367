// Values for `secret-add` and `secret-set`. These tools take them from files, so that no secret is in an
// argument.
#pragma once

#include <string>
#include <vector>

#include "platform/charm/facts.h"

namespace pgherd::juju {

// Files that only this user may read. They are gone with the object.
class SecretFiles {
  public:
    static Result<SecretFiles> write(const charm::Bag& content);
    SecretFiles(SecretFiles&& other) noexcept
        : directory_(std::exchange(other.directory_, {})), arguments_(std::move(other.arguments_)) {}
    SecretFiles& operator=(SecretFiles&&) = delete;
    ~SecretFiles();

    const std::vector<std::string>& arguments() const { return arguments_; }  // "password#file=/tmp/…"

  private:
    SecretFiles() = default;

    std::string directory_;
    std::vector<std::string> arguments_;
};

}  // namespace pgherd::juju
