#include "steward/import_sql/servers.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/choice.h"
#include "steward/import_plan/texts.h"
#include "steward/import_sql/accounts.h"
#include "steward/import_sql/database_copy.h"
#include "steward/import_sql/fence.h"
#include "steward/import_sql/guard_sessions.h"
#include "steward/import_sql/probes.h"
#include "steward/import_sql/publication.h"
#include "steward/import_sql/staging.h"
#include "steward/import_sql/standing.h"

namespace pgherd::importing {
namespace {

class SqlServers final : public Servers {
  public:
    SqlServers(const steward::Tools& tools, Ledger& ledger, Progress& progress)
        : ledger_(ledger),
          transfer_{tools, ledger.record(), progress, "pgherd import " + ledger.record().tag},
          guard_(transfer_) {}

    Async<void> end_source_sessions() override {
        source_ = {};
        PGHERD_CO_TRY(Session session, co_await home());
        co_return co_await session.terminate(ours());
    }

    Async<void> end_cluster_sessions() override {
        cluster_ = {};
        PGHERD_CO_TRY(cluster_, co_await transfer_.cluster());
        co_return co_await cluster_.terminate(ours());
    }

    std::unique_ptr<DatabaseCopy> copy_of(Database database) override {
        return make_database_copy(transfer_, std::move(database));
    }

    Async<void> reserve_name(std::string staging) override {
        return importing::reserve_name(transfer_, ledger_, cluster_, std::move(staging));
    }

    Async<void> import_roles() override {
        PGHERD_CO_CHECK(co_await update_roles());
        co_return Status{};
    }

    Async<Rehearsal> rehearse() override {
        PGHERD_CO_CHECK(co_await connect_source());
        PGHERD_CO_TRY(stamp_, co_await read_accounts_stamp(source_, record().takes_all));
        PGHERD_CO_TRY(RolePlan plan, co_await update_roles());
        plan.statements.clear();
        PGHERD_CO_TRY(RoleTrial trial, co_await try_roles(source_, cluster_, plan));
        PGHERD_CO_TRY(const auto databases, co_await find_other_databases(source_, record()));
        trial.differences.insert(trial.differences.end(), databases.begin(), databases.end());
        co_return Rehearsal{std::move(plan.at_cutover), std::move(trial.differences)};
    }

    Async<bool> source_is_unchanged() override {
        PGHERD_CO_TRY(const std::string stamp, co_await read_accounts_stamp(source_, record().takes_all));
        co_return stamp == stamp_;
    }

    Async<std::vector<api::ImportFinding>> find_obstacles() override {
        PGHERD_CO_TRY(auto obstacles,
                      co_await find_fence_obstacles(source_, record(), transfer_.application));
        PGHERD_CO_TRY(const auto roles, co_await roles_without_password(record(), cluster_));
        if (!roles.empty())
            obstacles.insert(
                obstacles.begin(),
                {true, "these roles have no password that the cluster accepts: " + name_list(roles),
                 "In `pgherd ctl psql`, run \\password NAME or ALTER ROLE NAME NOLOGIN for each."});
        if (record().wants_cutover()) PGHERD_CO_CHECK(co_await probe_again(obstacles));
        co_return obstacles;
    }

    Async<std::unique_ptr<Fence>> fence() override {
        PGHERD_CO_TRY(Session session, co_await home());
        co_return co_await make_fence(std::move(session), record(), transfer_.application);
    }

    Async<std::string> prepare_renaming(std::string staging) override {
        return importing::prepare_renaming(cluster_, record().database(staging));
    }

    Async<bool> may_open_source() override {
        PGHERD_CO_TRY(Session session, co_await home());
        PGHERD_CO_TRY(
            const std::string ours,
            co_await session.value(fmt::format(
                "SELECT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = ANY ({})) OR NOT "
                "EXISTS (SELECT FROM pg_database WHERE datname = ANY ({}) AND NOT datallowconn)",
                slot_names(record().databases), name_array(record().source_names()))));
        co_return ours == "t";
    }

    // A server that refuses the login, or has closed the database, is not lost.
    Async<Names> lost_databases() override {
        Names lost;
        const std::vector<Database> databases = record().databases;
        for (const Database& database : databases) {
            auto session = co_await transfer_.source(database.name);
            if (!session) {
                const SqlState state = session.error().sqlstate;
                if (state == SqlState() || state == sql::kInvalidCatalogName) lost.push_back(database.name);
                continue;
            }
            const auto standing = co_await find_standing(transfer_, *session, database);
            if (standing) continue;
            if (standing.error().code != ErrorCode::conflict) co_return std::unexpected(standing.error());
            lost.push_back(database.name);
        }
        co_return lost;
    }

    Async<Look> look() override { return guard_.look(); }
    Async<void> give_way() override { return guard_.give_way(); }

    Async<void> drop_slots() override {
        PGHERD_CO_TRY(Session session, co_await home());
        co_return co_await importing::drop_slots(session, record().databases);
    }

    Async<Left> unpublish(Database database) override {
        PGHERD_CO_TRY(Session session, co_await home());
        PGHERD_CO_TRY(const std::string open,
                      co_await session.value("SELECT datallowconn FROM pg_database WHERE datname = " +
                                             quote_literal(database.name)));
        if (open != "t") co_return open.empty() ? Left::absent : Left::closed;
        if (database.published) {
            PGHERD_CO_TRY(Session inside, co_await transfer_.source(database.name));
            PGHERD_CO_CHECK(co_await unpublish_all(transfer_, inside, database));
        }
        co_return Left::open;
    }

    std::string manual_removal(const Database& database) const override {
        return importing::manual_removal(database);
    }
    Async<void> tidy_opened(Database database) override {
        return importing::tidy_opened(transfer_, ledger_, std::move(database));
    }
    Async<void> drop_copy(Database database) override { return drop_staging(transfer_, std::move(database)); }
    Async<void> drop_imported_roles(std::set<std::string> keep) override {
        return importing::drop_imported_roles(transfer_, ledger_, cluster_, std::move(keep));
    }

  private:
    const Record& record() const { return ledger_.record(); }
    std::string ours() const { return "application_name = " + quote_literal(transfer_.application); }
    Async<Session> home() const {
        return transfer_.source(record().offline ? record().databases.front().name : record().home);
    }

    Async<void> connect_source() {
        if (source_.ok()) co_return Status{};
        PGHERD_CO_TRY(source_, co_await transfer_.source(record().databases.front().name));
        co_return Status{};
    }

    // For what the source has gained since the check.
    Async<void> probe_again(std::vector<api::ImportFinding>& obstacles) {
        for (const std::string& name : record().source_names()) {
            PGHERD_CO_TRY(Session source, co_await transfer_.source(name));
            PGHERD_CO_TRY(const auto findings,
                          co_await probe_database(source, cluster_, record(), name, ProbeTime::cutover));
            for (const api::ImportFinding& finding : findings) {
                if (finding.obstacle)
                    obstacles.push_back(finding);
                else
                    PGHERD_CO_CHECK(co_await ledger_.note(finding));
            }
        }
        co_return Status{};
    }

    Async<RolePlan> update_roles() {
        PGHERD_CO_CHECK(co_await connect_source());
        PGHERD_CO_TRY(RolePlan plan, co_await plan_role_import(transfer_, source_, cluster_));
        if (plan.statements.empty() && plan.created == record().roles) co_return plan;
        const auto note_roles = [&](Record& stored) {
            stored.roles = plan.created;
            for (const api::ImportFinding& finding : plan.findings) stored.note(finding);
        };
        if (const Status done = co_await ledger_.change(note_roles, join(plan.statements, "; ")); !done)
            co_return std::unexpected(with_context(done.error(), "cannot create the roles"));
        co_return plan;
    }

    Ledger& ledger_;
    Transfer transfer_;
    GuardSessions guard_;
    Session source_;   // in the first imported database
    Session cluster_;  // since end_cluster_sessions()
    std::string stamp_;
};

}  // namespace

std::unique_ptr<Servers> make_servers(const steward::Tools& tools, Ledger& ledger, Progress& progress) {
    return std::make_unique<SqlServers>(tools, ledger, progress);
}

}  // namespace pgherd::importing
