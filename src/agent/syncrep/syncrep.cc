#include "agent/syncrep/syncrep.h"

#include <algorithm>
#include <set>

#include "agent/syncrep/candidates.h"
#include "lib/base/assert.h"
#include "lib/base/text.h"

namespace pgherd::syncrep {

namespace {

using Names = std::vector<MemberName>;

// A name that no standby has. In strict mode it makes commits wait until a standby comes.
constexpr std::string_view kPlaceholder = "__pgherd_strict_sync_replica_placeholder__";

Names intersect(const Names& a, const Names& b) {
    Names both;
    std::ranges::set_intersection(a, b, std::back_inserter(both));
    return both;
}
Names unite(const Names& a, const Names& b) {
    Names all;
    std::ranges::set_union(a, b, std::back_inserter(all));
    return all;
}
int size(const Names& names) {
    return int(names.size());
}

SwapRecord swap(const Input& input, Names standbys, int quorum = 0) {
    return {SyncRecord{.leader = input.self,
                       .quorum = quorum,
                       .standbys = std::move(standbys),
                       .modified = input.record->modified}};
}

// The members that a setting waits for.
SyncNames members_in(const Input& input, std::string_view setting) {
    Names known = input.record->standbys;
    for (const auto& [name, member] : *input.members) known.push_back(name);
    SyncNames parsed = parse_names(setting);
    for (MemberName& name : parsed.names) {
        const auto member = std::ranges::find_if(known, [&](const MemberName& one) {
            return iequals(name.text(), qualified_name(one, input.naming.cluster));
        });
        if (member != known.end()) name = *member;
    }
    std::ranges::sort(parsed.names);
    return parsed;
}

// Whether PostgreSQL waits for these members, under the names that they use now.
bool is_set(const Input& input, const SyncNames& members) {
    return parse_names(input.pg->synchronous_standby_names) ==
           parse_names(setting_for(members, input.naming));
}

// Whether every group of voters that may elect a new leader has a member with each commit that `setting`
// acknowledges. This compares application names, because the way back to a member is ambiguous: members may
// have names that PostgreSQL confuses.
bool keeps_promise(const Input& input, std::string_view setting, const SyncRecord& record) {
    const SyncNames names = parse_names(setting);
    const bool nothing_is_acknowledged = names.names == Names{MemberName(kPlaceholder)};
    if (record.standbys.empty() || nothing_is_acknowledged) return true;
    std::set<MemberName> all(names.names.begin(), names.names.end());
    for (const MemberName& voter : record.standbys) all.emplace(input.naming.of(voter));
    return std::int64_t{names.count} + record.quorum >= std::ssize(all);
}

// No step may break what holds before it. A record that somebody else has written may be wrong already.
void check_step(const Input& input, const Step& step) {
    const SyncRecord& record = *input.record;
    const std::string& setting = input.pg->synchronous_standby_names;
    if (record.leader != input.self || !keeps_promise(input, setting, record)) return;
    if (const auto* names = std::get_if<SetNames>(&step))
        PGHERD_ASSERT(keeps_promise(input, names->names, record),
                      "PostgreSQL must not acknowledge what a member of the record lacks");
    if (const auto* swap = std::get_if<SwapRecord>(&step))
        PGHERD_ASSERT(keeps_promise(input, setting, swap->record),
                      "the record must not name a standby that may lack a commit");
}

SetNames set(const Input& input, SyncNames members) {
    return {setting_for(std::move(members), input.naming)};
}

SyncNames all_of(Names names) {
    if (names.empty()) return {};
    int count = size(names);
    return {.method = SyncNames::Method::first, .count = count, .names = std::move(names)};
}

SyncNames any_of(int count, Names names) {
    if (names.empty() || count == 0) return {};
    return {.method = SyncNames::Method::any, .count = count, .names = std::move(names)};
}

Names wanted_names(const std::vector<Candidate>& best, std::size_t limit) {
    Names names;
    for (const Candidate& candidate : best)
        if (names.size() < limit) names.push_back(candidate.name);
    std::ranges::sort(names);
    return names;
}

// Those of `names` that have flushed what was there when the current setting took effect.
Names caught_up(const Input& input, const std::vector<Candidate>& best, const Names& names) {
    Names confirmed;
    for (const Candidate& candidate : best)
        if (input.noted_lsn && candidate.flushed >= *input.noted_lsn &&
            std::ranges::binary_search(names, candidate.name))
            confirmed.push_back(candidate.name);
    std::ranges::sort(confirmed);
    return confirmed;
}

Step step_off(const Input& input) {
    if (!input.record->empty() || !input.record->standbys.empty())
        return SwapRecord{
            SyncRecord{.leader = {}, .quorum = 0, .standbys = {}, .modified = input.record->modified}};
    if (input.pg->synchronous_standby_names != input.user_names) return SetNames{input.user_names};
    return Done{};
}

// Strict mode, and no standby streams: the record stays as it is, and no commit is acknowledged.
Step step_strict(const Input& input, const SyncNames& now, const Names& recorded) {
    if (!recorded.empty() && intersect(recorded, now.names) == recorded) return Wait{};
    SyncNames placeholder = all_of({MemberName(kPlaceholder)});
    if (now == placeholder) return Wait{};
    return set(input, placeholder);
}

// The mode `on`: each standby in the record has every acknowledged commit.
Step step_on(const Input& input) {
    const SyncRecord& record = *input.record;
    auto best = candidates(input);
    Names wanted = wanted_names(best, std::size_t(std::max(1, input.config->synchronous_node_count)));
    SyncNames now = members_in(input, input.pg->synchronous_standby_names);
    // If PostgreSQL waits for only some of the names, none of them is sure to have a commit.
    Names in_force = now.count == size(now.names) ? now.names : Names{};

    if (record.leader != input.self || record.quorum != 0) return swap(input, {});
    if (wanted.empty() && input.config->synchronous_mode_strict) {
        Names kept = intersect(record.standbys, in_force);
        return kept == record.standbys ? step_strict(input, now, record.standbys) : swap(input, kept);
    }
    Names kept = intersect(intersect(record.standbys, wanted), in_force);
    if (kept != record.standbys) return swap(input, kept);
    if (!is_set(input, all_of(wanted))) return set(input, all_of(wanted));
    if (kept == wanted) return Done{};
    if (!input.noted_lsn) return set(input, all_of(wanted));
    Names confirmed = unite(kept, caught_up(input, best, wanted));
    if (confirmed != kept) return swap(input, confirmed);
    return CatchUp{};
}

// The mode `quorum`: PostgreSQL waits for any `count` of the names, and a new leader needs `quorum` + 1 of
// the voters. Such groups always have a member in common if count + quorum >= the number of all voters and
// names together.
struct Quorum {
    const Input& input;
    const SyncRecord& record = *input.record;
    SyncNames now = members_in(input, input.pg->synchronous_standby_names);
    std::vector<Candidate> best = candidates(input);
    Names wanted = wanted_names(best, best.size());
    int count = std::min(std::max(1, input.config->synchronous_node_count), size(wanted));

    // A record that is safe with the present setting and with the wanted one: a new leader needs more voters.
    SwapRecord loosen() const {
        Names remaining = intersect(record.standbys, wanted);
        if (count + record.quorum >= size(wanted) && size(remaining) > record.quorum)
            return swap(input, remaining, record.quorum);
        Names all = unite(record.standbys, wanted);
        int added = size(all) - size(record.standbys);
        return swap(input, all, std::max(record.quorum + added, size(all) - count));
    }

    Step next() const {
        if (record.leader != input.self) return swap(input, {});
        if (wanted.empty()) {
            if (input.config->synchronous_mode_strict) return step_strict(input, now, record.standbys);
            if (!record.standbys.empty()) return swap(input, {});
            return now == SyncNames{} ? Step{Done{}} : Step{set(input, {})};
        }
        SyncNames target = any_of(count, wanted);
        if (!is_set(input, target)) {
            bool safe =
                record.standbys.empty() || count + record.quorum >= size(unite(record.standbys, wanted));
            return safe ? Step{set(input, target)} : Step{loosen()};
        }
        int quorum = size(wanted) - count;
        if (record.standbys == wanted && record.quorum == quorum) return Done{};
        if (!input.noted_lsn) return set(input, target);
        if (size(caught_up(input, best, wanted)) < count) return CatchUp{};
        return swap(input, wanted, quorum);
    }
};

}  // namespace

SyncNames names_for(const SyncRecord& record, const MemberName& self, const DynamicConfig& config) {
    Names others = record.standbys;
    std::erase(others, self);
    int count = size(others) - record.quorum;
    SyncNames names = record.quorum > 0 || config.synchronous_mode == SynchronousMode::quorum
                          ? any_of(std::max(count, 0), others)
                          : all_of(others);
    bool strict = config.synchronous_mode != SynchronousMode::off && config.synchronous_mode_strict;
    if (names == SyncNames{} && strict) return all_of({MemberName(kPlaceholder)});
    return names;
}

std::string setting_for(SyncNames members, const Naming& naming) {
    for (MemberName& name : members.names)
        if (name.text() != kPlaceholder) name = MemberName(naming.of(name));
    return render_names(members);
}

SyncRecord taken_over(SyncRecord record, const MemberName& self, const DynamicConfig& config) {
    if (record.leader == self) return record;
    const bool quorum = config.synchronous_mode == SynchronousMode::quorum;
    // A member from outside the set does not know what the others lack. So nobody else stays in the record.
    const bool was_in = std::erase(record.standbys, self) > 0;
    if (!was_in || (record.quorum > 0 && !quorum)) record.standbys.clear();
    if (!was_in || !quorum) record.quorum = 0;
    record.leader = self;
    return record;
}

Step next_step(const Input& input) {
    Step step = Done{};
    switch (input.config->synchronous_mode) {
        case SynchronousMode::off: step = step_off(input); break;
        case SynchronousMode::on: step = step_on(input); break;
        case SynchronousMode::quorum: step = Quorum{input}.next(); break;
    }
    // An earlier write may still arrive and make the record another one, for which this step is not safe.
    // Writing the record again makes the late write fail. In failsafe mode this is needed for every record
    // with standbys, as their confirmations depend on it.
    bool counts_on_it = std::holds_alternative<SetNames>(step) ||
                        (input.config->failsafe_mode && !input.record->standbys.empty());
    if (input.record_uncertain && counts_on_it && !std::holds_alternative<SwapRecord>(step))
        step = SwapRecord{*input.record};
    check_step(input, step);
    return step;
}

std::optional<Step> before_promotion(const Input& input) {
    const SyncRecord& record = *input.record;
    if (record.empty()) {
        // A standby cluster has no record. In strict mode its first commit must wait all the same.
        const SyncNames strict = names_for(record, input.self, *input.config);
        if (strict != SyncNames{} && !is_set(input, strict)) return set(input, strict);
        return std::nullopt;
    }
    if (input.config->synchronous_mode == SynchronousMode::off)
        return SwapRecord{SyncRecord{.leader = {}, .quorum = 0, .standbys = {}, .modified = record.modified}};
    if (record.leader != input.self) return SwapRecord{taken_over(record, input.self, *input.config)};
    // This must be in force before the first commit, or one could be acknowledged that the others in the
    // record lack.
    SyncNames target = names_for(record, input.self, *input.config);
    // No setting keeps the promise of a record that was edited into nonsense.
    if (record.quorum >= 0 && !record.contains(input.self))
        PGHERD_ASSERT(keeps_promise(input, setting_for(target, input.naming), record),
                      "a new primary must wait for the voters from its first commit on");
    if (!is_set(input, target)) return set(input, target);
    return std::nullopt;
}

}  // namespace pgherd::syncrep
