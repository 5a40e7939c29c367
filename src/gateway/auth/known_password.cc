#include "gateway/auth/known_password.h"

namespace pgherd::gateway {

std::optional<ScramKeys> KnownPassword::keys_for(const std::string& salt, int iterations) const {
    const std::scoped_lock lock(mutex_);
    if (!latest_keys_ || latest_salt_ != std::pair(salt, iterations)) {
        latest_keys_ = scram_keys(text_, salt, iterations);
        latest_salt_ = {salt, iterations};
    }
    return latest_keys_;
}

std::optional<ScramKeys> KnownPassword::latest_keys() const {
    const std::scoped_lock lock(mutex_);
    return latest_keys_;
}

}  // namespace pgherd::gateway
