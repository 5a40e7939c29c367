#include "postgres/server/own_accounts.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/config/rendering.h"
#include "postgres/host/datadir.h"
#include "postgres/scram/scram.h"
#include "postgres/sql/own_session.h"

namespace pgherd::postgres {

namespace {

constexpr Duration kUndoneIsTold = std::chrono::hours(1);
constexpr Duration kSecretArrives = std::chrono::minutes(2);  // at all members, as the kubelet spreads it
constexpr Duration kNextRemedy = std::chrono::seconds(2);     // after one has failed

// One row for each account, in their order. The session keeps their names in a setting, so that the statement
// of the observation is always the same. A role's `version` changes with its password.
std::string account_rows() {
    return fmt::format(
        R"(SELECT name, place, a.xmin AS version, a.rolcanlogin AS logs_in, a.rolsuper AS superuser,
 a.rolreplication AS replicates, a.rolvaliduntil < 'infinity' AS expires, a.rolconnlimit IN (0, 1) AS limited,
 has_database_privilege(coalesce(a.oid, 0), d.oid, 'CONNECT') AS connects,
 current_database() <> 'postgres' OR (has_function_privilege(a.oid, '{}'::regprocedure, 'EXECUTE')) AS reads_files,
 (SELECT string_agg(setting, ' ') FROM pg_db_role_setting, unnest(setconfig) setting WHERE setrole = a.oid
  AND setdatabase IN (0, d.oid) AND starts_with(setting, 'session_preload_libraries=')) AS preloads,
 d.datallowconn AS home_is_open, d.datconnlimit IN (0, 1) AS home_is_limited
 FROM unnest(nullif(current_setting('pgherd.accounts', true), '')::name[]) WITH ORDINALITY own(name, place)
 LEFT JOIN pg_authid a ON a.rolname = name LEFT JOIN pg_database d ON d.datname = 'postgres')",
        fmt::join(kRewindFunctions, "'::regprocedure, 'EXECUTE') AND has_function_privilege(a.oid, '"));
}

Async<Table> read_accounts(Connection& session, std::vector<Account> accounts, Instant deadline) {
    std::vector<std::string> names;
    for (const Account& account : accounts) names.push_back(quote_literal(account.name));
    co_return co_await session.query(
        fmt::format(R"(SELECT set_config('pgherd.accounts', ARRAY[{}]::text, false);
SELECT own.*, rolpassword, current_database() <> 'postgres' OR session_user <> name AS makeshift,
 CASE WHEN starts_with(rolpassword, 'md5') THEN EXISTS (SELECT FROM pg_hba_file_rules
  WHERE auth_method = 'scram-sha-256' AND user_name && ARRAY['all', name::text]) END AS needs_scram
 FROM ({}) own LEFT JOIN pg_authid ON rolname = name ORDER BY place)",
                    join(names, ", "), account_rows()),
        deadline);
}

RoleFacts role_facts(const Table& roles, std::size_t row) {
    const auto is = [&](std::string_view column) { return roles.at(row, column) == "t"; };
    return {.exists = !roles.at(row, "version").empty(),
            .logs_in = is("logs_in"),
            .superuser = is("superuser"),
            .replicates = is("replicates"),
            .expires = is("expires"),
            .limited = is("limited"),
            .connects = roles.at(row, "connects") != "f",
            .reads_files = is("reads_files"),
            .preloads = !roles.at(row, "preloads").empty()};
}

// A limit does not hold for superusers.
HomeFacts home_facts(const Table& roles, const std::vector<Account>& accounts) {
    const auto rewinder = std::ranges::find(accounts, true, &Account::rewinds) - accounts.begin();
    return {.exists = !roles.at(0, "home_is_open").empty(),
            .open = roles.at(0, "home_is_open") == "t",
            .limited = roles.at(0, "home_is_limited") == "t" &&
                       roles.at(static_cast<std::size_t>(rewinder), "superuser") != "t"};
}

}  // namespace

OwnAccounts::OwnAccounts(ServerLayer& layer)
    : Part(layer), accepted_(read_password_file(read_file(password_file_path(host_.config())).value_or(""))) {
    // Examine the accounts again, which removes the peer line once it is no longer needed.
    recovery_.on_peer_login([this] { examined_.reset(); });
}

std::string_view OwnAccounts::column() {
    static const std::string column =
        fmt::format("(SELECT string_agg(own::text, '' ORDER BY place) FROM ({}) own)", account_rows());
    return column;
}

Async<void> OwnAccounts::repair(Connection& session, std::string seen, const PostgresState& state,
                                Instant deadline) {
    // A bootstrap makes the accounts itself.
    if (state.data == DataDirectory::valid && !configuration_.restored()) {
        Circumstances now{.seen = std::move(seen),
                          .accounts = accounts_of(host_.config().postgres),
                          .standing = standing_of(state),
                          .primary = state.primary()};
        if (now.seen.empty() || now != examined_ || boottime_now() >= try_again_) {
            examined_.reset();
            PGHERD_CO_CHECK(co_await examine(session, now, deadline));
            examined_ = std::move(now);
        }
        tell();
    }
    if (passwords_.former().empty() || !session.ok()) co_return Status{};
    const bool streaming = state.streaming();
    PGHERD_CO_CHECK(co_await passwords_.change_passwords(session, deadline));
    // A standby that is not streaming may have missed several changes.
    const auto& spec = configuration_.spec();
    if (passwords_.former().empty() || streaming || !spec || !spec->standby)
        co_return passwords_.write_password_file();
    const Endpoint upstream{spec->upstream.host, spec->upstream.port};
    if (upstream == silent_upstream_ && boottime_now() < silent_until_)
        co_return passwords_.write_password_file();
    const Status asked = co_await passwords_.drop_refused_passwords(spec->upstream, deadline);
    if (boottime_now() >= deadline) {
        constexpr Duration kSilentUpstreamPause = std::chrono::seconds(15);
        silent_upstream_ = upstream;
        silent_until_ = after(kSilentUpstreamPause);
    }
    co_return asked;
}

// The guard has a deadline only for a member that holds the lock.
OwnAccounts::Standing OwnAccounts::standing_of(const PostgresState& state) const {
    const DynamicConfig& cluster = settings_.dynamic();
    if (cluster.standby_cluster && !state.primary()) return Standing::in_standby_cluster;
    if (cluster.pause) return Standing::paused;
    const std::int64_t deadline = process_.status().deadline;
    const bool has_lock = deadline != guard::kDisarmed && deadline != guard::kNever;
    return state.primary() && has_lock ? Standing::leads : Standing::follows;
}

Async<void> OwnAccounts::examine(Connection& session, Circumstances now, Instant deadline) {
    PGHERD_CO_TRY(const Table roles, co_await read_accounts(session, now.accounts, deadline));
    std::vector<Finding> findings;
    for (AccountFault& fault : home_faults(home_facts(roles, now.accounts)))
        findings.push_back({.fault = std::move(fault)});
    std::map<std::string, Instant> behind;
    bool can_log_in = false;  // as usual
    for (std::size_t row = 0; row < now.accounts.size(); ++row) {
        const Account& account = now.accounts[row];
        RoleFacts role = role_facts(roles, row);
        if (role.preloads && account.administers)
            role.preloads = (co_await libraries_are_missing(deadline)).value_or(false);
        for (AccountFault& fault : role_faults(account, role))
            findings.push_back({.fault = std::move(fault),
                                .account = &account,
                                .sets_password = !role.exists,
                                .wanted = recovery_.adopting() && !role.exists});
        if (!role.exists) continue;
        const PasswordState password = password_state(account, roles, row, now.primary);
        if (password == PasswordState::new_elsewhere)
            behind[account.name] = behind_.contains(account.name)
                                       ? behind_[account.name]
                                       : after(account.password_in_file ? kSecretArrives : Duration{});
        else if (password != PasswordState::right)
            findings.push_back({.fault = {quote_identifier(account.name) +
                                              " has a password that differs from the configured one",
                                          ""},
                                .account = &account,
                                .sets_password = true,
                                .wanted = password == PasswordState::new_here ||
                                          (recovery_.adopting() && roles.at(row, "rolpassword").empty())});
        if (account.administers) can_log_in = findings.empty() && behind.empty();
    }
    behind_ = std::move(behind);
    if (findings.empty()) recovery_.finish_adoption();
    PGHERD_CO_CHECK(co_await settle(session, std::move(findings), now.standing, deadline));
    if (!can_log_in) co_return Status{};
    PGHERD_CO_CHECK(co_await recovery_.allow_peer(false));
    // A session in template1 would hinder CREATE DATABASE. The next observation opens a usual one.
    if (roles.at(0, "makeshift") == "t")
        static_cast<void>(co_await session.query("SELECT pg_terminate_backend(pg_backend_pid())", deadline));
    co_return Status{};
}

PasswordState OwnAccounts::password_state(const Account& account, const Table& roles, std::size_t row,
                                          bool primary) {
    if (!primary) witnessed_.clear();
    const std::string stored = roles.at(row, "rolpassword");
    // PasswordChange is about to do the rest.
    const FormerPasswords& former = passwords_.former();
    if (former.has(account.name) &&
        scram_accepts(stored, former.in_force({.username = account.name}).password))
        return PasswordState::right;
    const auto accepted = accepted_.find(account.name);
    const PasswordState state = judge_password(
        account, {.stored = stored,
                  .needs_scram = roles.at(row, "needs_scram") == "t",
                  .renewed = accepted != accepted_.end() && accepted->second != account.password,
                  .witnessed = witnessed_.contains(account.name)});
    if (state != PasswordState::right) return state;
    accepted_[account.name] = account.password;
    if (primary && scram_accepts(stored, account.password)) witnessed_.insert(account.name);
    return state;
}

// The agent's own sessions load none, but pg_rewind and pgBackRest may log in as the superuser, too.
Async<bool> OwnAccounts::libraries_are_missing(Instant deadline) {
    const auto session = co_await sessions_.connect(deadline, {{"options", sql::usual_settings()}});
    co_return !session && session.error().sqlstate == sql::kUndefinedFile;
}

// Puts right what this member may, and words the rest.
Async<void> OwnAccounts::settle(Connection& session, std::vector<Finding> findings, Standing standing,
                                Instant deadline) {
    std::vector<std::string> open;
    try_again_ = Instant::max();
    for (const Finding& finding : findings) {
        const bool left_alone = finding.account && finding.account->password.empty();
        std::string why = standing == Standing::in_standby_cluster
                              ? "it is replicated from the remote primary"
                          : standing == Standing::paused ? "the cluster is paused"
                          : left_alone                   ? "it has no configured password"
                                                         : "it is not the leader";
        if (standing == Standing::leads && !left_alone) {
            const Status done = co_await put_right(session, finding, deadline);
            if (done) continue;
            if (!session.ok()) co_return done;
            why = done.error().message;
            try_again_ = after(kNextRemedy);
        }
        std::vector<std::string> steps;
        if (!finding.fault.remedy.empty()) steps.push_back(finding.fault.remedy);
        if (finding.sets_password && !left_alone)
            steps.push_back("\\password " + quote_identifier(finding.account->name));
        open.push_back(fmt::format(
            "{}, and this agent cannot correct that ({}); {}run on the primary: {}", finding.fault.what, why,
            finding.fault.remedy.empty() ? "configure the intended password on all members, or " : "",
            join(steps, "; ")));
    }
    for (const std::string& sentence : open)
        if (!std::ranges::contains(open_, sentence)) log_.warning("account-changed", sentence);
    open_ = std::move(open);
    co_return Status{};
}

Async<void> OwnAccounts::put_right(Connection& session, Finding finding, Instant deadline) {
    std::string statements = finding.fault.remedy;
    if (finding.sets_password) {
        const Account& account = *finding.account;
        PGHERD_CO_TRY(const std::string verifier,
                      configured_verifier(session, account.name, account.password));
        statements += fmt::format("; ALTER ROLE {} PASSWORD {}", quote_identifier(account.name),
                                  quote_literal(verifier));
    }
    // To wait for somebody's open transaction would cost the session, and there may be no other. CREATE
    // DATABASE must be a transaction by itself.
    if (!statements.starts_with("CREATE DATABASE"))
        statements.insert(0, "SET LOCAL lock_timeout = '100ms'; ");
    PGHERD_CO_CHECK(co_await session.query(std::move(statements), deadline));
    if (finding.sets_password) accepted_[finding.account->name] = finding.account->password;
    if (finding.wanted) {
        log_.info("password-set", fmt::format("set the new password of \"{}\"", finding.account->name));
        co_return Status{};
    }
    log_.warning("account-put-right", "reverted a manual change: " + finding.fault.what);
    undone_.insert(finding.fault.what);
    undone_until_ = after(kUndoneIsTold);
    co_return Status{};
}

void OwnAccounts::tell() {
    const Instant now = boottime_now();
    std::vector<std::string> parts = open_;
    for (const auto& [user, from] : behind_)
        if (now >= from)
            parts.push_back(
                fmt::format("{} has the password from another member's configuration; put it into "
                            "postgresql.authentication of this member, and reload",
                            quote_identifier(user)));
    if (now >= undone_until_) undone_.clear();
    if (!undone_.empty())
        parts.push_back(
            fmt::format("pgherd reverted manual changes to objects that it depends on ({}), so the "
                        "configured passwords apply; to change one, edit postgresql.authentication or its "
                        "password file on all members and reload, which also clears this notice",
                        fmt::join(undone_, ", ")));
    if (parts.empty())
        runtime_.troubles().erase("accounts");
    else
        runtime_.troubles()["accounts"] = join(parts, "; ");
}

}  // namespace pgherd::postgres
