// Seeded histories of switchovers, failovers and crashes of the steward, with the real hold of the pooler's
// clients, and models of PgBouncer and of the servers.
#include <gtest/gtest.h>

#include "sim/dice.h"
#include "sim/steward/histories.h"
#include "sim/steward/process.h"
#include "steward/pooler/client_hold.h"

namespace pgherd::sim {
namespace {

using namespace std::chrono_literals;

constexpr int kChanges = 6;
constexpr Duration kLongestTransaction = 800ms;

std::string ini_for(const std::string& server) {
    return fmt::format("[databases]\n* = host={}\n\n", server);
}

// What outlives the steward.
struct HoldWorld {
    explicit HoldWorld(std::uint64_t seed) : dice(seed) {}

    bool accepts_writes(const std::string& text) const { return !writer.empty() && text == ini_for(writer); }

    VirtualClock clock;
    Dice dice;
    std::string writer = "a";  // the server that accepts writes; empty = none
    std::string promoting;     // answers, but is still a standby
    // PgBouncer.
    std::string ini = ini_for("a");
    bool paused = false;
    Instant busy_until;           // with the transactions that are under way
    bool pauses_at_once = false;  // a planted fault: it does not wait for those
    std::string violation;
    std::function<void()> announced;
};

// The duty with its two ports, which live and die with the steward.
class HoldDuty final : public steward::Duty, steward::HeldPooler {
  public:
    HoldDuty(HoldWorld& world, steward::News& news)
        : world_(world),
          news_(news),
          watch_(world, news),
          hold_(world.clock, *this, watch_, [&world](const auto&, const auto&) { world.announced(); }) {}

    std::string_view name() const override { return "pooler"; }
    Async<steward::Report> attend(steward::News& news) override {
        const steward::SituationPtr now = news.latest();
        hold_.note(*now);
        watch_.follow(now->primary.value_or(""));
        steward::ClientHold::Route route{now->primary.has_value(), ini_for(now->primary.value_or(now->self))};
        PGHERD_CO_CHECK(co_await hold_.steer(now, std::move(route)));
        co_return steward::Report{.again = hold_.next_look(10s)};
    }

  private:
    class Watch final : public steward::PrimaryWatch {
      public:
        Watch(HoldWorld& world, steward::News& news) : world_(world), news_(news) {}
        State state() const override { return state_; }
        int major() const override { return 17; }

        void follow(const std::string& server) {
            if (std::exchange(server_, server) == server) return;
            state_ = State::untried;
            look_soon();
        }

      private:
        void look_soon() {
            timer_ = world_.clock.call_at(world_.clock.now() + world_.dice.between(20ms, 400ms), [this] {
                const State found = server_ == world_.writer      ? State::open
                                    : server_ == world_.promoting ? State::standby
                                                                  : State::broken;
                if (!server_.empty() && std::exchange(state_, found) != found) news_.look_again();
                look_soon();
            });
        }

        HoldWorld& world_;
        steward::News& news_;
        std::string server_;
        State state_ = State::untried;
        Timer timer_;
    };

    State state() const override { return state_; }
    bool surprised() const override { return false; }
    const std::string& configuration() const override { return world_.ini; }
    Async<void> expect_servers_of(int /*major*/) override { co_return Status{}; }
    Async<void> configure(std::string ini) override {
        PGHERD_CO_CHECK(co_await command());
        world_.ini = std::move(ini);
        co_return Status{};
    }
    void pause(bool /*in_order*/) override {
        world_.paused = true;
        abandons_ = false;
        state_ = State::pausing;
        end_of_pause(world_.pauses_at_once ? world_.clock.now() : world_.busy_until);
    }
    Async<void> resume(bool /*first_those_who_wait*/, const std::string& /*login*/) override {
        PGHERD_CO_CHECK(co_await command());
        pausing_.reset();
        world_.paused = false;
        state_ = State::open;
        co_return Status{};
    }
    void abandon_sessions() override {
        abandons_ = true;
        world_.busy_until = world_.clock.now();
        end_of_pause(world_.clock.now());
    }
    bool abandons() const override { return abandons_; }

    void end_of_pause(Instant when) {
        pausing_ = world_.clock.call_at(when, [this] {
            state_ = State::paused;
            news_.look_again();
        });
    }
    Async<void> command() {
        co_await pause_for(world_.clock, world_.dice.about(3ms));
        if (world_.dice.chance(0.03)) co_return fail("the console does not answer");
        co_return Status{};
    }

    HoldWorld& world_;
    steward::News& news_;
    Watch watch_;
    steward::ClientHold hold_;
    State state_ = State::unknown;
    bool abandons_ = false;
    Timer pausing_;
};

class HoldHistory {
  public:
    HoldHistory(std::uint64_t seed, bool planted) : world_(seed) {
        world_.pauses_at_once = planted;
        world_.announced = [this] { announced_ = true; };
        situation_.self = "a";
        situation_.primary = "a";
        for (const char* name : {"a", "b", "c"}) situation_.members[name].name = name;
    }

    std::string run() {
        start_steward();
        begin_transactions();
        for (int change = 0; change < kChanges; ++change) {
            pass(world_.dice.between(1s, 2s));
            world_.dice.chance(0.7) ? switch_over() : fail_over();
        }
        calm_ = true;
        pass(20s);
        if (world_.paused || !world_.accepts_writes(world_.ini))
            violation("the clients never reach the primary");
        return world_.violation;
    }

  private:
    void violation(std::string what) {
        if (world_.violation.empty()) world_.violation = std::move(what);
    }
    void start_steward() {
        steward_ = std::make_unique<StewardProcess>(world_.clock);
        steward_->tell(situation_);
        steward_->add(std::make_unique<HoldDuty>(world_, steward_->news()));
    }
    void pass(Duration duration) {
        if (!calm_ && steward_ && world_.dice.chance(0.05)) {
            steward_.reset();
            world_.clock.after(world_.dice.about(300ms), [this] { start_steward(); });
        }
        run_for(world_.clock, steward_, duration);
    }
    void publish(std::optional<std::string> primary, std::optional<std::string> handing_over) {
        situation_.primary = std::move(primary);
        situation_.handing_over = std::move(handing_over);
        if (steward_) steward_->tell(situation_);
    }

    void begin_transactions() {
        if (calm_) return;
        if (!world_.paused && world_.accepts_writes(world_.ini))
            world_.busy_until = std::max(world_.busy_until,
                                         world_.clock.now() + world_.dice.between(1ms, kLongestTransaction));
        else if (!world_.paused && promised_)
            violation("a client got an error from a switchover for which the pooler was ready");
        world_.clock.after(world_.dice.between(50ms, 500ms), [this] { begin_transactions(); });
    }

    void promote_another(const std::string& former) {
        pass(world_.dice.about(300ms));
        world_.promoting = former == "a" ? "b" : former == "b" ? "c" : "a";
        publish(world_.promoting, std::nullopt);
        pass(world_.dice.about(300ms));
        world_.writer = std::exchange(world_.promoting, "");
    }

    // The agent waits for the pooler, but not for ever.
    void switch_over() {
        const std::string former = world_.writer;
        announced_ = promised_ = false;
        publish(former, former);
        for (int waits = 0; waits < 20 && !announced_; ++waits) pass(100ms);
        promised_ = announced_;
        if (promised_ && (!world_.paused || world_.busy_until > world_.clock.now()))
            violation("the pooler was announced as ready while a transaction could run");
        if (world_.dice.chance(0.15)) return publish(former, std::nullopt);  // the request is withdrawn
        world_.writer.clear();
        publish(std::nullopt, former);
        promote_another(former);
    }

    void fail_over() {
        promised_ = false;
        const std::string former = std::exchange(world_.writer, "");
        // The host may never answer again.
        if (!world_.paused && world_.dice.chance(0.5)) world_.busy_until = world_.clock.now() + 1h;
        pass(world_.dice.about(300ms));
        publish(std::nullopt, std::nullopt);
        promote_another(former);
    }

    HoldWorld world_;
    steward::Situation situation_;
    bool announced_ = false;
    bool promised_ = false;  // the pooler was ready for the latest change of the primary
    bool calm_ = false;
    std::unique_ptr<StewardProcess> steward_;
};

std::string hold_violation(bool planted) {
    return first_violation([planted](std::uint64_t seed) { return HoldHistory(seed, planted).run(); });
}

TEST(HoldHistories, KeepClientsFromEveryErrorOfASwitchoverAndEndAtThePrimary) {
    EXPECT_EQ(hold_violation(false), "");
}

TEST(HoldHistories, NoticeAPoolerThatDoesNotWaitForTransactions) {
    EXPECT_TRUE(hold_violation(true).contains("while a transaction could run"));
}

}  // namespace
}  // namespace pgherd::sim
