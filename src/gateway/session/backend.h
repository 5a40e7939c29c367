// A session on a PostgreSQL server, opened on a client's behalf.
#pragma once

#include <memory>
#include <string>

#include "gateway/auth/credentials.h"
#include "gateway/protocol/batch.h"
#include "gateway/protocol/startup.h"
#include "gateway/session/link.h"
#include "gateway/session/view.h"

namespace pgherd::gateway {

// For both ends of a connection to another machine. The server thus frees the locks of a gateway that is
// lost.
inline constexpr Keepalives kServerKeepalives{
    .idle = std::chrono::seconds(5), .interval = std::chrono::seconds(2), .count = 5};

class Backend {
  public:
    struct Login {
        const Startup& startup;
        const Credentials& credentials;
        ServerTls tls;
        bool client_has_tls = false;
    };
    // The error is the server's own if it has refused the login.
    static Pending<Backend> open(std::shared_ptr<Waker> waker, Server server, Login login);

    // After an error the session is of no use.
    Pending<void> run(Batch& batch);
    // How soon the connection is closed if the server's host does not respond.
    enum class Reach : std::uint8_t {
        usual,
        doubtful,
        lost,  // also with data in flight, which cuts off a server that merely does not read
    };
    void expect(Reach reach);
    // Says goodbye, so that the server logs no lost connection.
    void terminate();

    Link& link() { return *link_; }
    const Server& server() const { return server_; }
    std::uint32_t process() const { return Fields(key_).int32(); }
    const std::string& key() const { return key_; }
    // What the server has said during the login and in run().
    const Parameters& parameters() const { return parameters_; }
    std::string take_notices() { return std::exchange(notices_, {}); }

  private:
    Backend(Server server, std::unique_ptr<Link> link)
        : server_(std::move(server)), link_(std::move(link)), is_local_(link_->is_on_this_machine()) {}
    Pending<void> secure(const Login& login);
    Pending<void> log_in(const Login& login);

    Server server_;
    std::unique_ptr<Link> link_;
    bool is_local_;
    std::string key_;
    Parameters parameters_;
    std::string notices_;
};

// Returns when the recipient has acted on the request, or after a few seconds.
asio::awaitable<void> send_cancel(Endpoint recipient, CancelRequest request);

}  // namespace pgherd::gateway
