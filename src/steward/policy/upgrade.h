// What is left to do in the databases after a major upgrade, and what to say of a spec with another version.
//
// pg_upgrade leaves extensions at their old versions, and the planner without statistics; since PostgreSQL 18
// it carries most of them over. So all tables get rough statistics first, which takes moments, and full ones
// afterwards. Two transaction IDs tell the rough ones from others, so any primary can go on where another has
// stopped.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "steward/policy/accounts.h"

namespace pgherd::care {

// Statistics that were written between the two transactions are rough.
struct UpgradeProgress {
    std::optional<std::uint32_t> began;
    std::optional<std::uint32_t> estimated;
    bool finished = false;
};
// "734", "734 790" or "finished". Any other text counts as no progress.
UpgradeProgress parse_upgrade_progress(std::string_view text);

struct UpgradeStep {
    enum class Work { begin, estimate, end_estimates, memberships, extensions, statistics, finish };
    Work work = Work::begin;
    std::string database = std::string(kHomeDatabase);
    auto operator<=>(const UpgradeStep&) const = default;
};

struct UpgradeFacts {
    int from = 0;  // major versions
    int to = 0;
    UpgradeProgress progress;
    std::vector<std::string> databases;
    std::set<UpgradeStep> tried;
    bool has_problems = false;
};
// Nothing if all is finished, or if only problems are left.
std::optional<UpgradeStep> next_upgrade_step(const UpgradeFacts& facts);

// A table that lacks statistics of some kind, or has rough ones.
struct TableSeen {
    std::string name;             // quoted, with its schema
    std::string root;             // the same of the partitioned table at the top, if it is a partition
    bool has_statistics = false;  // of any column
};
// What follows ANALYZE in each statement that is needed. Rough statistics never replace existing ones.
std::vector<std::string> tables_to_analyze(const std::vector<TableSeen>& tables, int major, bool roughly);

// An upgrade to PostgreSQL 16 or later from an earlier one forgets who has given a membership. pgherd would
// then never take it back (accounts.h). Gives the statements that make a wished one its own again.
std::optional<std::string> reclaim_membership(const AccountWishes& wishes, const std::string& user,
                                              const std::string& group);

struct VersionAdvice {
    std::string text;  // empty: the spec agrees
    bool trouble = false;
};
// `wanted`: 0 is any. `first`: the version from which the data was first upgraded, or else the running one.
VersionAdvice advise_on_version(int wanted, int running, int first);

}  // namespace pgherd::care
