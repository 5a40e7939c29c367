// The one verdict on a cluster's health, as a list of checks. `ctl status`, GET /checks and the page, the
// metrics, the operator's conditions and the charm's status all come from here, and judge nothing themselves.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agent/health/judgement.h"
#include "cluster/api/steward_report.h"

namespace pgherd::health {

// The numbers are those of the metric, and of Nagios.
enum class Level : std::uint8_t { ok = 0, warning = 1, failed = 2 };
std::string_view to_string(Level level);  // "OK", "WARNING", "FAILED"

inline constexpr std::string_view kClusterCheck = "cluster";

struct Check {
    enum class Basis : std::uint8_t {
        cluster,  // the store, and the answers of all members
        agent,
        duty,
        // What is not known counts as failed, except for a steward that nobody needs.
        duty_starting,
        no_steward,
        steward_unreachable,
    };
    std::string name;    // kClusterCheck, a duty of the steward, or a topic of the agent
    std::string member;  // empty = the whole cluster
    Basis basis = Basis::cluster;
    Level level = Level::ok;
    std::string text;
    std::string hint;        // the next step; every check that is not OK has one
    std::string since;       // ISO 8601; may be empty
    bool elsewhere = false;  // another member's steward has this duty

    bool failed() const { return level == Level::failed; }
    bool is_known() const { return basis <= Basis::duty; }
};

struct MemberAnswers {
    Result<api::MemberStatus> status;
    Result<api::StewardReport> steward;  // without duties if no steward has reported
};
using ClusterAnswers = std::map<MemberName, MemberAnswers>;

// A cluster whose configuration has no section `pgherd`, such as Patroni's, needs none.
bool needs_stewards(const JsonObject& config);

// The checks of one member's agent and steward. None if it did not answer; check_cluster() reports that.
std::vector<Check> check_member(const std::string& member, const MemberAnswers& answers, bool needs_steward);

// The checks of the cluster, followed by those of its members. Unless `whole`, only the checks that concern
// the members in `answers`.
std::vector<Check> check_cluster(const ClusterView& view, const ClusterAnswers& answers, bool whole = true);

Level worst_of(const std::vector<Check>& checks);

}  // namespace pgherd::health
