// The guard as the event loop sees it: orders that wait for their acknowledgement, events, and the last
// status.
#pragma once

#include <functional>
#include <map>

#include "lib/eventloop/async.h"
#include "postgres/guard/client.h"

namespace pgherd::postgres {

class GuardLink {
  public:
    // `on_event` gets the reports `exited` and `fenced`, from the event loop.
    GuardLink(asio::io_context& context, guard::Client client,
              std::function<void(const guard::Report&)> on_event);
    ~GuardLink();
    GuardLink(const GuardLink&) = delete;
    GuardLink& operator=(const GuardLink&) = delete;

    guard::Client& client() { return client_; }
    // Waits for the acknowledgement of the order that was just sent. Without one, the outcome is unknown: the
    // guard may still carry it out.
    Async<guard::GuardStatus> confirmed(Result<std::uint32_t> sequence);
    // The last status that the guard has reported. A new one wakes `changed`.
    const guard::GuardStatus& status() const { return status_; }
    Notifier& changed() { return changed_; }

    // This task reads the guard's reports. It ends when the guard has gone.
    asio::awaitable<void> read_reports();

  private:
    guard::Client client_;
    asio::posix::stream_descriptor socket_;
    std::function<void(const guard::Report&)> on_event_;
    guard::GuardStatus status_;
    std::map<std::uint32_t, std::optional<guard::Report>> pending_;
    Notifier changed_;
    bool gone_ = false;
};

}  // namespace pgherd::postgres
