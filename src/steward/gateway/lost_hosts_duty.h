// Ends the sessions from a member or a gateway whose host has stopped answering, and so frees their locks.
//
// TCP keepalives do not cover a session with data in flight, and a backend that runs a query does not notice
// that its connection has failed. Sessions from other hosts follow the server's own settings.
#pragma once

#include <set>
#include <string>

#include "steward/core/duty.h"
#include "steward/core/tools.h"
#include "steward/pooler/tcp_silence.h"

namespace pgherd::steward {

class LostHostsDuty : public Duty {
  public:
    explicit LostHostsDuty(const Tools& tools) : tools_(tools) {}

    std::string_view name() const override { return "lost_hosts"; }
    Async<Report> attend(News& news) override;

  private:
    asio::awaitable<std::set<std::string>> proxy_addresses(const Situation& now);
    Async<void> end_sessions(std::string address, WallTime silent_since);

    const Tools& tools_;
    TcpSilence silence_;
};

}  // namespace pgherd::steward
