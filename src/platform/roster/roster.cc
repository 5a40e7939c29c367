#include "platform/roster/roster.h"

#include <algorithm>
#include <array>
#include <optional>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "agent/ha/slots.h"
#include "lib/base/text.h"
#include "platform/roster/key_change.h"

namespace pgherd::machine {
namespace {

constexpr std::size_t kSeats = 3;
constexpr std::size_t kLongestName = 63;  // of a replication slot
constexpr std::size_t kRememberedRemovals = 16;
constexpr auto kKeySteps =
    std::to_array<std::string_view>({"", "due", "trust", "use", "revoke", "passwords"});

std::optional<KeyStep> parse_key_step(std::string_view name) {
    const auto* found = std::ranges::find(kKeySteps, name);
    if (found == kKeySteps.end()) return std::nullopt;
    return static_cast<KeyStep>(found - kKeySteps.begin());
}

const Entry* find_entry(const Roster& roster, std::string Entry::* field, const std::string& value) {
    const auto found = std::ranges::find(roster.machines, value, field);
    return found == roster.machines.end() ? nullptr : &*found;
}

// A machine loses its seat only to a witness, so two voters remain two while a third is being replaced.
void assign_seats(Roster& roster, const Names& unreachable) {
    std::vector<Entry*> joined;
    for (Entry& entry : roster.machines)
        if (entry.joined) joined.push_back(&entry);
    const bool enough = joined.size() >= kSeats;
    if (!enough && std::ranges::any_of(joined, &Entry::seated)) return;
    std::ranges::sort(joined, {}, [&](const Entry* entry) {
        const bool down = unreachable.contains(entry->name);
        return std::tuple(!entry->witness || down, !entry->seated, down, entry);
    });
    const std::size_t seats = !roster.own_etcd ? 0 : enough ? kSeats : 1;
    for (std::size_t rank = 0; rank < joined.size(); ++rank) joined[rank]->seated = rank < seats;
}

}  // namespace

const Entry* Roster::with_id(const std::string& id) const {
    return find_entry(*this, &Entry::id, id);
}
const Entry* Roster::named(const std::string& name) const {
    return find_entry(*this, &Entry::name, name);
}
const Entry* Roster::at(const std::string& address) const {
    return find_entry(*this, &Entry::address, address);
}

std::vector<Entry> Roster::members() const {
    std::vector<Entry> found = machines;
    std::erase_if(found, [](const Entry& entry) { return entry.witness || !entry.joined; });
    return found;
}

void fields(Codec& codec, Entry& entry) {
    codec.always("id", entry.id);
    codec.always("name", entry.name);
    codec.always("address", entry.address);
    codec.field("witness", entry.witness);
    codec.field("joined", entry.joined);
    codec.field("seated", entry.seated);
    codec.field("host_names", entry.host_names);
}

void fields(Codec& codec, Version& version) {
    codec.always("epoch", version.epoch);
    codec.always("serial", version.serial);
}

void fields(Codec& codec, SharedFile& file) {
    codec.always("source", file.source);
    codec.always("content", file.content);
    codec.field("encrypts", file.encrypts);
    codec.field("published", file.published);
}

void fields(Codec& codec, ClusterCa& ca) {
    codec.always("certificates", ca.certificates);
    codec.always("keys", ca.keys);
    codec.always("lifetime", ca.lifetime);
    codec.always("ca_lifetime", ca.ca_lifetime);
    codec.field("successor_key", ca.successor_key);
}

std::string_view to_string(KeyStep step) {
    return kKeySteps.at(std::to_underlying(step));
}

void fields(Codec& codec, KeyChange& change) {
    codec.word("step", change.step, parse_key_step, KeyStep::none);
    codec.field("again", change.again);
    codec.field("in_force", change.in_force);
    codec.field("next", change.next);
    codec.field("done", change.done);
    codec.field("passwords", change.passwords);
    codec.field("holders", change.holders);
}

void fields(Codec& codec, Roster& roster) {
    codec.always("version", roster.version);
    codec.field("own_etcd", roster.own_etcd);
    codec.field("founder", roster.founder);
    codec.always("machines", roster.machines);
    codec.field("removed", roster.removed);
    codec.field("tokens", roster.tokens);
    codec.field("files", roster.files);
    codec.always("ca", roster.ca);
    codec.field("keys", roster.keys);
}

std::int64_t unix_seconds(WallTime time) {
    return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

Status check_machine_name(const std::string& name) {
    if (!name.empty() && name.size() <= kLongestName && name.find_first_of("._-") != 0 &&
        to_lower(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string::npos)
        return {};
    return invalid(
        fmt::format("invalid machine name \"{}\": use up to {} letters, digits, dots, hyphens and "
                    "underscores, beginning with a letter or digit",
                    name, kLongestName));
}

Status admit(Roster& roster, Entry entry) {
    PGHERD_CHECK(check_machine_name(entry.name));
    if (keys_are_in_transit(roster.keys))
        return fail(ErrorCode::conflict,
                    "the cluster's keys are being replaced; create a new token when `pgherd machine list` no "
                    "longer says so");
    std::erase_if(roster.machines,
                  [&](const Entry& other) { return !other.joined && other.address == entry.address; });
    for (const Entry& other : roster.machines) {
        const bool same_address = other.address == entry.address;
        if (same_address || ha::slot_name(MemberName(other.name)) == ha::slot_name(MemberName(entry.name)))
            return fail(
                ErrorCode::conflict,
                fmt::format("the cluster already has machine {0} at {1}. To replace it, run `pgherd machine "
                            "remove {0}` on a member first{2}",
                            other.name, other.address,
                            same_address ? "" : "; otherwise choose another name with --name"));
    }
    entry.joined = entry.seated = false;
    roster.machines.push_back(std::move(entry));
    return {};
}

void mark_joined(Roster& roster, const std::string& id, const Names& unreachable) {
    const auto entry = std::ranges::find(roster.machines, id, &Entry::id);
    if (entry == roster.machines.end() || entry->joined) return;
    entry->joined = true;
    if (!entry->witness) std::erase(roster.removed, entry->name);
    assign_seats(roster, unreachable);
}

void remove_machine(Roster& roster, const std::string& name, const Names& unreachable) {
    const auto entry = std::ranges::find(roster.machines, name, &Entry::name);
    if (entry == roster.machines.end()) return;
    if (entry->joined && !entry->witness) roster.removed.push_back(name);
    if (roster.removed.size() > kRememberedRemovals) roster.removed.erase(roster.removed.begin());
    roster.keys.holders[entry->address] = name;
    // It may have the new keys already.
    if (roster.keys.step != KeyStep::none) request_key_change(roster);
    roster.machines.erase(entry);
    assign_seats(roster, unreachable);
}

Roster recovered(Roster roster, const std::string& founder, const Names& lost, WallTime now) {
    constexpr std::int64_t kEpochsPerSecond = 1000;
    const auto rank = std::ranges::find(roster.machines, founder, &Entry::id) - roster.machines.begin();
    for (const std::string& name : lost) remove_machine(roster, name, lost);
    for (Entry& entry : roster.machines) entry.seated = entry.id == founder;
    assign_seats(roster, {});
    roster.founder = founder;
    // If two machines recover independently, the later one wins, and they never choose the same epoch.
    roster.version.epoch =
        std::max(roster.version.epoch / kEpochsPerSecond + 1, unix_seconds(now)) * kEpochsPerSecond + rank;
    return roster;
}

Roster with_moves(Roster roster, const Moves& moves) {
    for (Entry& entry : roster.machines)
        if (const auto move = moves.find(entry.name); move != moves.end()) entry.address = move->second;
    return roster;
}

Status check_moves(const Roster& roster, const Moves& moves) {
    for (const auto& [name, address] : moves) {
        const Entry* entry = roster.named(name);
        if (!entry) return invalid(fmt::format("the cluster has no machine \"{}\"", name));
        if (address.contains(':') != entry->address.contains(':'))
            return invalid(fmt::format("the new address of {} must have the same IP version as {}", name,
                                       entry->address));
    }
    const Roster moved = with_moves(roster, moves);
    for (const Entry& entry : moved.machines)
        if (const Entry* first = moved.at(entry.address); first != &entry)
            return invalid(
                fmt::format("{} and {} would both have the address {}; specify the new address of "
                            "each machine that has one",
                            first->name, entry.name, entry.address));
    return {};
}

void record_move(Roster& roster, const std::string& name, const Moves& moves) {
    const auto entry = std::ranges::find(roster.machines, name, &Entry::name);
    const auto move = moves.find(name);
    if (entry == roster.machines.end() || move == moves.end() || entry->address == move->second) return;
    const Entry* displaced = roster.at(move->second);
    entry->address = move->second;
    if (displaced) record_move(roster, displaced->name, moves);
}

JsonObject with_membership(JsonObject config, const Roster& roster) {
    config["members"] = std::ssize(roster.members());
    if (roster.removed.empty())
        config.erase("removed_members");
    else
        config["removed_members"] = Codec::encode(roster.removed);
    return config;
}

}  // namespace pgherd::machine
