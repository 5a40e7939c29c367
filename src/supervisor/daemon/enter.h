// `enter COMMAND`: one command of the command line beside a supervisor of its own, which ends with it, except
// after `start` and `stop`.
#pragma once

#include <functional>
#include <optional>

#include "lib/base/scope.h"
#include "supervisor/daemon/options.h"
#include "supervisor/daemon/runtime.h"

namespace pgherd::supervisor {

class Enter {
  public:
    // Calls `end` when the supervisor is to end with the command.
    Enter(const Runtime& runtime, const Options& options, std::function<void()> end);
    // The command's, once it has ended and the supervisor with it.
    std::optional<int> exit_code() const { return exit_code_; }

  private:
    void begin();
    void ended(int code);

    const Runtime& runtime_;
    const Options& options_;
    std::function<void()> end_;
    std::optional<int> exit_code_;
    Scope scope_;
};

}  // namespace pgherd::supervisor
