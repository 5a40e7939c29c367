// The PgBouncer that is installed on this member: its version, and which of the users' settings it accepts.
//
// A running PgBouncer answers RELOAD with success although it has refused its file, and the same file ends it
// at its next start. So the program is first started with each setting and nowhere to listen.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "steward/core/tools.h"
#include "steward/policy/pgbouncer_versions.h"

namespace pgherd::steward {

class PgBouncerProgram {
  public:
    using Values = std::map<std::string, std::string>;

    explicit PgBouncerProgram(const Tools& tools) : tools_(tools) {}

    // Starts the program only if it or the settings have changed since the last call.
    Async<void> examine(Values settings);
    const care::PgbouncerVersion& version() const { return version_; }
    const Values& accepted() const { return accepted_; }
    // A sentence for each of the other settings.
    const std::vector<std::string>& refusals() const { return refusals_; }

  private:
    Async<std::string> output_with(std::string argument) const;
    // Empty if it is accepted.
    Async<std::string> refusal_of(std::string name, std::string value) const;

    const Tools& tools_;
    std::string stamp_;  // of the program that was examined
    Values examined_;
    care::PgbouncerVersion version_;
    Values accepted_;
    std::vector<std::string> refusals_;
};

}  // namespace pgherd::steward
