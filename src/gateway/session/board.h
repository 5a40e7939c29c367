// What the threads of the gateway share: who is where, the counters, and how to reach a session.
//
// Its functions are safe to call from any thread. Relaying a message calls none of them.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/api/gateway_report.h"
#include "gateway/policy/routes.h"
#include "lib/eventloop/async.h"

namespace pgherd::gateway {

// How one connection counts.
struct Presence {
    bool client = false;   // it has authenticated
    std::string member;    // that serves it, or that it is connecting to
    bool awaited = false;  // that member should not stop yet
    bool waiting = false;  // for a server
    bool parked = false;   // its state has been read, and is to be restored on the primary
    bool urgent = false;   // … before the others go on
    bool listens = false;
    bool prepared = false;  // for the stop of its member, as far as it can be
    bool slow = false;      // see Activity
    bool operator==(const Presence&) const = default;
};

// The sum of all of them.
struct Census {
    int logins = 0;  // that have not authenticated
    int clients = 0;
    int waiting = 0;
    int parked = 0;
    int urgent = 0;
    int slow = 0;
    int listeners = 0;
    int parked_listeners = 0;
    std::map<std::string, int> sessions;  // by member; no entry is zero
    std::map<std::string, int> awaited;
    std::map<std::string, int> unprepared;
};

class Board {
  public:
    using Canceler = std::function<asio::awaitable<void>()>;

    // `changed` is called on any thread when the census has changed.
    explicit Board(std::function<void()> changed) : changed_(std::move(changed)) {}

    // False, and nothing changes, if the session would be new on a member that is stopping or beyond the
    // limit of clients. So the main thread can rely on a count of zero, even before each thread has its view.
    bool change(const Presence& from, const Presence& to);
    void restrict(std::set<std::string> stopping, int max_clients);
    Census census() const;

    // Connections that have not authenticated. Beyond `limit`, the oldest is evicted.
    std::uint64_t begin_login(std::function<void()> evict, std::size_t limit);
    void end_login(std::uint64_t number);

    // Readers are spread over `targets` by seats. Gives up `seat`, which may be empty, for one on the target
    // that has the fewest, but keeps it if that would not make them more even. Without targets it gives none.
    std::string change_seat(const std::string& seat, const std::vector<Server>& targets);

    // A server has refused the gateway's own address for a client that the rules admit.
    void note_refusal(std::string text);
    // The latest, for some minutes.
    std::string recent_refusal() const;

    void count(std::uint64_t api::GatewayReport::* counter);
    // A session has moved, or was ended for this reason.
    void count_move(Port port, std::optional<api::SessionLoss> loss);
    api::GatewayReport counters() const;
    // Those of the primary port since the last call.
    api::SessionCounts take_recent_moves();

    // What would end the session with this key if its server stopped now.
    void foresee(const std::string& key, std::optional<api::BlockedSession> blocked);
    // Of the sessions on this member.
    api::Forecast forecast(const std::string& member) const;

    // Another gateway has started, and the agents' list of them should be asked for again.
    void note_new_peer();
    bool take_new_peer() { return has_new_peer_.exchange(false); }

    // A session of this user in this database has called currval() or lastval(), so others will too.
    void note_sequence_reader(const std::string& database, const std::string& user);
    bool reads_sequences(const std::string& database, const std::string& user) const;

    void add_key(std::string key, Canceler canceler);
    void remove_key(const std::string& key);
    Canceler find_key(const std::string& key) const;

  private:
    void add(const Presence& presence, int sign);

    std::function<void()> changed_;
    std::atomic<bool> has_new_peer_ = false;
    mutable std::mutex mutex_;
    Census census_;
    std::set<std::string> stopping_;
    int max_clients_ = 0;
    std::map<std::string, int> seats_;  // by member
    std::string refusal_;
    Instant refused_at_;
    std::map<std::uint64_t, std::function<void()>> logins_;
    std::uint64_t next_login_ = 1;
    api::GatewayReport counters_;
    api::SessionCounts recent_moves_;
    std::set<std::pair<std::string, std::string>> sequence_readers_;
    std::map<std::string, Canceler> keys_;
    std::map<std::string, api::BlockedSession> blocked_;  // by key
};

}  // namespace pgherd::gateway
