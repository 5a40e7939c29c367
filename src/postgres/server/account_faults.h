// What the agent's accounts must be like, and the statement that puts right each thing that they lack.
//
// Only what pgherd needs is a fault. Whatever else an administrator has given to these roles stays.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/agent_config.h"

namespace pgherd::postgres {

// The functions that pg_rewind calls on the source (PostgreSQL documentation, pg_rewind).
inline constexpr std::string_view kRewindFunctions[] = {
    "pg_catalog.pg_ls_dir(text, boolean, boolean)", "pg_catalog.pg_stat_file(text, boolean)",
    "pg_catalog.pg_read_binary_file(text)", "pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)"};
std::string rewind_grant(const std::string& user);

// A role of `postgresql.authentication`, and what it is used for. One role may have several uses.
struct Account {
    std::string name;
    std::string password;  // empty: it logs in by peer, trust or a certificate
    bool password_in_file = false;
    bool administers = false;
    bool replicates = false;
    bool rewinds = false;
    bool operator==(const Account&) const = default;
};
// The superuser comes first.
std::vector<Account> accounts_of(const PostgresConfig& config);

// The defaults describe a role that has just been created without options.
struct RoleFacts {
    bool exists = false;
    bool logs_in = false;
    bool superuser = false;
    bool replicates = false;
    bool expires = false;      // VALID UNTIL
    bool limited = false;      // to fewer connections than one copy or rewind takes
    bool connects = true;      // to the database `postgres`
    bool reads_files = false;  // may call kRewindFunctions
    bool preloads = false;     // has session_preload_libraries of its own, and these hinder it
};

// Of the database `postgres`.
struct HomeFacts {
    bool exists = true;
    bool open = true;
    bool limited = false;
};

struct AccountFault {
    std::string what;    // "\"replicator\" may not log in"
    std::string remedy;  // SQL
    bool operator==(const AccountFault&) const = default;
};

// The password is not among them. A role that is missing has one fault.
std::vector<AccountFault> role_faults(const Account& account, const RoleFacts& role);
std::vector<AccountFault> home_faults(const HomeFacts& home);

enum class PasswordState {
    right,
    new_here,       // this member's configuration has a new one, which is still to be set
    new_elsewhere,  // another member has set the one of its configuration, which differs from ours
    changed_by_sql,
};

struct PasswordFacts {
    std::string stored;       // pg_authid.rolpassword
    bool needs_scram = true;  // a line of pg_hba.conf would refuse an MD5 hash
    bool renewed = false;     // the configured password has changed since the server last accepted it
    bool witnessed = false;   // it has been right since this server became the primary
};
PasswordState judge_password(const Account& account, const PasswordFacts& facts);

}  // namespace pgherd::postgres
