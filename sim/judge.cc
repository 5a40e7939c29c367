#include "sim/judge.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/ha/facts.h"
#include "cluster/patroni/dynamic_config.h"
#include "cluster/patroni/record_upgrade.h"
#include "cluster/patroni/records.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"

namespace pgherd::sim {

using std::chrono::seconds;

namespace {

constexpr std::string_view kOneWritable = "at most one member takes writes";
constexpr std::string_view kLease = "who takes writes holds the lease";
constexpr std::string_view kDeposed = "a primary that has lost the lock stops when its lease ends";
constexpr std::string_view kPromote = "nobody promotes without the lease";
constexpr std::string_view kNothingLost = "an acknowledged commit is in the history of every later leader";
constexpr std::string_view kLastCopy = "only an operator discards a commit that the leader has lost";
constexpr std::string_view kBestCandidate = "a leader has what a healthy candidate has";
constexpr std::string_view kRestore =
    "what a restore has brought back is in the history of every later leader";
constexpr std::string_view kTimelineOnce = "no timeline is created twice";
constexpr std::string_view kOneSystem = "who leads has the data of this cluster";
constexpr std::string_view kOneVersion = "once the new version has taken writes, the former one takes none";
constexpr std::string_view kFence = "a primary whose agent is well stops before the guard has to kill it";
constexpr std::string_view kMayLead = "whose tags forbid it does not become the primary";
constexpr std::string_view kNoExit = "an agent gives up only when an operator is needed";

constexpr Duration kHears = seconds(10);  // an agent that is well again, of what has changed

std::optional<int> member_number(std::string_view name) {
    if (name.size() < 2 || name.front() != 'm') return std::nullopt;
    return std::atoi(std::string(name.substr(1)).c_str()) - 1;
}

}  // namespace

Judge::Judge(VirtualClock& clock, Trace& trace, int members)
    : clock_(clock),
      trace_(trace),
      calm_since_(static_cast<std::size_t>(members), clock.now()),
      disturbances_(static_cast<std::size_t>(members)),
      resumed_(clock.now() - seconds(1000)) {}

void Judge::watch(Store& store, std::vector<Server*> servers) {
    servers_ = std::move(servers);
    watch_ = store.watch([this](Result<SnapshotPtr> snapshot) {
        if (snapshot) seen(**snapshot);
    });
}

void Judge::disturbed(int member) {
    ++disturbances_[static_cast<std::size_t>(member)];
    calm_since_[static_cast<std::size_t>(member)] = Instant::max();
}

void Judge::calm(int member) {
    int& left = disturbances_[static_cast<std::size_t>(member)];
    if (left > 0 && --left == 0) calm_since_[static_cast<std::size_t>(member)] = clock_.now();
}

void Judge::stumbles(Server& server) {
    disturbed(server.member());
    calm(server.member());
}

void Judge::all_calm() {
    std::ranges::fill(disturbances_, 0);
    std::ranges::fill(calm_since_, clock_.now());
}

bool Judge::paused() const {
    return pause_ || clock_.now() - resumed_ < seconds(30);
}

void Judge::violation(std::string_view invariant, std::string what) {
    if (found_) return;
    trace_.note(Trace::kNobody, "VIOLATION", 0, [&] { return fmt::format("{}: {}", invariant, what); });
    found_ = Violation{std::string(invariant), std::move(what)};
}

// --- the store

void Judge::seen(const Snapshot& snapshot) {
    const auto value = [&](const char* key) -> const std::string* {
        const auto it = snapshot.records.find(key);
        return it == snapshot.records.end() ? nullptr : &it->second.value;
    };
    const auto* era_text = value("era");
    const EraRecord era = parse_era(era_text == nullptr ? "" : *era_text).value_or(EraRecord{});
    const auto* initialize = value("initialize");
    const auto registered = parse_uint(initialize == nullptr ? "" : *initialize);
    // Upgraded data that recalls nothing yet registers itself as a new cluster, and the loss is of the
    // former.
    const bool anew = registered && upgrade_ && SystemId{*registered} == upgrade_->system_id &&
                      (era.lost ? era.system_id : cluster_id_) != upgrade_->system_id;
    // The record `era` keeps saying that the former cluster was lost. A younger one has a higher identifier.
    const bool of_former_data = registered && *registered > era.system_id.value();
    if (era.lost && !of_former_data) store_lost();
    if (anew || (!era.lost && era.number > era_)) store_lost_ = false;
    if (!store_lost_) era_ = era.number;
    const auto* config = value("config");
    store_says_paused_ = config != nullptr && config->contains(R"("pause":true)");
    const bool in_force =
        config != nullptr &&
        (!store_lost_ || (era.lost && era.number > era_ &&
                          snapshot.records.at("config").modified > snapshot.records.at("era").modified));
    if (in_force && *config != config_text_) {
        config_text_ = *config;
        if (const auto document = parse_json_object(*config))
            if (const auto parsed = parse_dynamic_config(*document)) {
                if (pause_ && !parsed->pause) resumed_ = clock_.now();
                pause_ = parsed->pause;
                failsafe_ = parsed->failsafe_mode;
                ttl_ = std::max(ttl_, parsed->ttl);
                takes_over_ =
                    takes_over_ || text_in(object_or_empty(*document, "pgherd"), "failover") != "lease";
                sync_mode_ = parsed->synchronous_mode != SynchronousMode::off;
                standby_cluster_ = parsed->standby_cluster.has_value();
            }
    }
    if (registered) cluster_id_ = SystemId{*registered};
    const auto* failover = value("failover");
    if (request_pending_ && failover == nullptr) request_gone_ = clock_.now();
    request_pending_ = failover != nullptr;
    if (const auto request = parse_failover(failover == nullptr ? "" : *failover);
        failover != nullptr && request) {
        wanted_candidate_ = request->candidate.text();
        wanted_by_force_ = request->leader.empty();
    }
    if (store_lost_) return;
    note_upgrade(value("upgrade"));
    const auto* sync = value("sync");
    const std::string sync_text = sync == nullptr ? "" : *sync;
    if (sync_text != sync_text_) {
        sync_text_ = sync_text;
        const auto record = parse_sync(sync_text);
        const MemberName before = std::exchange(sync_, record ? *record : SyncRecord{}).leader;
        // A forced failover may lose commits from here on, however long its promotion takes.
        const bool forced = forced_upon(sync_.leader.text()) || forced_leader_ == sync_.leader.text();

        if (forced && before != sync_.leader && promise_ != 0) promise_ = ++promises_;
        trace_.note(Trace::kNobody, "sync record", sync_.standbys.size(), [&] { return sync_text_; });
        // A leader ends the promise by an empty record. A record that the store has lost does not end it.
        if (sync_.empty() && sync != nullptr) promise_ = 0;
        if (!sync_.empty() && promise_ == 0) promise_ = ++promises_;
    }
    const auto* name = value("leader");
    const auto leader = name == nullptr ? std::nullopt : member_number(*name);
    if (leader == leader_) return;
    const auto before = leader_;
    leader_ = leader;
    const auto* status = value("status");
    status_at_election_ = status == nullptr ? "" : *status;
    forced_leader_ = name != nullptr && forced_upon(*name) ? std::optional(*name) : std::nullopt;
    if (!leader) unlocked_at_ = clock_.now();
    trace_.note(Trace::kNobody, "leader record", leader ? static_cast<std::uint64_t>(*leader) + 1 : 0,
                [&] { return name == nullptr ? "none" : *name; });
    if (leader_) deposed_.erase(*leader_);
    if (before && leader_ && takes_over_) return deposed(*before);
    if (!before || paused() || failsafe_ || before == robbed_) return;
    const Server& old = *servers_[static_cast<std::size_t>(*before)];
    if (old.writable() && !still_paused(old))
        violation(kLease, fmt::format("{} takes writes, and its leader record is gone", old.name()));
}

void Judge::note_upgrade(const std::string* text) {
    const auto record = parse_upgrade(text == nullptr ? "" : *text);
    if (!record) {
        if (upgrading()) upgrade_->phase = UpgradePhase::failed;  // it has ended with the store
        if (upgrade_) upgrade_->former_system_ids.clear();
        return;
    }
    const bool same = upgrade_ && upgrade_->began == record->began && upgrade_->phase == record->phase;
    upgrade_ = *record;
    if (same) return;
    trace_.note(Trace::kNobody, "upgrade record", std::to_underlying(record->phase),
                [&] { return describe(*record); });
    if (on_upgrade) on_upgrade(record->phase);
}

bool Judge::forgotten(const Server& server) const {
    const Disk& disk = server.disk();
    if (!upgrade_ || disk.directory != DataDirectory::valid || disk.major >= major_) return false;
    if (server.workspace().instance && server.workspace().system_id == cluster_id_) return false;
    return store_lost_ || std::ranges::count(upgrade_->former_system_ids, disk.system_id) == 0;
}

void Judge::deposed(int member) {
    const Instant now = deposed_[member] = clock_.now();
    clock_.after(ttl_ + seconds(1), [this, member, now] {
        const auto found = deposed_.find(member);
        if (found == deposed_.end() || found->second != now) return;
        const Server& old = *servers_[static_cast<std::size_t>(member)];
        if (old.writable() && !paused() && !failsafe_ && !still_paused(old))
            violation(kDeposed, fmt::format("{} takes writes after its lease has ended", old.name()));
        if (!old.writable()) deposed_.erase(found);
    });
}

// --- PostgreSQL

// Whether the member knows of a pause, and not of its end, because it is cut off. Nothing ends such a primary
// (docs/limits.md, "Ending a pause can create a second primary").
bool Judge::still_paused(const Server& server) const {
    const auto calm_since = calm_since_[static_cast<std::size_t>(server.member())];
    return server.armed_until() == Instant::max() && clock_.now() - kHears < calm_since;
}

void Judge::check_alone(const Server& server) {
    if (paused() || still_paused(server)) return;
    for (const Server* other : servers_)
        if (other != &server && other->writable() && !still_paused(*other) &&
            !deposed_.contains(other->member()))
            violation(kOneWritable, fmt::format("{} and {} both take writes", server.name(), other->name()));
}

// Neither a pause nor a takeover excuses this.
void Judge::check_version(const Server& server) {
    major_ = std::max(major_, server.disk().major);
    for (const Server* other : servers_)
        if (other->writable() && other->disk().major < major_)
            violation(kOneVersion,
                      fmt::format("{} takes writes with PostgreSQL {}", other->name(), other->disk().major));
}

bool Judge::forced_upon(std::string_view member) const {
    return request_pending_ && wanted_by_force_ && wanted_candidate_ == member;
}

// Whether an operator has asked for this leader not long ago.
bool Judge::wanted(const Server& server) const {
    return wanted_candidate_ == server.name() &&
           (request_pending_ || clock_.now() - request_gone_ < seconds(10));
}

void Judge::opened(Server& server) {
    check_version(server);
    // Its PostgreSQL was restarted within the lease. It is no new leader, and acknowledges nothing.
    if (deposed_.contains(server.member())) return;
    check_alone(server);
    const SystemId system_id = server.disk().system_id;
    const bool upgraded = switching() && system_id == upgrade_->system_id;
    if (cluster_id_ && leader_ == server.member() && system_id != *cluster_id_ && !upgraded)
        violation(kOneSystem, fmt::format("{} leads with the data of another cluster", server.name()));
    // A forced failover may lose commits.
    const bool forced = wanted(server) && wanted_by_force_;
    if (forced && promise_ != 0) promise_ = ++promises_;
    // A former leader that restarts before it hears of its successor is not a new leader.
    if (leader_ != server.member() && still_paused(server)) return;
    check_choice(server);
    check_history(server, "when it opened");
    check_restore(server);
}

// What was committed after the moment is gone, as it was wished.
void Judge::went_back(Server& server) {
    std::erase_if(acknowledgements_, [&](const Acknowledged& commit) {
        return !server.disk().wal.holds(commit.place, commit.id);
    });
}

void Judge::restored(const Server& server) {
    const Wal& wal = server.disk().wal;
    std::size_t first = wal.size();
    while (first > 0 && wal[first - 1].timeline == wal.timeline()) --first;
    if (first < wal.size()) restored_ = {first, wal[first].id};
}

void Judge::check_restore(const Server& server) {
    if (!restored_ || server.disk().wal.holds(restored_->first, restored_->second)) return;
    if (wanted(server) && wanted_by_force_)
        restored_.reset();
    else
        violation(kRestore, server.name() + " leads with the data from before the restore");
}

bool Judge::is_well(const Server& server) const {
    const auto since = calm_since_[static_cast<std::size_t>(server.member())];
    return since != Instant::max() && clock_.now() - since > seconds(8);
}

// What could have told a new leader of a commit that it lacks; empty: nothing.
std::string Judge::evidence_of(const Acknowledged& commit) const {
    const auto status = parse_status(status_at_election_);
    if (status && status->acknowledged && status->acknowledged->position.timeline == commit.end.timeline &&
        status->acknowledged->position >= commit.end)
        return ", although the store shows it";
    for (const Server* other : servers_)
        if (other->standby() && !other->reads_own_wal() && is_well(*other) &&
            other->disk().wal.holds(commit.place, commit.id))
            return fmt::format(", although {} has it", other->name());
    return {};
}

void Judge::lost_wal(const Server& server, const Wal& before) {
    for (std::size_t place = before.size(); place-- > 0 && !server.disk().wal.holds(place, before[place].id);)
        lost_by_a_disk_.insert(before[place].id);
}

void Judge::discards(Server& server) {
    const auto asked = may_discard_.find(server.member());
    if (asked != may_discard_.end() && clock_.now() - asked->second < seconds(60)) return;
    const auto leader_has = [&](const Acknowledged& commit) {
        return leader_ &&
               servers_[static_cast<std::size_t>(*leader_)]->disk().wal.holds(commit.place, commit.id);
    };
    for (const auto& commit : acknowledgements_)
        if (commit.stranded && !leader_has(commit) && commit.promise == promise_ &&
            server.disk().wal.holds(commit.place, commit.id))
            return violation(kLastCopy, fmt::format("{} discards a commit that was acknowledged {} ago",
                                                    server.name(), to_text(clock_.now() - commit.at)));
}

void Judge::check_history(const Server& server, std::string_view how) {
    for (auto& commit : acknowledgements_) {
        if (server.disk().wal.holds(commit.place, commit.id)) continue;
        if (commit.promise == 0 || commit.promise != promise_) {
            if (!std::exchange(commit.lost, true)) ++lost_;
            continue;
        }
        if (commit.stranded) continue;
        const std::string evidence = evidence_of(commit);
        if (lost_by_a_disk_.contains(commit.id) && evidence.empty()) {
            commit.stranded = commit.lost = true;
            ++lost_;
            continue;
        }
        return violation(
            kNothingLost,
            fmt::format("the commit that {} acknowledged {} ago is not in the history of {} {}{}",
                        servers_[static_cast<std::size_t>(commit.member)]->name(),
                        to_text(clock_.now() - commit.at), server.name(), how, evidence));
    }
}

// Without synchronous replication a failover may lose commits that no candidate has. But a candidate that has
// more, is well and can be asked must not be passed over.
void Judge::check_choice(const Server& server) {
    // The candidate of a forced failover goes first.
    if (sync_mode_ || promise_ != 0 || paused() || (wanted(server) && wanted_by_force_)) return;
    const auto now = clock_.now();
    if (!is_well(server)) return;
    for (const Server* other : servers_) {
        if (other == &server || !other->standby() || !is_well(*other) ||
            never_lead_.contains(other->member()))
            continue;
        // The election waits only briefly for a standby that does not know its position yet. Once it does,
        // the candidate can take two seconds to learn it: one until its agent polls, and one until that is
        // asked.
        const bool could_not_tell = other->reads_own_wal() || now - other->own_wal_read_at() < seconds(2);
        if (could_not_tell && now - unlocked_at_ >= ha::kBetterPlaced) continue;
        for (const auto& commit : acknowledgements_) {
            if (commit.lost || now - commit.at < seconds(8) ||
                server.disk().wal.holds(commit.place, commit.id))
                continue;
            if (other->disk().wal.holds(commit.place, commit.id))
                return violation(kBestCandidate, fmt::format("{} leads without a commit that {} has",
                                                             server.name(), other->name()));
        }
    }
}

void Judge::acknowledged(Server& server, std::size_t place, int client, bool waited) {
    const auto& record = server.disk().wal[place];
    if (record.value == 0) return;
    check_alone(server);
    // The others in the record could lead next, even before the new leader has made the record its own.
    const bool promised = promise_ != 0 && (sync_.leader == MemberName(server.name()) ||
                                            leader_ == server.member() || deposed_.contains(server.member()));
    acknowledgements_.push_back({record.id, place, clock_.now(), server.member(), promised ? promise_ : 0});
    acknowledgements_.back().end = {record.timeline, record.end};
    trace_.note(server.member(), "acknowledged", record.value, [&] {
        return fmt::format("{}{}{}", record.value, waited ? " after a standby" : "",
                           promised ? " (promised)" : "");
    });
    last_acknowledged_[client] = clock_.now();
    if (on_client) on_client(client, true);
}

void Judge::lost_connection(Server&, int client) {
    if (on_client) on_client(client, false);
}

void Judge::new_timeline(Server& server, Timeline timeline) {
    if (timeline.value == 1) return;  // a new cluster
    const auto [it, fresh] =
        timelines_.emplace(std::pair(server.disk().major, timeline.value), server.member());
    if (fresh) return;
    violation(kTimelineOnce, fmt::format("{} creates timeline {}, and m{} has created it before",
                                         server.name(), timeline.value, it->second + 1));
}

void Judge::promoting(Server& server) {
    if (!paused() && never_lead_.contains(server.member())) violation(kMayLead, server.name() + " promotes");
    if (!paused() && leader_ != server.member())
        violation(kPromote, fmt::format("{} promotes while the leader record says {}", server.name(),
                                        leader_ ? fmt::format("m{}", *leader_ + 1) : "none"));
    if (on_promoting) on_promoting(server.member());
}

void Judge::fenced(Server& server) {
    const bool well = could_stop && could_stop(server.member());
    if (paused() || !well || server.stuck() || leader_ != server.member() || !server.writable() ||
        server.process() != Server::Process::running || server.told_to_stop())
        return;
    violation(kFence, server.name() + " has let its lease run out");
}

// The agent learns within a moment that the record is gone.
void Judge::lock_deleted(bool heard) {
    robbed_ = leader_;
    clock_.after(seconds(1), [this, heard, robbed = robbed_] {
        robbed_.reset();
        if (heard && robbed && leader_ != robbed && servers_[static_cast<std::size_t>(*robbed)]->writable())
            violation(kLease, fmt::format("m{} takes writes a second after its leader record was deleted",
                                          *robbed + 1));
    });
}

void Judge::exited(int member, const std::string& why) {
    const Server& server = *servers_[static_cast<std::size_t>(member)];
    if (server.disk().misplaced || forgotten(server)) return;
    violation(kNoExit, fmt::format("m{} exits: {}", member + 1, why));
}

void Judge::check_at_rest(const Server& leader) {
    check_history(leader, "at the end");
    check_restore(leader);
}

Instant Judge::last_acknowledged(int client) const {
    const auto it = last_acknowledged_.find(client);
    return it == last_acknowledged_.end() ? Instant{} : it->second;
}

}  // namespace pgherd::sim
