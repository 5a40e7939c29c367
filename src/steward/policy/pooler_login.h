// What PgBouncer needs in PostgreSQL to let users in: a login of its own, which may read the hashes of
// passwords in the database `postgres`. It needs nothing in any other database. Pure.
//
// The members' poolers hear of a new password at different times, so each password has a login of its own,
// which is found by its verifier. A former one is good for a while after the next one has been made. All of
// them belong to one role, the *group*, which may read pg_authid and has no other right.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pgherd::care {

// A role of the poolers that is in PostgreSQL.
struct PoolerRole {
    std::string name;
    std::string verifier;  // of its password, as PostgreSQL stores it; empty = none
    bool can_log_in = false;
    bool ends = false;  // a time is set from which its password is refused …
    bool over = false;  // … and has passed
};
// Gives one row for each of them: `name`, `verifier`, `can_log_in`, `ends`, `over`, and the time `later` at
// which a login ends that has become a former one now.
std::string pooler_roles_query(const std::string& group);

// The login for a password that has none yet.
std::string next_pooler_login(const std::string& group, const std::vector<PoolerRole>& there);

struct PoolerLoginWish {
    std::string group;
    std::string login;     // whose password is the one that counts
    std::string verifier;  // of that password, if the login is still to be made
    std::string later;     // see above
};
// One statement for each thing that is missing.
std::vector<std::string> pooler_role_statements(const PoolerLoginWish& wish,
                                                const std::vector<PoolerRole>& there);

// Gives a row with the `statement` for each right that the group lacks, and for each of pgherd's pinned
// settings that the login lacks. PgBouncer cannot bring these along.
std::string pooler_rights_query(const std::string& group, const std::string& login,
                                std::string_view pinned_options);

// How the poolers read passwords. Beside a primary with a steward of release 0.1 there is only the function
// pgherd.login, which that steward keeps in every database.
enum class Lookup : std::uint8_t { catalog, function };
// Gives one row with the column `by_function`.
std::string lookup_query();
// For the role $1 if it may log in: `name`, and `password`, which is NULL if there is none or it has expired.
std::string password_query(Lookup lookup);
// The same for all roles that have a valid password.
std::string passwords_query(Lookup lookup);
// Gives one row with the column `digest`, which changes with them.
std::string passwords_digest_query(Lookup lookup);

// Gives the `datname` of each database that may still have that function. It runs in the database `postgres`.
std::string databases_with_function_query(const std::string& group);
// Takes the function and the group's rights out of the database in which it runs.
std::string function_removal(const std::string& group, const std::string& database);

}  // namespace pgherd::care
