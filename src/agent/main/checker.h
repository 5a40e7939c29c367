// `GET /checks`: the verdict of `ctl status` on the whole cluster, for the page and for programs.
#pragma once

#include <string>

#include "agent/main/member_round.h"

namespace pgherd::app {

class Checker {
  public:
    Checker(EventLoop& loop, const CtlConfig& config);
    void use_credentials(const CtlConfig& config) { round_.use_credentials(config); }

    void answer(const agent::AgentState& state, HttpRequest request, MemberRound::Reply reply) {
        round_.answer(state, std::move(request), std::move(reply));
    }

  private:
    void check(const agent::AgentState& state, MemberRound::Replies replies);

    HttpResponse response_;
    MemberRound round_;
};

}  // namespace pgherd::app
