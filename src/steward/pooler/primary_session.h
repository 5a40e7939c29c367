// A session on whoever is the primary. It tells when a server takes writes, and at once when it is gone: its
// end comes with the end of the server, long before anybody else has noticed.
//
// PgBouncer's own sessions end at the same moment, and a new login that fails makes it refuse clients. So it
// has to be paused before it tries one. On a busy machine the steward would come too late for that; the
// kernel does not: it sends PgBouncer the signal to pause when it receives the end of our session, or before
// that when a server on this machine dies.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "lib/base/endpoint.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"
#include "postgres/sql/connection.h"
#include "steward/pooler/client_hold.h"

namespace pgherd::steward {

class PrimarySession final : public PrimaryWatch {
  public:
    // `changed` is called when the state is another one, `signalled` when the signal was sent.
    PrimarySession(EventLoop& loop, std::function<void()> changed, std::function<void()> signalled)
        : changed_(std::move(changed)), signalled_(std::move(signalled)), tasks_(loop.context()) {}
    ~PrimarySession() override { tasks_.close(); }

    // From now on with this server, and with these parameters of libpq. Nothing happens if it is with it
    // already. `read_only`: it leads a standby cluster, so no promotion is awaited.
    void follow(const std::optional<Endpoint>& primary, sql::ConnectionParameters parameters,
                bool read_only = false);
    // Who gets which signal from the kernel when the server says something or is gone. 0 = nobody.
    void signal(pid_t process, int signal);
    State state() const override { return state_; }
    int major() const override { return major_; }
    bool in_recovery() const { return in_recovery_; }  // of the last server that has answered
    const std::string& trouble() const { return trouble_; }

  private:
    asio::awaitable<void> stay(sql::ConnectionParameters parameters, std::uint64_t number);
    Async<void> await_promotion(sql::Connection& session, std::uint64_t number);
    asio::awaitable<void> await_end(sql::Connection& session, std::uint64_t number);
    void become(State state);

    std::function<void()> changed_;
    std::function<void()> signalled_;
    sql::ConnectionParameters parameters_;
    State state_ = State::untried;
    std::string trouble_;
    int major_ = 0;
    bool read_only_ = false;
    bool in_recovery_ = false;
    std::uint64_t number_ = 0;  // of the server that is followed
    sql::Connection* watched_ = nullptr;
    pid_t process_ = 0;  // that gets the signal
    int signal_ = 0;
    Tasks tasks_;
};

}  // namespace pgherd::steward
