// What the sessions of one thread share. It outlives them.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "gateway/policy/stored_code.h"
#include "gateway/session/accounts.h"
#include "gateway/session/board.h"
#include "gateway/session/turns.h"
#include "gateway/session/view.h"
#include "lib/ports/log.h"

namespace pgherd::gateway {

// One session at a time reads it, for itself and for all that were waiting when it began.
struct SharedCode {
    std::optional<StoredCode> code;
    Instant as_of;  // when the reading of `code` began
    bool being_read = false;
    Notifier finished;
};

struct Surroundings {
    Board& board;
    Accounts& accounts;
    Log& log;
    ViewPtr view;

    // By member, database and user. It is forgotten with each new view.
    std::map<std::array<std::string, 3>, std::shared_ptr<SharedCode>> stored_code = {};
    Turns reading{16};
    Turns background{3};  // work that no client is waiting for, and that should not slow down those who are
    bool successor_is_unfit = false;  // for spare sessions; forgotten with each new view
    // In use only until the session waits again.
    std::array<char, std::size_t{64} * 1024> input = {};
    std::string output = {};
};

}  // namespace pgherd::gateway
