// One client, and the one server session that belongs to it.
//
// run() is the whole life of a connection: log in (session_login.cc), relay (session.cc), and move to another
// server when the routes demand it (session_prepare.cc, session_read.cc and session_move.cc). A session that
// cannot move with all its state is ended with SQLSTATE 57P01. No request is ever sent twice.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>

#include "gateway/policy/grace.h"
#include "gateway/policy/restoration.h"
#include "gateway/protocol/relay.h"
#include "gateway/session/backend.h"
#include "gateway/session/surroundings.h"

namespace pgherd::gateway {

class Session : public std::enable_shared_from_this<Session> {
  public:
    // For the client's own steps of a login. A wait for a server does not count.
    static constexpr Duration kLoginTime = std::chrono::seconds(10);

    Session(Surroundings& surroundings, const asio::any_io_executor& executor, Descriptor socket, Port port);

    asio::awaitable<void> run();
    // The surroundings have a new view.
    void reconsider();

  private:
    // How the session ends: without a word, with an error, or because it could not move.
    using End = std::variant<std::monostate, Notice, Obstacle>;
    using Step = asio::awaitable<std::optional<End>>;  // nothing = it goes on
    template <class T>
    using Movable = asio::awaitable<std::expected<T, Obstacle>>;

    // To follow the current order.
    struct Attempts {
        std::optional<Obstacle> obstacle = {};  // that the latest one has met …
        std::uint64_t obstacle_round = 0;       // … after this many rounds
        bool given_up = false;
        Instant retry_at = Instant::max();  // of a move that is not necessary
        int retries = 0;
        Grace grace = {};
    };
    // All that is needed to rebuild the session.
    struct Luggage {
        SessionState state;
        StateQuery query;
        std::optional<Obstacle> unlogged_use;
        std::shared_ptr<const Words> unlogged_words;
    };
    struct Copy {
        Backend backend;
        Restoration restoration = {};
        std::string notifications = {};
    };
    // Why a server has not taken the session.
    struct Setback {
        enum class Kind : std::uint8_t { lasting, transient, full };
        Obstacle obstacle;
        Kind kind = Kind::lasting;
    };

    // --- session_login.cc
    Step begin();
    Pending<void> log_in(Startup startup);
    Pending<Account> find_account(Instant deadline);
    Pending<void> find_backend(Instant deadline);
    Pending<Server> wait_for_target(Instant deadline, std::optional<Notice> last_error);
    Pending<Account> look_up(Server server, Instant deadline = Instant::max());
    Pending<Backend> open_backend(Server server);
    bool is_not_the_primary(const Backend& backend) const;
    bool arrive_at(const Server& server);
    Pending<Backend> connect(Server server);
    asio::awaitable<void> welcome();
    asio::awaitable<void> pass_on(CancelRequest request);
    std::optional<Server> choose_target();
    void take_seat(std::vector<Server> targets);
    void avoid(const Server& server);

    // --- session.cc
    asio::awaitable<End> serve();
    void pump_client();
    void pump_server();
    std::optional<End> check_links();
    End end_by(const Relay::Ending& ending);
    Obstacle loss_of_server() const;
    Obstacle obstacle_to_move() const;
    void update_order();
    void forget_move();
    asio::awaitable<void> cancel();
    void deliver_cancel();
    asio::awaitable<void> finish(End end);
    std::string application() const;
    std::string describe_client() const;
    bool present(const Presence& presence);
    bool present(bool Presence::* flag, bool value);
    const View& view() const { return *surroundings_.view; }

    // --- session_move.cc
    Step follow_order();
    Instant grace_end(bool is_blocked);
    Step try_to_move();
    void give_up(Obstacle obstacle);
    bool settle_for_own_server(const Obstacle& failure);
    Step move();
    std::optional<End> check_parked();
    bool has_backend();
    bool may_restore(bool is_urgent);
    asio::awaitable<std::expected<std::optional<End>, Setback>> restore(Server server);
    Pending<void> rebuild(Copy& copy, Restoration::Goal goal);
    std::optional<End> switch_to(Copy copy);

    // --- session_prepare.cc
    void time_transaction();
    Step prepare();
    Movable<void> update_spare();
    void foresee(const std::optional<Obstacle>& obstacle);
    void drop_spare();

    // --- session_read.cc
    Movable<void> read_back();
    Movable<Luggage> read_state(std::vector<std::string> settings);
    Movable<void> read_stored_code(std::vector<std::string> settings, Instant needed);
    Movable<void> ask(Batch& batch);

    Surroundings& surroundings_;
    const Port port_;
    std::shared_ptr<Waker> waker_;
    Link client_;
    Applicant applicant_;
    Credentials credentials_;
    std::string key_;  // with which the client cancels
    std::optional<Backend> backend_;
    Relay relay_;
    Presence presence_;
    bool evicted_ = false;
    std::optional<Server> attempt_;  // the server that is being waited for; a new view may end that wait
    Server checked_server_;          // whose rules have admitted the client at the login
    std::uint64_t login_number_ = 0;
    std::string seat_;                  // the member on which a reader belongs …
    std::vector<Server> seated_among_;  // … as long as these are the targets

    Order order_ = Order::stay;
    Instant ordered_at_;
    Attempts attempts_;
    // From the first order to prepare or to move, until the session has moved or may stay:
    std::shared_ptr<SharedCode> code_;
    std::unique_ptr<Luggage> luggage_;
    std::optional<std::uint64_t> read_round_;  // the latest attempt to read it came after this many rounds …
    bool is_blocked_ = false;                  // … and has met an obstacle
    bool has_forecast_ = false;                // on the board
    std::unique_ptr<Copy> spare_;
    std::optional<Turns::Turn> turn_;
    Instant busy_since_ = Instant::max();
    Instant idle_since_;  // or later
    std::uint64_t idle_round_ = 0;
    Instant rest_until_;

    bool gated_ = false;  // it has moved, and waits for View::open
    bool moving_ = false;
    bool is_known_sequence_reader_ = false;  // to the board
    bool backend_is_usable_ = true;      // false after a query of the gateway's own has been left unfinished
    std::optional<Instant> cancel_due_;  // a cancel request came while the client's request was held back
    std::uint64_t cancel_round_ = 0;
};

// Whether another attempt to reach a server may succeed.
bool is_transient(const Notice& error);

}  // namespace pgherd::gateway
