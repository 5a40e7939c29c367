// Gives PgBouncer its login in PostgreSQL, and in each database the function by which it knows users. The
// steward beside the primary does this.
#include <map>

#include <fmt/format.h>

#include "steward/core/own_login.h"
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
// `grants` changes when a right of the group is revoked in that database, or its function is dropped. All
// databases share pg_shdepend, so this takes no session in any of them.
constexpr const char* kDatabasesAndGrants = R"(SELECT d.oid, datname,
 concat(g.oid, has_database_privilege(g.oid, d.oid, 'CONNECT'),
  ARRAY(SELECT objid FROM pg_shdepend WHERE dbid = d.oid AND refobjid = g.oid ORDER BY objid)) AS grants
 FROM pg_database d, pg_roles g WHERE datallowconn AND rolname = $1 ORDER BY datname = 'postgres' DESC, datname)";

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
                      co_await session->query(kDatabasesAndGrants, {kPoolerRole}, after(kStatement)));
        std::map<std::string, std::string> done;  // oid to grants
        for (std::size_t row = 0; row < databases.rows.size(); ++row) {
            const std::string oid = databases.at(row, "oid"), name = databases.at(row, "datname");
            const std::string grants = databases.at(row, "grants");
            if (!done_.contains(oid) || done_[oid] != grants)
                PGHERD_CO_CHECK(co_await care_for_database(name));
            done.emplace(oid, grants);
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
        if (!wish.verifier.empty()) PGHERD_CO_CHECK(co_await end_stewards_sessions(session, there));
        co_return co_await keep_login(session, tools_.log, wish.login, kPoolerRole, after(kStatement));
    }

    // A steward looks for the new login only when its own session is refused. A login that was changed by SQL
    // may still have open ones. After a rotation they are simply opened again.
    static Async<void> end_stewards_sessions(sql::Connection& session, std::vector<care::PoolerRole> there) {
        for (const care::PoolerRole& role : there)
            PGHERD_CO_CHECK(co_await session.query(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1 AND "
                "starts_with(application_name, 'pgherd pooler ')",
                {role.name}, after(kStatement)));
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
