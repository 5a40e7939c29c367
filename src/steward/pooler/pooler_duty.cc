#include "steward/pooler/pooler_duty.h"

#include <fmt/format.h>
#include <unistd.h>

#include "cluster/client/member_client.h"
#include "lib/base/files.h"
#include "lib/eventloop/watched_files.h"
#include "postgres/sql/own_session.h"
#include "steward/policy/pooler.h"
#include "steward/policy/render_pgbouncer.h"
#include "steward/pooler/pgbouncer.h"
#include "steward/pooler/pooler_files.h"
#include "steward/pooler/primary_session.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;
using care::PoolerOrder;

constexpr Duration kUsualLook = 10s;
constexpr Duration kLookForLogin = 1s;  // nothing tells when the primary has made it
constexpr Duration kHandOver = 15s;     // beyond the time for transactions: then it has failed

class PoolerDuty : public Duty {
  public:
    explicit PoolerDuty(const Tools& tools)
        : tools_(tools),
          files_(tools),
          session_(
              tools.loop, [this] { look_again(); },
              [this] {
                  pooler_.was_signalled();
                  look_again();
              }),
          pooler_(tools,
                  {"pgbouncer", tools.settings.service_prefix + "pooler", "PgBouncer, leads to the primary",
                   &Settings::pooler},
                  [this] { look_again(); }),
          agents_(tools.loop, tools.settings.agent.ctl) {}

    std::string_view name() const override { return "pooler"; }

    Async<Report> attend(News& news) override {
        news_ = &news;
        const SituationPtr now = news.latest();
        note_hand_over(*now);
        if (tools_.settings.pooler.port == 0) co_return Report{.text = "this member has none"};
        if (!now->care.pooler.enabled) co_return co_await stand_down(*now);
        const std::string& program = tools_.settings.pgbouncer;
        if (::access(program.c_str(), X_OK) != 0)
            co_return Report{
                .text =
                    fmt::format("there is no PgBouncer at {}; `apt install pgbouncer` installs it", program)};
        PGHERD_CO_CHECK(co_await files_.find_login(session_.state() == care::PoolerFacts::Session::refused));
        const std::optional<Endpoint> primary = address_of(now->primary_member());
        session_.follow(primary, session_parameters(*now, primary));
        const std::vector<std::string> certificates = files_.certificates(*now);
        certificate_files_.watch(certificates);
        PGHERD_CO_CHECK(co_await pooler_.run(program, configuration(*now, primary), certificates));
        session_.signal(pooler_.process(), PgBouncer::kPauseSignal);
        PGHERD_CO_TRY(const std::string_view rule, co_await lead_clients(*now, primary));
        co_return Report{.text = describe(*now, rule), .again = next_look()};
    }

    void show_metrics(Exposition& metrics) const override {
        metrics.flag("pgherd_steward_pooler_holds_clients", pooler_.state() != PgBouncer::State::open);
        metrics.single("pgherd_steward_pooler_holds_total", holds_);
    }

  private:
    void look_again() {
        if (news_) news_->look_again();
    }

    // --- facts ---

    void note_hand_over(const Situation& now) {
        if (now.handing_over == hands_over_) return;
        hands_over_ = now.handing_over;
        announced_ = false;
        hand_over_ends_ = after(now.care.pooler.drain + kHandOver);
    }
    bool handing_over() const { return hands_over_ && boottime_now() < hand_over_ends_; }

    care::PoolerFacts facts(const Situation& now, const std::optional<Endpoint>& primary) const {
        return {.has_primary = primary.has_value(),
                .leads_there = pooler_.configuration() == configuration(now, primary),
                .handing_over = handing_over(),
                .announced = announced_,
                .session = session_.state(),
                .state = pooler_.state(),
                .surprised = pooler_.surprised()};
    }

    // --- acts ---

    // Gives the rule for which nothing more is to be done now.
    Async<std::string_view> lead_clients(const Situation& now, const std::optional<Endpoint>& primary) {
        while (true) {
            const care::PoolerStep step = care::next_step(facts(now, primary));
            switch (step.order) {
                case PoolerOrder::wait: co_return step.rule;
                case PoolerOrder::pause:
                    ++holds_;
                    pooler_.pause(handing_over());
                    break;
                case PoolerOrder::announce: announce(now); break;
                case PoolerOrder::lead:
                    PGHERD_CO_CHECK(co_await pooler_.configure(configuration(now, primary)));
                    break;
                case PoolerOrder::resume:
                case PoolerOrder::readmit:
                    PGHERD_CO_CHECK(
                        co_await pooler_.resume(step.order == PoolerOrder::readmit, files_.login().role));
                    break;
            }
        }
    }

    // The primary's agent waits for this, but not for long; so nobody waits for its answer.
    void announce(const Situation& now) {
        announced_ = true;
        const MemberSeen* leader = hands_over_ ? now.member(*hands_over_) : nullptr;
        if (!leader) return;
        agents_.use_credentials(tools_.settings.agent.ctl);
        agents_.call("POST", leader->api_url, "switchover/ready", to_text(JsonObject{{"pooler", now.self}}),
                     after(2s), [](const Result<HttpClientResponse>&) {});
    }

    Async<Report> stand_down(const Situation& now) {
        if (handing_over() && !announced_) announce(now);
        if (tools_.settings.supervisor_socket.empty()) co_return Report{.text = "off"};
        session_.follow(std::nullopt, {});
        PGHERD_CO_CHECK(co_await pooler_.stop());
        co_return Report{.text = "off"};
    }

    // --- texts ---

    // Without a primary, what is there already; and at the very first start this member, which refuses
    // writes.
    std::string configuration(const Situation& now, const std::optional<Endpoint>& primary) const {
        return files_.configuration(now, tools_.settings.pooler,
                                    {primary.value_or(tools_.settings.agent.postgres.connect_address)});
    }

    sql::ConnectionParameters session_parameters(const Situation& now,
                                                 const std::optional<Endpoint>& primary) const {
        sql::ConnectionParameters parameters = files_.login_options(now, {primary.value_or(Endpoint{})});
        parameters["user"] = files_.login().role;
        parameters["password"] = files_.login().password;
        parameters["dbname"] = "postgres";
        parameters["application_name"] = fmt::format("pgherd pooler {}", tools_.settings.agent.name.text());
        parameters["gssencmode"] = "disable";
        parameters["options"] = sql::usual_settings();
        // A host that is gone says nothing.
        parameters["keepalives_idle"] = "3";
        parameters["keepalives_interval"] = "1";
        parameters["keepalives_count"] = "3";
        return parameters;
    }

    std::string describe(const Situation& now, std::string_view rule) const {
        if (pooler_.state() == PgBouncer::State::open)
            return fmt::format("leads to {}", now.primary.value_or("nobody"));
        const std::string& why = session_.trouble();
        return fmt::format("holds clients ({}){}", rule, why.empty() ? "" : ": " + why);
    }
    Duration next_look() const {
        const bool awaits_login =
            files_.login_is_former() || session_.state() == care::PoolerFacts::Session::refused;
        const Duration usual = awaits_login ? kLookForLogin : kUsualLook;
        return handing_over() ? std::min(usual, hand_over_ends_ - boottime_now()) : usual;
    }

    const Tools& tools_;
    News* news_ = nullptr;
    PoolerFiles files_;
    PrimarySession session_;
    PgBouncer pooler_;
    MemberClient agents_;
    WatchedFiles certificate_files_{tools_.loop, [this] { look_again(); }};
    std::optional<std::string> hands_over_;
    Instant hand_over_ends_{};
    bool announced_ = false;
    std::uint64_t holds_ = 0;
};

}  // namespace

std::unique_ptr<Duty> make_pooler_duty(const Tools& tools) {
    return std::make_unique<PoolerDuty>(tools);
}

}  // namespace pgherd::steward
