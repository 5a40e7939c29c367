// `GET /why`: why the primary changed, from the notes of all members (cluster/history/change.h).
//
// The others are asked for theirs over REST, and get two seconds. One round serves everybody who asks
// meanwhile or shortly after, so that many readers cost the agent no more than one.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/brain/agent.h"
#include "agent/brain/journal.h"
#include "cluster/client/member_client.h"
#include "cluster/history/change.h"
#include "lib/base/scope.h"

namespace pgherd::app {

class Storyteller {
  public:
    static constexpr std::size_t kMostWaiting = 32;  // callers, not counting pgherd's own programs

    using Reply = std::move_only_function<void(HttpResponse)>;

    // All of them outlive it.
    Storyteller(EventLoop& loop, const CtlConfig& config, const agent::Journal& journal)
        : loop_(loop), journal_(journal), client_(loop, config) {}
    void use_credentials(const CtlConfig& config) { client_.use_credentials(config); }

    // Parameters of the request: `since` (a time), `last` (a number of changes), `notes` (tells them, too).
    void answer(const agent::AgentState& state, HttpRequest request, Reply reply);

  private:
    void ask(const agent::AgentState& state);
    void heard(const std::string& member, const Result<HttpClientResponse>& answer);
    void tell();
    HttpResponse told(const HttpRequest& request) const;

    EventLoop& loop_;
    const agent::Journal& journal_;
    MemberClient client_;
    std::vector<std::pair<HttpRequest, Reply>> waiting_;
    std::size_t unanswered_ = 0;
    std::string notes_;                 // of the members that have answered in this round
    std::vector<std::string> silent_;   // who has not
    std::vector<story::Change> story_;  // of the last round …
    Instant told_;                      // … and when that was; 0: never
    Scope scope_;
};

}  // namespace pgherd::app
