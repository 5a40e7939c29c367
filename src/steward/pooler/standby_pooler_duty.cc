// The PgBouncer that leads readers to the standbys that are not behind.
#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/eventloop/watched_files.h"
#include "steward/policy/pooler.h"
#include "steward/pooler/pgbouncer.h"
#include "steward/pooler/pooler_duty.h"
#include "steward/pooler/pooler_files.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookAtLags = 10s;
constexpr Duration kLookForPlace = 1s;  // for a standby, while readers are on the primary; for a new login

class StandbyPoolerDuty : public Duty {
  public:
    explicit StandbyPoolerDuty(const Tools& tools)
        : tools_(tools),
          files_(tools),
          pooler_(tools,
                  {"pgbouncer-standbys", tools.settings.service_prefix + "standby-pooler",
                   "PgBouncer, leads readers to standbys", &Settings::standby_pooler},
                  [] {}),
          certificate_files_(tools.loop, [this] {
              if (news_) news_->look_again();
          }) {}

    std::string_view name() const override { return "standby_pooler"; }

    Async<Report> attend(News& news) override {
        news_ = &news;
        const SituationPtr now = news.latest();
        if (tools_.settings.standby_pooler.port == 0) co_return Report{.text = "this member has none"};
        if (!now->care.pooler.enabled) {
            if (!tools_.settings.supervisor_socket.empty()) PGHERD_CO_CHECK(co_await pooler_.stop());
            co_return Report{.text = "off"};
        }
        std::vector<Endpoint> places = care::places_for_readers(
            standbys(*now), now->self, now->care.pooler.max_lag, places_, address_of(now->primary_member()));
        if (places.empty()) co_return Report{.text = "there is no server for readers", .again = kLookAtLags};
        places_ = std::move(places);
        PGHERD_CO_CHECK(co_await files_.find_login());
        const std::string ini = files_.configuration(*now, tools_.settings.standby_pooler, places_);
        const std::vector<std::string> certificates = files_.certificates(*now);
        certificate_files_.watch(certificates);
        PGHERD_CO_CHECK(co_await pooler_.run(tools_.settings.pgbouncer, ini, certificates));
        if (pooler_.configuration() != ini) PGHERD_CO_CHECK(co_await pooler_.configure(ini));
        const bool on_primary = places_.front() == address_of(now->primary_member());
        const bool soon = on_primary || files_.login_is_former();
        co_return Report{.text = describe(), .again = soon ? kLookForPlace : kLookAtLags};
    }

  private:
    static std::vector<care::Reader> standbys(const Situation& now) {
        std::vector<care::Reader> standbys;
        for (const auto& [name, member] : now.members)
            if (const auto address = address_of(&member); address && now.primary != name)
                standbys.push_back(
                    {name, *address, member.state == "streaming", member.lag, member.no_load_balance});
        return standbys;
    }

    std::string describe() const {
        std::vector<std::string> names;
        for (const Endpoint& place : places_) names.push_back(to_string(place));
        return "leads readers to " + join(names, ", ");
    }

    const Tools& tools_;
    News* news_ = nullptr;
    PoolerFiles files_;
    PgBouncer pooler_;
    std::vector<Endpoint> places_;
    WatchedFiles certificate_files_;
};

}  // namespace

std::unique_ptr<Duty> make_standby_pooler_duty(const Tools& tools) {
    return std::make_unique<StandbyPoolerDuty>(tools);
}

}  // namespace pgherd::steward
