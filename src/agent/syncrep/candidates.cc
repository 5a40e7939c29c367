#include "agent/syncrep/candidates.h"

#include <algorithm>
#include <utility>

#include "cluster/model/damaged.h"
#include "lib/base/text.h"

namespace pgherd::syncrep {

namespace {

using Rows = std::vector<const ReplicationRow*>;

// The receivers with this member's name. One that reports no flushed position confirms nothing.
Rows rows_of(const Input& input, const MemberName& name) {
    const std::string application = input.naming.of(name);
    Rows rows;
    for (const ReplicationRow& row : input.pg->replication)
        if (row.flush_lsn.valid() && iequals(row.application_name, application)) rows.push_back(&row);
    return rows;
}

// A standby replays, which pg_receivewal does not, and it has one connection. Only without a slot can its
// former one linger beside it, which does no harm while a commit waits for one confirmation.
bool has_a_stranger(const Input& input, const Rows& rows) {
    const bool may_linger = !input.config->use_slots && input.config->synchronous_node_count <= 1;
    return std::ranges::any_of(rows, [&](const ReplicationRow* row) {
        const bool lingers = may_linger && row->client_addr == rows.front()->client_addr;
        return !row->replay_lsn.valid() || (rows.size() > 1 && !lingers);
    });
}

bool suitable(const Input& input, const Member& member) {
    if (member.name == input.self || !member.running() || !member.tags.may_sync()) return false;
    // It will soon stream from another standby, and stop acknowledging commits here.
    const MemberName& source = member.tags.replicatefrom;
    return source.empty() || source == input.self || rows_of(input, source).empty();
}

enum class Use { freely, as_last_resort, never };

// A candidate cannot ask an unreachable voter for its position, and may get the answer of another copy of it.
// But a leader that reaches no standby may be at fault itself, and without a voter no failover is possible at
// all. So the only standby is given up just if it may be a copy, and if commits can go on without it.
Use use_by_address(const Input& input, const MemberName& name) {
    const auto found = input.reaches.find(name);
    if (found == input.reaches.end()) return Use::freely;
    const bool votes = input.record->contains(name);
    switch (found->second) {
        case Reach::unknown: return votes ? Use::freely : Use::never;
        case Reach::silent: return votes ? Use::freely : Use::as_last_resort;
        case Reach::unreachable: return Use::as_last_resort;
        case Reach::moved: return input.config->synchronous_mode_strict ? Use::as_last_resort : Use::never;
    }
    std::unreachable();
}

int standing(const ReplicationRow& row) {
    if (row.sync_state == "sync" || row.sync_state == "quorum") return 2;
    return row.sync_state == "potential" ? 1 : 0;
}

bool better(const Candidate& a, const Candidate& b) {
    if (a.may_lead != b.may_lead) return a.may_lead;
    if (a.sound != b.sound) return a.sound;
    if (a.priority != b.priority) return a.priority > b.priority;
    if (a.standing != b.standing) return a.standing > b.standing;
    if (a.flushed != b.flushed) return a.flushed > b.flushed;
    return a.name < b.name;
}

// What a commit waits for, by synchronous_commit.
Lsn acknowledged(const Input& input, const MemberName& name) {
    const auto setting = input.config->parameters.find("synchronous_commit");
    const std::string wanted = setting == input.config->parameters.end() ? "on" : to_lower(setting->second);
    Lsn reached;
    for (const ReplicationRow* row : rows_of(input, name))
        reached = std::max(reached, wanted == "remote_apply"   ? row->replay_lsn
                                    : wanted == "remote_write" ? row->write_lsn
                                                               : row->flush_lsn);
    return reached;
}

}  // namespace

std::vector<MemberName> impersonated(const Input& input) {
    std::vector<MemberName> found;
    if (input.config->synchronous_mode == SynchronousMode::off) return found;
    for (const auto& [name, member] : *input.members)
        if (suitable(input, member) && has_a_stranger(input, rows_of(input, name))) found.push_back(name);
    return found;
}

std::vector<Candidate> candidates(const Input& input) {
    std::vector<Candidate> found;
    for (const auto& [name, member] : *input.members) {
        const Rows rows = rows_of(input, name);
        if (rows.empty() || !suitable(input, member) || has_a_stranger(input, rows)) continue;
        const ReplicationRow& row = *std::ranges::max(rows, {}, &ReplicationRow::flush_lsn);
        if (!row.streams()) continue;
        found.push_back({name, member.tags.may_lead(), !is_damaged(member.tags),
                         member.tags.sync_priority.value_or(1), standing(row), row.flush_lsn});
    }
    const auto use = [&](const Candidate& c) { return use_by_address(input, c.name); };
    std::erase_if(found, [&](const Candidate& c) { return use(c) == Use::never; });
    if (const std::int64_t limit = input.config->maximum_lag_on_syncnode; limit > 0) {
        Lsn best;
        for (const Candidate& c : found) best = std::max(best, acknowledged(input, c.name));
        std::erase_if(found, [&](const Candidate& c) {
            return bytes_between(acknowledged(input, c.name), best) > std::uint64_t(limit);
        });
    }
    std::ranges::sort(found, better);
    // Unreachable standbys only fill the places for which there is no other.
    if (const auto reachable = std::ranges::count(found, Use::freely, use); reachable > 0) {
        auto places = input.config->synchronous_node_count - reachable;
        std::erase_if(found, [&](const Candidate& c) { return use(c) != Use::freely && places-- <= 0; });
    }
    return found;
}

}  // namespace pgherd::syncrep
