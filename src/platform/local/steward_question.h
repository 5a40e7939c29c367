// Asks the members' stewards what `up` must know before it prints how to connect: whether a login through
// each gateway works, whether the spec's users can log in, also through the pooler, and whether PgBouncer
// keeps prepared statements, which most drivers use by default. It also lets the leader's steward catch up
// with the store, so that the first `ctl status` does not warn of a missing synchronous standby that has just
// been chosen.
//
// A steward knows that a moment after its start, and has no event for it. So the question is repeated.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/api/steward_report.h"
#include "lib/http/client.h"
#include "platform/local/directory.h"

namespace pgherd::local {

class StewardQuestion {
  public:
    struct Topics {
        bool gateway = false;
        bool pooler = false;
        bool durability = false;
        std::vector<std::string> users = {};  // who should be able to log in
        std::string leader = {};              // whose steward creates them
    };
    struct Answer {
        std::string gateway_trouble;              // empty = a login through each gateway has worked
        std::optional<bool> prepared_statements;  // nothing = the first member's steward has not said
    };
    // `done` is called once, from the loop, at `deadline` at the latest.
    StewardQuestion(EventLoop& loop, std::vector<LocalMember> members, Topics topics, Instant deadline,
                    std::function<void(const Answer&)> done);

  private:
    void ask();
    void take(const std::string& body);
    bool lacks_users(const api::StewardReport& report) const;

    EventLoop& loop_;
    HttpClient client_;
    std::vector<LocalMember> members_;
    std::size_t asked_ = 0;  // the member whose turn it is
    Topics topics_;
    Instant deadline_;
    Instant began_;
    std::function<void(const Answer&)> done_;
    Answer answer_;
    Timer again_;
};

}  // namespace pgherd::local
