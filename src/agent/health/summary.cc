#include "agent/health/summary.h"

#include <algorithm>
#include <set>

namespace pgherd::health {
namespace {

bool has_nothing_to_say(const Check& check) {
    return check.level == Level::ok && (check.text.empty() || check.basis == Check::Basis::no_steward);
}

std::vector<Row> rows_of(const std::vector<Check>& checks, const std::string& name) {
    const bool done_by_one = std::ranges::any_of(
        checks, [&](const Check& check) { return check.name == name && !check.elsewhere; });
    std::vector<Row> rows;
    for (const Check& check : checks) {
        if (check.name != name || has_nothing_to_say(check)) continue;
        if (check.elsewhere && done_by_one && check.level == Level::ok) continue;
        auto same = std::ranges::find_if(
            rows, [&](const Row& row) { return row.level == check.level && row.text == check.text; });
        if (same == rows.end())
            same = rows.insert(
                rows.end(),
                {name, check.level, {}, check.text, check.hint, check.level == Level::ok ? "" : check.since});
        if (check.basis != Check::Basis::cluster) same->members.push_back(check.member);
    }
    return rows;
}

std::optional<Level> parse_level(std::string_view name) {
    for (const Level level : {Level::ok, Level::warning, Level::failed})
        if (to_string(level) == name) return level;
    return std::nullopt;
}

}  // namespace

std::vector<Row> summarize(const std::vector<Check>& checks) {
    std::vector<std::string> names;
    std::set<std::string> members;
    for (const Check& check : checks) {
        if (!std::ranges::count(names, check.name)) names.push_back(check.name);
        if (check.basis != Check::Basis::cluster) members.insert(check.member);
    }
    std::vector<Row> all;
    for (const std::string& name : names) {
        std::vector<Row> rows = rows_of(checks, name);
        for (Row& row : rows) {
            const bool needs_names = rows.size() > 1 || row.level != Level::ok;
            if (!needs_names || row.members.size() == members.size()) row.members.clear();
            all.push_back(std::move(row));
        }
    }
    return all;
}

Summary summarize(const ClusterView& view, const ClusterAnswers& answers) {
    const std::vector<Check> checks = check_cluster(view, answers);
    Summary summary{.level = worst_of(checks), .rows = summarize(checks)};
    const auto leader = view.unlocked() ? answers.end() : answers.find(view.leader->name);
    if (leader != answers.end() && leader->second.steward && !leader->second.steward->duties.empty())
        summary.backup = leader->second.steward->duty("backup");
    return summary;
}

void fields(Codec& codec, Row& row) {
    codec.always("check", row.check);
    codec.word("result", row.level, parse_level, Level::failed);
    codec.always("members", row.members);
    codec.always("text", row.text);
    codec.field("hint", row.hint);
    codec.field("since", row.since);
}

void fields(Codec& codec, Summary& summary) {
    codec.word("result", summary.level, parse_level, Level::failed);
    codec.always("checks", summary.rows);
    codec.field("backup", summary.backup);
}

}  // namespace pgherd::health
