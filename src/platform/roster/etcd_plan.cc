#include "platform/roster/etcd_plan.h"

#include <algorithm>

#include "platform/roster/layout.h"

namespace pgherd::machine {
namespace {

std::string host_line(const std::string& address) {
    return to_string(Endpoint{address, kEtcdClientPort}) + "\n";
}

bool seats_are_filled(const Roster& roster, const EtcdMembers& members) {
    return std::ranges::all_of(roster.machines, [&](const Entry& entry) {
        const EtcdMember* member = member_at(members, entry.address);
        return !entry.seated || (member && !member->learner);
    });
}

// etcd accepts no new member while a voter is down, so one that may be down goes before its successor comes.
bool is_dispensable(const EtcdMember& member, const Roster& roster, const EtcdMembers& members,
                    const Names& unreachable) {
    const Entry* entry = roster.at(member.address);
    if (entry && entry->seated) return false;
    const bool may_be_down = !entry || unreachable.contains(entry->name);
    const auto voters = std::ranges::count(members, false, &EtcdMember::learner);
    return member.learner || seats_are_filled(roster, members) || (may_be_down && voters > 1);
}

}  // namespace

const EtcdMember* member_at(const EtcdMembers& members, const std::string& address) {
    const auto found = std::ranges::find(members, address, &EtcdMember::address);
    return found == members.end() ? nullptr : &*found;
}

bool is_settled(const Roster& roster, const EtcdMembers& members) {
    return seats_are_filled(roster, members) &&
           std::ranges::count_if(roster.machines, &Entry::seated) == std::ssize(members);
}

EtcdStep next_etcd_step(const Roster& roster, const Entry& self, const EtcdMembers& members, EtcdData data,
                        const Names& unreachable) {
    using enum EtcdStep::Kind;
    const EtcdMember* own = member_at(members, self.address);
    if (!own && data != EtcdData::none) return {discard_data};
    // A member that has forgotten its votes must not come back under the same id.
    if (own && data != EtcdData::present && !(own->learner && data == EtcdData::configured))
        return {remove, own->id};
    for (const EtcdMember& member : members)
        if (&member != own && is_dispensable(member, roster, members, unreachable))
            return {remove, member.id};
    const Entry* entry = roster.with_id(self.id);
    if (!entry || !entry->seated) return {};
    if (own) return own->learner ? EtcdStep{promote, own->id} : EtcdStep{};
    const auto learner = std::ranges::find_if(members, &EtcdMember::learner);
    if (learner == members.end()) return {add_self};
    // etcd allows only one learner.
    return unreachable.contains(roster.at(learner->address)->name) ? EtcdStep{remove, learner->id}
                                                                   : EtcdStep{};
}

std::string voter_hosts(EtcdMembers members, const Entry& self) {
    std::ranges::sort(members, {}, [&](const EtcdMember& member) {
        return std::pair(member.address != self.address, member.address);
    });
    std::string text;
    for (const EtcdMember& member : members)
        if (!member.learner) text += host_line(member.address);
    return text;
}

std::string with_seated_hosts(std::string hosts, const Roster& roster) {
    for (const Entry& entry : roster.machines)
        if (entry.seated && !("\n" + hosts).contains("\n" + host_line(entry.address)))
            hosts += host_line(entry.address);
    return hosts;
}

}  // namespace pgherd::machine
