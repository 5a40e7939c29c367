#include "agent/ha/slots.h"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"

namespace pgherd::ha {

namespace {

// The number of the first character. A byte that begins no character stands for itself.
std::uint32_t number_of(std::string_view text) {
    return utf8_length(text) > 0 ? static_cast<std::uint32_t>(utf8_code_point(text))
                                 : static_cast<unsigned char>(text.front());
}

}  // namespace

std::string slot_name(const MemberName& member) {
    const std::string lower = to_lower(member.text());
    std::string name;
    for (std::string_view left = lower; !left.empty();) {
        const char c = left.front();
        const std::size_t length = std::max<std::size_t>(utf8_length(left), 1);
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_')
            name += c;
        else if (c == '-' || c == '.')
            name += '_';
        else
            name += fmt::format("u{:04}", number_of(left));
        left.remove_prefix(length);
    }
    return name.substr(0, 63);
}

namespace {

// The member that this one streams from. Empty: the leader.
MemberName source_of(const Member& member, const ClusterView& cluster) {
    const MemberName& source = member.tags.replicatefrom;
    return source == member.name || !cluster.member(source) ? MemberName() : source;
}

}  // namespace

namespace {

bool is_kept(const SlotInput& input, const std::string& slot, Instant since) {
    const auto of_member = [&](const auto& entry) { return slot_name(entry.first) == slot; };
    return input.now - since < input.config->member_slots_ttl && slot != slot_name(input.self) &&
           std::ranges::none_of(input.cluster->members, of_member);
}

}  // namespace

std::map<std::string, Lsn> wanted_slots(const SlotInput& input) {
    std::map<std::string, Lsn> wanted;
    if (!input.config->use_slots) return wanted;
    const auto& published = input.positions;
    const auto want = [&](const std::string& slot, Lsn reached = {}) {
        // For the day when this member leads. Until then only the leader knows which WAL is needed.
        const auto found = published.find(slot);
        Lsn at = input.leads || found == published.end() ? reached : std::max(found->second, reached);
        // While the store has lost the leader's positions, the copies are left as they are.
        if (input.leads || at.valid() || !input.cluster->status.optime) wanted[slot] = at;
    };
    const bool for_all = input.leads || input.may_lead;
    for (const auto& [name, member] : input.cluster->members) {
        if (name == input.self || member.tags.nostream) continue;
        const MemberName source = source_of(member, *input.cluster);
        // A member that streams from this one has its slot only here.
        if (source == input.self)
            wanted[slot_name(name)] = Lsn{};
        else if (for_all && source.empty())
            want(slot_name(name));
        // Nobody streams with this one now, so it would hold WAL for ever.
        else if (for_all && member.xlog_location && input.config->member_slots_ttl > Duration::zero())
            want(slot_name(name), std::max(*member.xlog_location,
                                           input.reached.contains(name) ? input.reached.at(name) : Lsn{}));
    }
    if (!for_all) return wanted;
    for (const auto& [slot, since] : input.last_seen)
        if (is_kept(input, slot, since)) want(slot);
    for (const auto& [name, spec] : input.config->slots)
        if (!spec.logical && name != slot_name(input.self) && !wanted.contains(name)) want(name);
    return wanted;
}

std::vector<std::string> retained_slots(const SlotInput& input) {
    std::vector<std::string> retained;
    for (const auto& [slot, since] : input.last_seen)
        if (input.now - since < input.config->member_slots_ttl && !input.config->slots.contains(slot))
            retained.push_back(slot);
    return retained;
}

void note_slots(std::map<std::string, Instant>& last_seen, const SlotInput& input) {
    // member_slots_ttl starts again while a slot is in use, because PostgreSQL may stream without its agent.
    // It also starts again while slots cannot be dropped, so that the list names every slot that remains.
    for (auto& [slot, since] : last_seen)
        if (input.in_use.contains(slot) || !input.may_drop) since = input.now;
    // Who was forgotten stays so when member_slots_ttl is raised.
    std::erase_if(last_seen, [&](const auto& entry) {
        return input.now - entry.second >= input.config->member_slots_ttl;
    });
    if (!input.leads || input.agent_is_new)
        for (const std::string& slot : input.cluster->status.retain_slots) last_seen[slot] = input.now;
    for (const std::string& name : input.config->removed_members)
        last_seen.erase(slot_name(MemberName(name)));
    for (const auto& [name, member] : input.cluster->members)
        if (!member.tags.nostream) last_seen[slot_name(name)] = input.now;
}

std::vector<std::string> awaited_slots(const ClusterView& cluster, const DynamicConfig& config,
                                       const PostgresState& primary, const std::vector<std::string>& before) {
    // A standby that comes back is waited for once it has nearly caught up.
    constexpr std::uint64_t kNearly = std::uint64_t{16} << 20;
    const bool synchronous =
        config.synchronous_mode != SynchronousMode::off && !cluster.sync.standbys.empty();
    std::vector<std::string> heirs;
    std::vector<std::string> streaming;
    for (const SlotState& slot : primary.slots) {
        if (slot.logical || slot.lost || !slot.restart_lsn) continue;
        const auto is_its = [&](const MemberName& name) { return slot_name(name) == slot.name; };
        const bool running = std::ranges::any_of(cluster.members, [&](const auto& entry) {
            return is_its(entry.first) && entry.second.running() && entry.second.tags.may_lead();
        });
        if (synchronous ? std::ranges::none_of(cluster.sync.standbys, is_its) : !running) continue;
        heirs.push_back(slot.name);
        const bool close = bytes_between(*slot.restart_lsn, primary.position) <= kNearly ||
                           std::ranges::contains(before, slot.name);
        if (slot.active && close) streaming.push_back(slot.name);
    }
    return streaming.empty() && synchronous ? heirs : streaming;
}

CopyTurn copy_turn(const MemberName& self, const ClusterView& cluster, const DynamicConfig& config,
                   Duration waited) {
    // All standbys learn of a new slot at the same moment. By its turn, each has heard of those before it.
    constexpr Duration kTurn = std::chrono::seconds(3);
    // A member that is on its way for longer is not waited for.
    constexpr Duration kPatience = std::chrono::seconds(45);
    int earlier = 0;
    bool another_is_away = false;
    bool replaceable = false;
    for (const auto& [name, member] : cluster.members) {
        if (name == self || cluster.led_by(name) || member.tags.nostream) continue;
        const bool streams = member.running() && member.streams();
        const bool steps_back = name < self && member.tags.nosync && cluster.sync.contains(name);
        earlier += name < self && member.tags.may_lead() ? 1 : 0;
        another_is_away = another_is_away || !streams || steps_back;
        replaceable = replaceable || (streams && member.tags.may_sync() && member.tags.replicatefrom.empty());
    }
    if (waited < earlier * kTurn || (another_is_away && waited < kPatience)) return CopyTurn::later;
    if (config.synchronous_mode == SynchronousMode::off) return CopyTurn::now;
    if (config.synchronous_mode_strict && !replaceable) return CopyTurn::by_hand;
    return cluster.sync.contains(self) ? CopyTurn::when_not_synchronous : CopyTurn::now;
}

}  // namespace pgherd::ha
