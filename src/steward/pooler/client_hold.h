// Holds the pooler's clients while the primary changes, and lets them go on when the next one answers.
//
// policy/pooler.h has the rules. This applies them through ports alone, so the same code runs in the seeded
// histories of sim/steward.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "lib/eventloop/async.h"
#include "steward/core/situation.h"
#include "steward/policy/pooler.h"

namespace pgherd::steward {

// A port: the PgBouncer whose clients are held. It outlives the steward.
class HeldPooler {
  public:
    using State = care::PoolerFacts::State;
    virtual ~HeldPooler() = default;

    virtual State state() const = 0;
    // A login may have failed, or was broken off, since it was open.
    virtual bool surprised() const = 0;
    // What is in force, once it runs.
    virtual const std::string& configuration() const = 0;
    virtual Async<void> configure(std::string ini) = 0;
    // PgBouncer greets clients with the version that its first server has told it, and drivers choose their
    // SQL by that. Afterwards it has forgotten that greeting if the servers have another version by now.
    virtual Async<void> expect_servers_of(int major) = 0;  // 0 = not known
    // From now on no transaction begins. Does not wait for those that are under way. `in_order`: the server
    // still lets clients in.
    virtual void pause(bool in_order) = 0;
    // `first_those_who_wait`: until it has logged in for them it hears nobody else, if that does not take
    // long. `login`: with which it looks up passwords, if it does.
    virtual Async<void> resume(bool first_those_who_wait, const std::string& login) = 0;
    // Called while it is pausing. Clients whose transactions are under way get an error; it takes up to a
    // third of a second, and goes on after resume(). See stranded_sessions.cc.
    virtual void abandon_sessions() = 0;
    virtual bool abandons() const = 0;
};

// A port: what the steward's own session has found out about the primary.
class PrimaryWatch {
  public:
    using State = care::PoolerFacts::Session;
    virtual ~PrimaryWatch() = default;

    virtual State state() const = 0;
    // The major version of the last server that has answered; 0 = none has.
    virtual int major() const = 0;
};

class ClientHold {
  public:
    // Tells the agent of this member that no transaction is under way here, and does not wait for its answer.
    using Announce = std::function<void(const api::ClusterMember& leader, const std::string& self)>;
    struct Route {
        bool has_primary = false;
        std::string ini;             // that routes to it
        std::string login;           // as in HeldPooler::resume
        bool former_serves = false;  // the previous target still runs, so its transactions can finish
    };

    ClientHold(const Clock& clock, HeldPooler& pooler, const PrimaryWatch& primary, Announce announce)
        : clock_(clock), pooler_(pooler), primary_(primary), announce_(std::move(announce)) {}

    // Comes before the other calls, for each situation.
    void note(const Situation& now);
    // Pauses, reconfigures and resumes the pooler as far as is possible now. Gives the rule that then waits.
    Async<std::string_view> steer(SituationPtr now, Route route);
    // For a pooler without clients, which no handover has to wait for.
    void stand_aside(const Situation& now);

    bool handing_over() const { return hands_over_ && clock_.now() < hand_over_ends_; }
    // `usual`, or less if a handover counts as failed before that.
    Duration next_look(Duration usual) const;
    std::uint64_t holds() const { return holds_; }

  private:
    care::PoolerFacts facts(const Route& route) const;
    void announce(const Situation& now);

    const Clock& clock_;
    HeldPooler& pooler_;
    const PrimaryWatch& primary_;
    Announce announce_;
    std::optional<std::string> hands_over_;
    Instant hand_over_ends_{};
    bool announced_ = false;
    std::uint64_t holds_ = 0;
};

}  // namespace pgherd::steward
