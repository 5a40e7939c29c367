// `GET /why`: why the primary changed, from the notes of all members (cluster/history/change.h).
#pragma once

#include <string>
#include <vector>

#include "agent/brain/journal.h"
#include "agent/main/member_round.h"
#include "cluster/history/change.h"

namespace pgherd::app {

class Storyteller {
  public:
    // All of them outlive it.
    Storyteller(EventLoop& loop, const CtlConfig& config, const agent::Journal& journal);
    void use_credentials(const CtlConfig& config) { round_.use_credentials(config); }

    // Parameters of the request: `since` (a time), `last` (a number of changes), `notes` (tells them, too).
    void answer(const agent::AgentState& state, HttpRequest request, MemberRound::Reply reply);

  private:
    void tell(const MemberRound::Replies& replies);
    HttpResponse told(const HttpRequest& request) const;

    const agent::Journal& journal_;
    std::vector<std::string> silent_;   // who has not answered in the last round
    std::vector<story::Change> story_;  // of that round
    MemberRound round_;
};

}  // namespace pgherd::app
