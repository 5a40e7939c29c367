// The brain's end of the socket to the guard. It sends orders and receives reports. The owner watches fd() in
// its event loop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.h"
#include "lib/base/time.h"
#include "postgres/guard/protocol.h"

namespace pgherd::guard {

struct StartOrder {
    std::vector<std::string> argv;
    std::vector<std::string> environment;  // "NAME=value"
    std::string working_directory;
    std::string log_file;  // empty = the guard's own standard error
    bool as_primary = false;
    bool change_user = false;
    std::uint32_t uid = 0;
    std::uint32_t gid = 0;
    std::vector<std::uint32_t> groups;
};

class Client {
  public:
    // Takes the socket over. No call blocks, except wait().
    explicit Client(int fd);
    ~Client();
    Client(Client&& other) noexcept;
    Client& operator=(Client&&) = delete;

    // Finds the socket that the guard has left for this process. `not_found`: no guard has started it.
    static Result<Client> from_environment();

    int fd() const { return fd_; }
    // `tell` is called with each report that is received.
    void on_status(std::function<void(const GuardStatus&)> tell) { tell_ = std::move(tell); }

    // Each returns the sequence number that its acknowledgement will have.
    Result<std::uint32_t> status();
    Result<std::uint32_t> ready();
    // `as_primary`: the server is a primary or may become one, so it ends at the deadline. If the deadline
    // has passed, it ends at once.
    Result<std::uint32_t> arm(std::int64_t deadline, bool as_primary);
    Result<std::uint32_t> disarm();
    Result<std::uint32_t> start(const StartOrder& order);
    Result<std::uint32_t> adopt(std::int32_t pid);
    Result<std::uint32_t> signal(std::int32_t number);
    // The server shall outlive the guard.
    Result<std::uint32_t> let_go();

    // The next report; nothing if there is none yet. `unavailable`: the guard has gone.
    Result<std::optional<Report>> receive();
    // Waits for the acknowledgement of `sequence` and drops other reports. For tests and start-up only.
    Result<Report> wait(std::uint32_t sequence, Duration timeout);

  private:
    Result<std::uint32_t> send(Order& order);

    int fd_ = -1;
    std::uint32_t sequence_ = 0;
    std::function<void(const GuardStatus&)> tell_;
};

// The acknowledgement as a Status: `conflict` if the state of the guard forbids the order, `invalid`, or
// `failed`.
Status to_status(const Report& report);

}  // namespace pgherd::guard
