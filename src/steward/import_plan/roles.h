// From the roles of the source and those of the cluster, to the statements that carry them over.
//
// A role that the cluster had before keeps its attributes and its password, and nobody becomes a member of
// one of its superusers. Sharing such a role with the source must not widen anybody's access unnoticed. A
// role that the import has created follows each change on the source. Whatever an administrator changes in
// the cluster, such as a password, stays until then.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "steward/import_plan/differences.h"
#include "steward/import_plan/record.h"

namespace pgherd::importing {

struct SourceRole {
    std::string attributes;  // "LOGIN NOSUPERUSER …"
    bool login = false;
    std::optional<std::string> password = {};        // as it is stored; none = it cannot be read
    std::string known_password = {};                 // a verifier, for the role that imports
    std::map<std::string, std::string> groups = {};  // with the options of each membership
    std::set<std::string> groups_of_spec = {};       // those of them that another pgherd has granted
    std::vector<std::string> settings = {};
    std::vector<std::string> privileges = {};  // "SET ON PARAMETER work_mem"
    std::string comment = {};
    bool imports = false;
    std::string given_password = {};        // that `known_password` was made from, with a new salt each time
    std::optional<Database> group_of = {};  // another pgherd uses this group for an imported database
};

struct ClusterRole {
    bool superuser = false;
    std::string password = {};
    std::set<std::string> groups = {};  // without those that the cluster spec has given
    std::set<std::string> groups_of_spec = {};
    std::vector<std::string> settings = {};
    std::vector<std::string> privileges = {};
    // One that is not imported, and in which it or one of its groups has objects or privileges.
    std::string other_database = {};
};

struct RoleFacts {
    std::map<std::string, SourceRole> source;  // without the predefined roles
    std::map<std::string, ClusterRole> cluster;
    std::set<std::string> reserved;       // the agents log in with these
    std::map<std::string, Role> created;  // by this import so far
};

struct RolePlan {
    std::vector<std::string> statements;
    std::vector<std::string> at_cutover;  // what concerns the roles that the cluster had before
    std::map<std::string, Role> created;  // after `statements`
    std::vector<api::ImportFinding> findings;
    std::vector<Difference> gains;  // what would have more effect than it has on its own side
    std::string importer;
};
RolePlan plan_roles(const RoleFacts& facts);

// For the inventories of both sides once the plan has run. It passes over what differs on purpose: the
// cluster's own roles and settings, the roles of a managed service, a login that an administrator has taken
// away for want of a password, and the memberships that the importing role has lost.
std::vector<Difference> compare_roles(Inventory source, Inventory cluster, const RolePlan& plan);

}  // namespace pgherd::importing
