// The protections that are not in force in a cluster, for the check `access`. Pure.
//
// Each of these is something that installations rely on, or that pgherd cannot prevent. So it is a warning.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/model/agent_config.h"
#include "cluster/spec/care.h"
#include "lib/json/codec.h"
#include "steward/policy/finding.h"

namespace pgherd::care {

// A row of pg_hba_file_rules for TCP connections.
struct HbaRow {
    int line = 0;
    std::string type;
    std::vector<std::string> databases;
    std::vector<std::string> users;
    bool any_address = false;
    bool takes_password = false;  // a role's password is enough
};
void fields(Codec& codec, HbaRow& row);
// Gives one row: `rules`, which are those as JSON, the `file`, and whether it was `edited` since it was
// loaded.
std::string hba_query();

struct HbaSeen {
    std::vector<HbaRow> rows;
    std::string text;
    bool own = false;       // the rules are an administrator's, and not the cluster spec's
    bool unloaded = false;  // the file is newer than the rules in effect
};

struct AccessFacts {
    const AgentConfig& agent;
    const JsonObject& config;  // the whole record
    const Care& care;
    bool has_pooler = false;  // on this member
    HbaSeen hba = {};
    std::vector<std::string> lifted = {};  // the users that have lately lost their `from` by being removed
};
Finding exposures(const AccessFacts& facts);

// The users that `before` has listed with a `from`, and of which `config` knows nothing.
std::set<std::string> removed_with_restriction(const JsonObject& before, const JsonObject& config);
bool knows_user(const JsonObject& config, const std::string& name);

}  // namespace pgherd::care
