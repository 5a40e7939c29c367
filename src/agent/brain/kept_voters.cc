#include "agent/brain/kept_voters.h"

#include <set>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::agent {

std::string KeptVoters::heading(const ClusterView& view) const {
    return fmt::format("{} {}\n", scope_, view.initialize.value_or(SystemId()).value());
}

void KeptVoters::see(const ClusterView& view) {
    if (!view.initialize || !view.config) return;
    std::string text;
    if (!view.sync.empty()) {
        std::set<MemberName> names(view.sync.standbys.begin(), view.sync.standbys.end());
        names.insert(view.sync.leader);
        text = heading(view);
        for (const MemberName& name : names) text += name.text() + "\n";
    } else if (view.config->synchronous_mode != SynchronousMode::off && !view.config->standby_cluster) {
        return;  // there should be a record, so it was lost
    }
    if (std::exchange(text_, text) != text) keep_(text_);
}

std::vector<MemberName> KeptVoters::of(const ClusterView& view) const {
    const std::string first = heading(view);
    std::vector<MemberName> names;
    if (!text_.starts_with(first)) return names;
    for (const std::string& line : split(text_.substr(first.size()), '\n'))
        if (!line.empty()) names.emplace_back(line);
    return names;
}

}  // namespace pgherd::agent
