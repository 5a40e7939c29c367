#include "agent/brain/namesake.h"

#include <fmt/format.h>

namespace pgherd::agent {

// If the address is this agent's own, written in another way, the answer tells nothing of PostgreSQL yet and
// counts as none.
Result<bool> Namesake::is_alone(const ClusterView& view, const AgentConfig& config) {
    if (alone_) return *alone_;
    const Member* recorded = view.member(config.name);
    alone_ = !recorded || recorded->api_url == config.restapi.url(false) ||
             recorded->api_url == config.restapi.url(true);
    if (**alone_) return true;
    const PeerIdentity self{config.name, config.scope, view.initialize.value_or(SystemId())};
    peers_.ask(recorded->api_url, clock_.now() + std::chrono::seconds(1),
               scope_.bind([this, self, url = recorded->api_url](const Result<PeerStatus>& answer) {
                   alone_ = true;
                   if (answer && self.may_be(answer->from))
                       alone_ =
                           fail(ErrorCode::conflict,
                                fmt::format("cannot join the cluster: a member named \"{}\" already runs "
                                            "at {}; give each member a name of its own",
                                            self.name.text(), url));
                   changed_();
               }));
    return false;
}

}  // namespace pgherd::agent
