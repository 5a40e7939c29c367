// Whether a user for whom the spec has no password gets a generated one. All platforms decide it here, and
// differ only in where they store the result.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/spec/care.h"
#include "lib/json/json.h"

namespace pgherd {

enum class MissingPassword : std::uint8_t {
    generate,
    keep,             // whatever the server has
    generate_if_none  // only the server knows whether it has one; keep it if the server cannot be asked
};

struct PasswordPolicy {
    bool keeps_existing = false;  // the data is adopted or restored, and its users keep their passwords
    bool asks_server = false;     // the platform can wait for the primary to say whether a user has one
    bool replaces = true;         // a user that the configuration already lists may get a new one
};

class PasswordPlan {
  public:
    PasswordPlan() = default;
    // `config` is the dynamic configuration before `wanted` is applied. It is empty for a new cluster.
    PasswordPlan(const Care& wanted, JsonObject config);

    MissingPassword of(const std::string& user, PasswordPolicy policy = {}) const;

  private:
    JsonObject config_;
    Care live_;
    bool has_link_ = false;
};

}  // namespace pgherd
