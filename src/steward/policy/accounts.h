// From the databases and users that a cluster should have, and those that its server has, to the statements
// that are missing.
//
// What people have made by hand stays. A user or a database goes only where the document says `absent`, and a
// membership is taken back only if pgherd has given it: PostgreSQL keeps who has given each one, and pgherd
// gives them in the name of the role `pgherd_steward`. Nothing else is remembered, so an interrupted pass is
// simply repeated.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/care.h"
#include "steward/policy/rights.h"

namespace pgherd::care {

// In whose name pgherd gives memberships. Nobody can log in with it.
inline constexpr std::string_view kGiver = "pgherd_steward";
// A setting of a new database, which the transaction with its `init_sql` removes.
inline constexpr std::string_view kInitSqlPending = "pgherd.init_sql";
// Always there, and where everything runs that belongs to no database.
inline constexpr std::string_view kHomeDatabase = "postgres";

struct AccountWishes {
    std::map<std::string, DatabaseWish> databases;
    std::map<std::string, UserWish> users;
    bool operator==(const AccountWishes&) const = default;

    bool empty() const { return databases.empty() && users.empty(); }
    // The databases that have readers and writers: those of the document, and others that its users use.
    std::set<std::string> databases_in_use() const;
};

struct DatabaseSeen {
    std::string owner;
    bool unfinished = false;       // made, but nobody may connect yet
    std::set<std::string> guests;  // roles of pgherd that may connect
    bool open_to_all = false;      // PUBLIC may connect
    // Changes when its owner or its privileges do, and when it is made anew.
    std::string identity = {};
    // Changes when a row of it is written, of its catalog too. Empty if the server does not count them.
    std::string writes = {};
    std::string oid = {};
    std::string encoding = {};
    std::string locale = {};
    std::string icu_locale = {};  // empty unless ICU provides its default collation
};

struct RoleSeen {
    bool login = false;
    bool superuser = false;
    bool inherit = true;
    int connections = -1;
    std::string password;             // as it is stored
    std::set<std::string> member_of;  // without memberships that give no rights, unless pgherd has given them
    std::set<std::string> given;      // those of `member_of` that pgherd has given
    std::set<std::string> databases;  // that hold something of it, or rights; only asked for leaving()
};

struct ServerSeen {
    std::string superuser;
    std::set<std::string> agents_users;  // with which the agents log in; no document changes them
    std::map<std::string, DatabaseSeen> databases;
    std::map<std::string, RoleSeen> roles;
    bool memberships_have_options = false;              // since PostgreSQL 16
    std::map<std::string, std::string> encodings = {};  // PostgreSQL's names for those that the wishes have
};

struct Statement {
    std::string what;  // "create the user \"shop\""
    std::string database;
    std::string sql;       // several commands are one transaction
    bool secret = false;   // has a verifier in it, which belongs into no log
    bool needed = true;    // the users of the database cannot work without it
    bool of_user = false;  // it may change its session, and so gets one of its own
};

struct AccountPlan {
    std::vector<Statement> statements;  // in this order. One that fails does not hold up the others.
    std::vector<std::string> problems;  // what no statement can put right
    std::set<std::string> refused;      // users whose role must not be changed
};

// Roles that are to be removed, if they are there.
std::set<std::string> leaving(const AccountWishes& wishes);
// Users, databases as such, and who may do what. It comes before the inside of databases.
AccountPlan plan_server(const AccountWishes& wishes, const ServerSeen& seen);
// Users and databases that are to go. It comes last, and nobody else waits for it.
AccountPlan plan_removals(const AccountWishes& wishes, const ServerSeen& seen);

struct InsideSeen {
    std::set<std::string> extensions;
    std::set<std::string> available;  // extensions that are installed on this machine
    std::string owner;                // of the database
    std::set<std::string> trusted;    // extensions that the owner may create
    // Extensions of other roles that have their default comment, which the owner could not restore.
    std::set<std::string> commented;
    int version = 0;  // major one of the server
    // PostgreSQL 14 lets everybody create in the schema `public`. True where only invited users can connect.
    bool public_is_open = false;
    bool awaits_init_sql = false;
    Gaps gaps;
};
AccountPlan plan_inside(const std::string& database, const DatabaseWish& wish, const InsideSeen& seen);

}  // namespace pgherd::care
