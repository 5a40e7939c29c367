// The PgBouncer that is installed on this member: its version, and which of the users' settings it accepts.
//
// A running PgBouncer answers RELOAD with success although it has refused its file, and the same file ends it
// at its next start. So the program is first started with the settings and nowhere to listen.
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

    // Starts the program only if it or the arguments have changed since the last call. `certificates`: the
    // one that clients see and its key, if there is one.
    Async<void> examine(Values settings, std::vector<std::string> certificates);
    const care::PgbouncerVersion& version() const { return version_; }
    const Values& accepted() const { return accepted_; }
    // A sentence for each of the other settings.
    const std::vector<std::string>& refusals() const { return refusals_; }

  private:
    Async<std::string> output_with(std::string argument) const;
    // Gives the reason for each setting that is refused.
    Async<Values> refused_among(Values settings, std::vector<std::string> certificates) const;
    // Empty if all are accepted. Where both name a setting, `settings` win.
    Async<std::string> refusal_of(Values settings, Values base) const;

    const Tools& tools_;
    std::string stamp_;  // of the program that was examined, and the names of the certificates
    Values examined_;
    care::PgbouncerVersion version_;
    Values accepted_;
    std::vector<std::string> refusals_;
};

}  // namespace pgherd::steward
