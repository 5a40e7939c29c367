#include "agent/brain/recollections.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cluster/patroni/recollection.h"
#include "cluster/patroni/record_upgrade.h"
#include "cluster/patroni/records.h"
#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::agent {

namespace {

// Otherwise Patroni deletes the record `sync`.
bool needs_sync_record(const ClusterView& view) {
    return !view.config || view.config->is_synchronous();
}

// A member is forgotten only while a leader runs without it: when everything goes down, the records of the
// members end one after the other.
void recall_members(Recollection& recalled, const ClusterView& view) {
    const auto before = recalled.members;
    const Member* leader = view.leader_member();
    if (leader && leader->running()) recalled.members.clear();
    const auto add = [&](const MemberName& name) {
        if (const Member* member = view.member(name))
            recalled.members[name] = member->api_url;
        else if (!name.empty())
            recalled.members[name] = before.contains(name) ? before.at(name) : "";
    };
    for (const auto& [name, member] : view.members)
        if (member.tags.may_lead()) add(name);
    std::ranges::for_each(view.sync.standbys, add);
    add(view.sync.leader);
    add(recalled.leader);
}

// A line with the scope and the system identifier, and a line for each member of `sync`.
Recollection parse_names(const std::string& text) {
    const auto lines = split(text, '\n');
    const auto blank = lines.empty() ? std::string::npos : lines.front().rfind(' ');
    Recollection recalled;
    if (blank == std::string::npos) return recalled;
    recalled.scope = lines.front().substr(0, blank);
    recalled.system_id = SystemId(parse_uint(lines.front().substr(blank + 1)).value_or(0));
    recalled.names_only = true;
    for (std::size_t i = 1; i < lines.size(); ++i)
        if (!lines[i].empty()) recalled.members[MemberName(lines[i])];
    return recalled;
}

}  // namespace

std::string config_hash(const ClusterView& view) {
    return view.config ? fmt::format("{:016x}", hash_of(to_text(view.config->document))) : "";
}

Recollection recall(Recollection before, const ClusterView& view, const std::string& scope) {
    Recollection now = before.system_id == view.initialize ? std::move(before) : Recollection{};
    if (now.era != view.era.number || now.leadership > view.revision) now.leadership = Revision();
    now.scope = scope;
    now.system_id = view.initialize.value_or(SystemId());
    now.era = view.era.number;
    if (!view.unlocked()) {
        now.leader = view.leader->name;
        now.leadership = view.leader->modified;
    }
    if (const Member* leader = view.leader_member(); leader && leader->timeline)
        now.timeline = *leader->timeline;
    now.sync = view.sync;
    now.claim = view.claim;
    now.retain_slots = view.status.retain_slots;
    now.config_revision = view.config_revision.value_or(Revision());
    now.config_hash = config_hash(view);
    now.names_only = now.names_only && view.sync.empty() && needs_sync_record(view);
    if (!now.names_only) recall_members(now, view);
    return now;
}

// The same contents under a lower revision are no loss: Kubernetes tells the revision of a record that
// Patroni has written only roughly.
bool outdates(const Recollection& recalled, const ClusterView& view) {
    if (recalled.empty() || recalled.era != view.era.number) return recalled.era > view.era.number;
    if (!view.initialize && !view.config_revision) return true;
    const bool older_sync = view.sync.modified < recalled.sync.modified &&
                            write_sync(view.sync) != write_sync(recalled.sync) &&
                            (view.sync.modified != Revision() || needs_sync_record(view));
    const bool older_claim = view.claim.modified < recalled.claim.modified &&
                             write_timeline(view.claim) != write_timeline(recalled.claim);
    const bool older_config = view.config && view.config_revision < recalled.config_revision &&
                              config_hash(view) != recalled.config_hash;
    const bool former_leader =
        view.unlocked() ? view.revision < recalled.leadership
                        : view.leader->modified < recalled.leadership && view.leader->name != recalled.leader;
    return older_sync || older_claim || older_config || former_leader;
}

void add_slots(std::vector<std::string>& slots, const std::vector<std::string>& more) {
    for (const std::string& slot : more)
        if (!std::ranges::contains(slots, slot)) slots.push_back(slot);
}

Recollection newest_of(Recollection one, const Recollection& other) {
    const auto rank = [](const Recollection& of) { return std::tuple(!of.empty(), of.era, !of.names_only); };
    if (rank(one) != rank(other)) return rank(one) > rank(other) ? one : other;
    if (other.leadership > one.leadership) {
        one.leader = other.leader;
        one.leadership = other.leadership;
        one.members = other.members;
        one.retain_slots = other.retain_slots;
    } else if (other.leadership == one.leadership) {
        for (const auto& [name, url] : other.members)
            if (one.members[name].empty()) one.members[name] = url;
        add_slots(one.retain_slots, other.retain_slots);
    }
    if (other.sync.modified > one.sync.modified) one.sync = other.sync;
    if (other.claim.modified > one.claim.modified) one.claim = other.claim;
    if (other.config_revision > one.config_revision) {
        one.config_revision = other.config_revision;
        one.config_hash = other.config_hash;
    }
    one.timeline = std::max(one.timeline, other.timeline);
    return one;
}

KeptRecollection::KeptRecollection(std::string earlier, std::function<void(const std::string&)> keep)
    : text_(std::move(earlier)), keep_(std::move(keep)) {
    const auto object = parse_json_object(text_);
    value_ = object ? parse_recollection(*object) : parse_names(text_);
    if (auto upgrade = parse_upgrade(object ? text_in(*object, "upgrade") : ""))
        upgrade_ = std::move(*upgrade);
}

void KeptRecollection::set(Recollection value) {
    value_ = std::move(value);
    save();
}

void KeptRecollection::set_upgrade(std::optional<UpgradeRecord> upgrade) {
    if (upgrade) upgrade->secret.clear();
    if (upgrade.transform(write_upgrade) == upgrade_.transform(write_upgrade)) return;
    upgrade_ = std::move(upgrade);
    save();
}

void KeptRecollection::save() {
    JsonObject fields = write_recollection(value_);
    if (upgrade_) fields["upgrade"] = write_upgrade(*upgrade_);
    const std::string text = to_text(fields) + "\n";
    if (std::exchange(text_, text) != text) keep_(text_);
}

}  // namespace pgherd::agent
