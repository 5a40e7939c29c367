// How an agent gets into its own server after its account or its database was changed (see own_accounts.h).
#include <csignal>

#include <fmt/format.h>

#include "cluster/spec/default_hba.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/server/own_accounts.h"

namespace pgherd::postgres {

// Each way changes a parameter for good, so the tries come to an end.
Async<bool> Instance::OwnAccounts::locked_out(Error refusal, ConnectionParameters& parameters,
                                              bool any_database) {
    const Credentials superuser = server_.config_.postgres.superuser;
    const std::string name = quote_identifier(superuser.username);
    std::string advice;
    if (refusal.sqlstate == sql::kInvalidCatalogName ||
        refusal.sqlstate == sql::kObjectNotInPrerequisiteState) {
        if (!any_database) co_return false;
        if (std::exchange(parameters["dbname"], "template1") != "template1") co_return true;
        advice = "create or open the database postgres on the primary";
    } else if (refusal.code == ErrorCode::denied && !parameters["password"].empty()) {
        // The former password was tried, and the new one may count already.
        if (std::exchange(parameters["password"], superuser.password) != superuser.password) co_return true;
        if ((co_await allow_peer(true)).value_or(false)) {
            examined_.reset();  // so that the line goes again
            parameters["host"] = server_.socket_dir();
            parameters["password"] = parameters["channel_binding"] = "";
            co_return true;
        }
        advice = fmt::format(
            "run \\password {} on the primary and give the configured password, or put the present one into "
            "postgresql.authentication.superuser and reload",
            name);
    } else if (refused_by_hba(refusal) || refusal.sqlstate == sql::kInsufficientPrivilege) {
        advice = fmt::format(
            "see that pg_hba.conf lets it in, and run ALTER ROLE {} LOGIN SUPERUSER (or CREATE ROLE) on the "
            "primary, as another superuser or in single-user mode",
            name);
    } else {
        co_return false;
    }
    server_.troubles_["accounts"] =
        fmt::format("PostgreSQL does not let the agent in ({}); {}", refusal.message, advice);
    co_return false;
}

// Adds or removes the line by which the agent's system user logs in on the socket. That user can edit the
// file anyway. False: the files belong to the users. An instance that is being adopted gets the line in their
// file, too: its superuser may have no password yet.
Async<bool> Instance::OwnAccounts::allow_peer(bool allowed) {
    const Parameters parameters = server_.settings().parameters;
    if (parameters.contains("hba_file") || parameters.contains("ident_file")) co_return false;
    const std::string path = server_.config_dir() + "/pg_hba.conf";
    auto text = read_file(path);
    if (!text || (allowed && !is_written_here(*text) && !server_.adopting_)) co_return false;
    const std::string line = peer_hba_line(quote_identifier(server_.config_.postgres.superuser.username)) +
                             "  # as long as the agent's password is refused\n";
    const auto at = text->find(line);
    if (allowed == (at != std::string::npos)) co_return true;
    if (allowed)
        text->insert(is_written_here(*text) ? text->find('\n') + 1 : 0, line);
    else
        text->erase(at, line.size());
    PGHERD_CO_CHECK(write_file(server_.identity_, path, *text));
    // The server reads the file before it answers anybody who comes after the signal.
    PGHERD_CO_CHECK(co_await server_.send_signal(SIGHUP));
    server_.log_.info("agent-login", allowed
                                         ? "the agent's password is refused, so it logs in by peer for now"
                                         : "the agent logs in with its password again");
    co_return true;
}

// Up to PostgreSQL 16, a session that began as a superuser's may take any role's name. From 16 on, the role
// that initdb has made cannot lose its rights.
Async<bool> Instance::OwnAccounts::regain_rights(Connection& session, Instant deadline) {
    if (!session.ok() || SqlState(session.server_error().sqlstate) != sql::kInsufficientPrivilege)
        co_return false;
    const auto taken = co_await session.query(
        "SELECT set_config('session_authorization', rolname, false) FROM pg_roles WHERE rolsuper LIMIT 1",
        deadline);
    if (taken && !taken->rows.empty()) co_return true;
    server_.troubles_["accounts"] = fmt::format(
        "{0} is no superuser any more, so the agent cannot see its server; run ALTER ROLE {0} SUPERUSER on "
        "the primary, as another superuser or in single-user mode",
        quote_identifier(server_.config_.postgres.superuser.username));
    co_return false;
}

}  // namespace pgherd::postgres
