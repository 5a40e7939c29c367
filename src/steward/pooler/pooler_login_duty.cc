// Gives PgBouncer its login in PostgreSQL, and in each database the function by which it knows users. The
// steward beside the primary does this.
#include <map>

#include <fmt/format.h>

#include "steward/policy/pooler_login.h"
#include "steward/policy/render_pgbouncer.h"
#include "steward/pooler/pooler_duty.h"
#include "steward/pooler/pooler_password.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kStatement = 10s;
// Databases that somebody has made from another template than template1 have no function yet.
constexpr Duration kNewDatabases = 30s;

class PoolerLoginDuty : public Duty {
  public:
    explicit PoolerLoginDuty(const Tools& tools) : tools_(tools) {}
    std::string_view name() const override { return "pooler_login"; }

    Async<Report> attend(News& news) override {
        const SituationPtr now = news.latest();
        if (!now->care.pooler.enabled || !now->beside_primary()) {
            done_.clear();
            co_return Report{.text = now->care.pooler.enabled ? "the primary's steward does it" : "off",
                             .elsewhere = now->care.pooler.enabled};
        }
        PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", after(kStatement)));
        PGHERD_CO_CHECK(co_await care_for_roles(*session));
        PGHERD_CO_TRY(const sql::Table databases,
                      co_await session->query("SELECT oid, datname FROM pg_database WHERE datallowconn ORDER "
                                              "BY datname = 'postgres' DESC, datname",
                                              after(kStatement)));
        std::map<std::string, std::string> done;  // oid to name
        for (std::size_t row = 0; row < databases.rows.size(); ++row) {
            const std::string oid = databases.at(row, "oid"), name = databases.at(row, "datname");
            if (!done_.contains(oid)) PGHERD_CO_CHECK(co_await care_for_database(name));
            done.emplace(oid, name);
        }
        done_ = std::move(done);
        co_return Report{
            .text = fmt::format("users of {} databases can log in through the pooler", done_.size()),
            .again = kNewDatabases};
    }

  private:
    Async<void> care_for_roles(sql::Connection& session) {
        PGHERD_CO_TRY(const std::string password, pooler_password(tools_.settings.agent));
        PGHERD_CO_TRY(const sql::Table found,
                      co_await session.query(care::pooler_roles_query(kPoolerRole), after(kStatement)));
        const std::vector<care::PoolerRole> there = pooler_roles(found);
        care::PoolerLoginWish wish{.group = kPoolerRole, .later = found.at(0, "later")};
        if (const auto login = login_with(password, there)) {
            wish.login = *login;
        } else {
            wish.login = care::next_pooler_login(kPoolerRole, there);
            PGHERD_CO_TRY(wish.verifier, session.encrypt_password(wish.login, password));
        }
        for (const std::string& statement : care::pooler_role_statements(wish, there))
            PGHERD_CO_CHECK(co_await session.query(statement, after(kStatement)));
        co_return Status{};
    }

    Async<void> care_for_database(const std::string& name) {
        PGHERD_CO_TRY(const auto session, co_await tools_.connect(name, after(kStatement)));
        PGHERD_CO_TRY(const sql::Table answer,
                      co_await session->query(care::pooler_function_query(kPoolerRole), after(kStatement)));
        if (answer.at(0, "there") == "t") co_return Status{};
        PGHERD_CO_CHECK(
            co_await session->query(care::pooler_function_statements(kPoolerRole, name), after(kStatement)));
        co_return Status{};
    }

    const Tools& tools_;
    std::map<std::string, std::string> done_;
};

}  // namespace

std::unique_ptr<Duty> make_pooler_login_duty(const Tools& tools) {
    return std::make_unique<PoolerLoginDuty>(tools);
}

}  // namespace pgherd::steward
