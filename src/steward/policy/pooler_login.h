// What PgBouncer needs in PostgreSQL to let users in: a login of its own, and in each database a function
// that tells the verifier of a user's password. Pure.
//
// The members' poolers hear of a new password at different times, so each password has a login of its own,
// which is found by its verifier. A former one is good for a while after the next one has been made. All of
// them belong to one role, the *group*, which may call the function and has no other right.
#pragma once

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

// Gives one row with the column `there`: whether the role may connect to the database of this session, and
// the database has the function in its newest form.
std::string pooler_function_query(const std::string& role);
// Sees to both, in one transaction. What somebody else has put in its place becomes the superuser's.
std::string pooler_function_statements(const std::string& role, const std::string& database);

}  // namespace pgherd::care
