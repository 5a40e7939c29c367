// The password of a user of an application's gateway. Safe to use from any thread.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "postgres/scram/scram.h"

namespace pgherd::gateway {

class KnownPassword {
  public:
    // The salt of `verifier` need not be the server's.
    KnownPassword(std::string text, std::string verifier)
        : text_(std::move(text)), verifier_(std::move(verifier)) {}

    // The SCRAM verifier that clients are authenticated against.
    const std::string& verifier() const { return verifier_; }
    // For the salt that a server has. Deriving them takes milliseconds, so the latest are kept.
    std::optional<ScramKeys> keys_for(const std::string& salt, int iterations) const;
    std::optional<ScramKeys> latest_keys() const;

  private:
    const std::string text_;
    const std::string verifier_;
    mutable std::mutex mutex_;
    mutable std::pair<std::string, int> latest_salt_;
    mutable std::optional<ScramKeys> latest_keys_;
};
using KnownPasswordPtr = std::shared_ptr<const KnownPassword>;

}  // namespace pgherd::gateway
