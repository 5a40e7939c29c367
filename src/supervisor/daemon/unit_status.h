// What systemd hears about the services: whether they have started, and the line of `systemctl status`.
//
// The line names the services that fail, followed by what the running ones say about themselves (see
// report_status() in lib/base/service_manager.h). Nothing here stops or starts a service.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include <boost/asio/posix/stream_descriptor.hpp>

#include "lib/base/descriptor.h"
#include "lib/base/scope.h"
#include "supervisor/daemon/services.h"

namespace pgherd::supervisor {

// Opens the socket for the services' reports, and puts it into the environment that they will inherit, in
// place of systemd's own. systemd would log a warning for each message from a service.
Result<Descriptor> open_status_socket();

class UnitStatus {
  public:
    // `manager` is systemd's socket. `expected` are the services that start with the supervisor.
    UnitStatus(EventLoop& loop, Services& services, std::string manager, Descriptor socket,
               std::vector<std::string> expected);
    ~UnitStatus() { services_.on_event = {}; }
    UnitStatus(const UnitStatus&) = delete;
    UnitStatus& operator=(const UnitStatus&) = delete;

    // Calls `then` once: with true when a service has outlived its okay window or none is left to wait for,
    // and with false if all are down after a failure before that. The line then keeps the reasons.
    void when_started(std::function<void(bool)> then);

  private:
    struct Reported {
        int pid = 0;  // of the service at that time
        std::string text;
    };

    void await_reports();
    void read_report();
    void update();
    void judge_start();
    std::string line() const;

    Clock& clock_;
    Services& services_;
    std::string manager_;
    boost::asio::posix::stream_descriptor socket_;
    std::vector<std::string> expected_;
    std::map<std::string, Reported> reported_;
    std::function<void(bool)> started_;
    bool gave_up_ = false;
    std::string sent_;
    Timer timer_;
    Scope scope_;
};

}  // namespace pgherd::supervisor
