// Decides whether the server's last answer is still valid, so that an idle server need not be queried every
// second. This saves about a sixth of an idle member's CPU time.
//
// An answer is valid if the server gave it twice in a row, nothing is in flight, and according to the kernel
// no process that could change it has run since.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/base/time.h"
#include "postgres/server/observation.h"

namespace pgherd::postgres {

class AnswerCache {
  public:
    // Samples the run times of the server's processes. `answer` is the last one.
    bool still_valid(pid_t postmaster, const PostgresState& answer);
    // The server has returned `text`, which was parsed into `facts` and `state`.
    void note_answer(const std::string& text, const ServerFacts& facts, const PostgresState& state);
    // The observation has ended. `complete` is false if any part of it failed.
    void conclude(const PostgresState& state, bool complete);
    void invalidate() { answer_holds_ = false; }

  private:
    std::optional<std::string> runs(pid_t postmaster, const PostgresState& answer) const;

    std::string answer_text_;
    bool answer_holds_ = false;
    std::vector<pid_t> workers_;
    pid_t receiver_ = 0;
    std::optional<std::string> runs_;  // the previous sample
    Instant ask_again_;
};

}  // namespace pgherd::postgres
