// From the roles of the source and those of the cluster, to the statements that carry them over.
//
// A role that the cluster had before keeps its attributes and its password, and nobody becomes a member of
// one of its superusers. A role that the import has created follows each change on the source. Whatever an
// administrator changes in the cluster, such as a password, stays until then.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "steward/import_plan/record.h"

namespace pgherd::importing {

// `entry`: "name=value", as pg_db_role_setting has it. Gives the end of an ALTER ROLE or ALTER DATABASE.
std::string set_clause(const std::string& entry);

struct SourceRole {
    std::string attributes;  // "LOGIN NOSUPERUSER …"
    bool login = false;
    std::optional<std::string> password = {};        // as it is stored; none = it cannot be read
    std::string known_password = {};                 // a verifier, for the role that imports
    std::map<std::string, std::string> groups = {};  // with the options of each membership
    std::vector<std::string> settings = {};
    std::string comment = {};
};

struct ClusterRole {
    bool superuser = false;
    std::string password = {};
    std::set<std::string> groups = {};  // without those that the cluster spec has given
};

struct RoleFacts {
    std::map<std::string, SourceRole> source;  // without the predefined roles
    std::map<std::string, ClusterRole> cluster;
    std::set<std::string> reserved;       // the agents log in with these
    std::map<std::string, Role> created;  // by this import so far
};

struct RolePlan {
    std::vector<std::string> statements;
    std::vector<std::string> at_cutover;  // for the roles that the cluster had before
    std::map<std::string, Role> created;  // after `statements`
    std::vector<api::ImportFinding> findings;
};
RolePlan plan_roles(const RoleFacts& facts);

}  // namespace pgherd::importing
