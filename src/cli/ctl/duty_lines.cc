#include "cli/ctl/duty_lines.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::ctl {
namespace {

// Members of which the same is to be said.
struct Group {
    const DutySeen* first;
    std::vector<std::string> members;
};

std::vector<Group> groups_of(const std::vector<DutySeen>& seen, const std::string& duty) {
    std::vector<Group> groups;
    const bool told_by_one =
        std::ranges::any_of(seen, [&](const DutySeen& one) { return one.duty == duty && !one.elsewhere; });
    for (const DutySeen& one : seen) {
        const bool silent = one.text.empty() && one.state == kWell;
        if (one.duty != duty || silent || (one.elsewhere && told_by_one)) continue;
        const auto same = std::ranges::find_if(groups, [&](const Group& group) {
            return group.first->state == one.state && group.first->text == one.text;
        });
        if (same == groups.end())
            groups.push_back({&one, {one.member}});
        else
            same->members.push_back(one.member);
    }
    return groups;
}

std::string line(const DutySeen& seen, const std::string& title, const std::string& members) {
    const bool well = seen.state == kWell;
    return fmt::format("{} {}{}{}{}\n", well ? " " : "!", title, members, seen.text,
                       well || seen.since.empty() ? "" : fmt::format(" (since {})", seen.since));
}

}  // namespace

std::string duty_lines(const std::vector<DutySeen>& seen) {
    std::vector<std::string> duties;
    std::set<std::string> members;
    std::size_t width = 0;
    for (const DutySeen& one : seen) {
        if (one.text.empty()) continue;
        if (std::ranges::find(duties, one.duty) == duties.end()) duties.push_back(one.duty);
        width = std::max(width, one.duty.size());
        if (!one.member.empty()) members.insert(one.member);
    }
    std::string lines;
    for (const std::string& duty : duties) {
        const std::vector<Group> groups = groups_of(seen, duty);
        std::string title = duty;
        for (const Group& group : groups) {
            // What all say needs no name, nor what the others leave to one member.
            const bool differs = groups.size() > 1 && group.members.size() < members.size();
            const bool named = !group.first->member.empty() && (differs || duty.empty());
            lines += line(*group.first, fmt::format("{:<{}}", title, width + 2),
                          named ? fmt::format("{}: ", join(group.members, ", ")) : "");
            title.clear();
        }
    }
    return lines;
}

}  // namespace pgherd::ctl
