// Gives PgBouncer and the gateways their login in PostgreSQL, and removes what release 0.1 kept for PgBouncer
// in the users' databases. The steward beside the primary does this.
#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/sql/own_session.h"
#include "steward/core/own_login.h"
#include "steward/policy/pooler_login.h"
#include "steward/policy/render_pgbouncer.h"
#include "steward/pooler/pooler_duty.h"
#include "steward/pooler/pooler_password.h"
#include "steward/pooler/proxy_access.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kStatement = 10s;
constexpr Duration kLookForRole = 2s;
constexpr Duration kLookAtRoles = 30s;  // for what somebody has changed by SQL

class PoolerLoginDuty : public Duty {
  public:
    explicit PoolerLoginDuty(const Tools& tools) : tools_(tools) {}
    std::string_view name() const override { return "pooler_login"; }

    Async<Report> attend(News& news) override {
        const SituationPtr now = news.latest();
        const bool enabled = now->care.pooler.enabled || now->care.gateway.enabled;
        if (enabled && now->config.standby_cluster) co_return co_await find_replicated_role(*now);
        if (!enabled || !now->beside_primary()) login_.clear();
        if (!now->beside_primary()) {
            last_in_use_.reset();
            functions_are_gone_ = false;
            co_return Report{.text = enabled ? "managed by the primary's steward" : "off",
                             .elsewhere = enabled};
        }
        if (!enabled && functions_are_gone_) co_return Report{.text = "off"};
        PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", after(kStatement)));
        if (enabled) PGHERD_CO_CHECK(co_await care_for_roles(*now, *session));
        PGHERD_CO_TRY(const std::string users, co_await remove_functions(*session));
        std::string text = enabled ? "the poolers can look up user passwords" : "off";
        if (!users.empty()) text += "; function pgherd.login is kept for the earlier release on " + users;
        co_return Report{.text = std::move(text), .again = kLookAtRoles};
    }

    void show(api::DutyReport& shown) const override { shown.login = login_; }

  private:
    // Gateways that run elsewhere learn its name from the leader.
    Async<Report> find_replicated_role(const Situation& now) {
        PGHERD_CO_TRY(const std::string password, pooler_password(tools_.settings.agent, now.config));
        const auto role = co_await find_pooler_role(tools_, password);
        login_ = role.value_or(login_);
        co_return Report{
            .text = role ? "replicated from the source" : "waiting for the source to create the login",
            .again = role ? kLookAtRoles : kLookForRole};
    }

    Async<void> care_for_roles(const Situation& now, sql::Connection& session) {
        PGHERD_CO_TRY(const std::string password, pooler_password(tools_.settings.agent, now.config));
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
        // Nobody gets to use a login that lacks its rights.
        PGHERD_CO_CHECK(co_await session.query("BEGIN", after(kStatement)));
        for (const std::string& statement : care::pooler_role_statements(wish, there))
            PGHERD_CO_CHECK(co_await session.query(statement, after(kStatement)));
        PGHERD_CO_TRY(const sql::Table missing,
                      co_await session.query(
                          care::pooler_rights_query(kPoolerRole, wish.login,
                                                    sql::usual_settings() + " -c search_path=pg_catalog"),
                          after(kStatement)));
        for (std::size_t row = 0; row < missing.rows.size(); ++row)
            PGHERD_CO_CHECK(co_await session.query(missing.at(row, "statement"), after(kStatement)));
        PGHERD_CO_CHECK(co_await session.query("COMMIT", after(kStatement)));
        login_ = wish.login;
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

    // Removes the function pgherd.login from all databases, or gives the members whose poolers still use it.
    // The function stays a while longer, because such a pooler may just be logging in.
    Async<std::string> remove_functions(sql::Connection& session) {
        PGHERD_CO_TRY(
            const sql::Table databases,
            co_await session.query(care::databases_with_function_query(kPoolerRole), after(kStatement)));
        functions_are_gone_ = databases.rows.empty();
        if (functions_are_gone_) co_return "";
        PGHERD_CO_TRY(
            const sql::Table older,
            co_await session.query(
                "SELECT string_agg(split_part(application_name, ' ', 3), ', ') AS members FROM "
                "pg_stat_activity WHERE starts_with(usename, $1) AND "
                "starts_with(application_name, 'pgherd pooler ') AND NOT starts_with(application_name, $2)",
                {kPoolerRole, fmt::format("pgherd {} ", kPoolerSession)}, after(kStatement)));
        const std::string members = older.at(0, "members");
        if (!last_in_use_ || !members.empty()) last_in_use_ = boottime_now();
        if (boottime_now() < *last_in_use_ + kLookAtRoles) co_return members;
        std::vector<std::string> problems;
        for (std::size_t row = 0; row < databases.rows.size(); ++row)
            if (const Status removed = co_await remove_function(databases.at(row, "datname")); !removed)
                problems.push_back(fmt::format("cannot drop function pgherd.login in database \"{}\": {}",
                                               databases.at(row, "datname"), removed.error().message));
        if (!problems.empty()) co_return fail(join(problems, "; "));
        co_return "";
    }

    Async<void> remove_function(std::string database) const {
        PGHERD_CO_TRY(const auto session, co_await tools_.connect(database, after(kStatement)));
        PGHERD_CO_CHECK(co_await session->query(
            "SET lock_timeout = '3s'; " + care::function_removal(kPoolerRole, database), after(kStatement)));
        co_return Status{};
    }

    const Tools& tools_;
    std::string login_;  // the role that has the current password
    bool functions_are_gone_ = false;
    std::optional<Instant> last_in_use_;  // when the functions may last have been needed
};

}  // namespace

std::unique_ptr<Duty> make_pooler_login_duty(const Tools& tools) {
    return std::make_unique<PoolerLoginDuty>(tools);
}

}  // namespace pgherd::steward
