#include "agent/brain/store_trust.h"

#include <algorithm>
#include <array>
#include <utility>

#include "agent/brain/upgrade_recollection.h"
#include "cluster/patroni/record_upgrade.h"
#include "cluster/patroni/records.h"

namespace pgherd::agent {

namespace {

// The records that say who leads or may lead.
constexpr std::array kRecordsOfALeader{"leader",   "sync",   "timeline", "failover",
                                       "failsafe", "status", "upgrade"};
constexpr Duration kRepairLimit = std::chrono::seconds(2);

bool falls_short(const std::optional<Acknowledged>& stored, const std::optional<Acknowledged>& known) {
    return known &&
           (!stored || (stored->system_id == known->system_id && stored->position < known->position));
}

}  // namespace

StoreTrust::StoreTrust(const AgentConfig& config, const DynamicConfig& dynamic, KeptRecollection& kept,
                       StoreMirror& mirror, Clock& clock, Log& log, std::function<void()> on_break)
    : config_(config),
      dynamic_(dynamic),
      kept_(kept),
      mirror_(mirror),
      clock_(clock),
      log_(log),
      on_break_(std::move(on_break)) {
    mirror_.vet = [this](View stored, bool new_history) { return vet(std::move(stored), new_history); };
}

// --- what is known

// Data with another identifier in an empty store is a new cluster, as after a manual pg_upgrade.
SystemId StoreTrust::system_id() const {
    if (stored_ && stored_->initialize) return *stored_->initialize;
    if (data_) return *data_;
    return stored_ && stored_->era.lost ? stored_->era.system_id : kept_.value().system_id;
}

// Under another scope this is a copy of the disk for another cluster, unless it has the same name and
// address. That may be a mistake, but cannot lead to a second primary in a standby cluster.
const Recollection& StoreTrust::own() const {
    static const Recollection nothing;
    const Recollection& kept =
        !upgraded_.empty() && upgraded_.system_id == system_id() ? upgraded_ : kept_.value();
    const auto self = kept.members.find(config_.name);
    const auto is_at = [&](bool encrypted) {
        return self != kept.members.end() && self->second == config_.restapi.url(encrypted);
    };
    const DynamicConfig& dynamic = stored_ && stored_->config ? *stored_->config : dynamic_;
    const bool only_follows = dynamic.standby_cluster && !dynamic.site;
    const bool same_member = kept.scope == config_.scope || (!only_follows && (is_at(false) || is_at(true)));
    return same_member && kept.system_id == system_id() ? kept : nothing;
}

Recollection StoreTrust::best() const {
    return heard_.system_id == system_id() ? newest_of(own(), heard_) : own();
}

// Whether this member recalls nothing of the cluster, not even under its identifier from before an upgrade.
bool StoreTrust::is_newcomer() const {
    const auto& upgrade = stored_->upgrade;
    const bool upgraded = upgrade && kept_.value().scope == config_.scope &&
                          upgrade->was_upgraded_from(kept_.value().system_id);
    return own().empty() && !upgraded;
}

bool StoreTrust::marked() const {
    return stored_->era.lost && stored_->era.system_id == system_id();
}

bool StoreTrust::is_old(Revision modified) const {
    return lost_in_ || modified < stored_->era.modified;
}

// Patroni and older versions of pgherd know no eras, and write their records again by themselves. Such a
// leader is believed unless it is known to have had a successor.
bool StoreTrust::led_by_another_program() const {
    const Member* leader = stored_->leader_member();
    if (!leader || leader->era || !leader->running()) return false;
    const bool in_office = leader->role == Role::primary || leader->role == Role::standby_leader;
    return in_office && leader->timeline.value_or(Timeline{}) >= best().timeline;
}

std::optional<ha::Doubt> StoreTrust::doubt() const {
    if (!doubted_since_) return std::nullopt;
    const Recollection known = best();
    ha::Doubt doubt{.since = *doubted_since_, .last_leader = known.leader};
    doubt.first_hand = !own().empty() && !own().names_only;
    doubt.store_is_empty = !stored_->initialize_exists;
    doubt.swept = !lost_in_ && std::ranges::none_of(kRecordsOfALeader, [&](const char* key) {
        const Record* record = mirror_.record(key);
        return record && is_old(record->modified);
    });
    for (const auto& [name, url] : known.members) doubt.witnesses.push_back(name);
    return doubt;
}

// --- the copy of the store

StoreTrust::View StoreTrust::vet(View stored, bool new_history) {
    const std::int64_t era_before = stored_ ? stored_->era.number : stored->era.number;
    const bool doubted = doubted_since_.has_value();
    stored_ = std::move(stored);
    judge(era_before, new_history);
    const bool doubts = lost_in_ || (marked() && !led_by_another_program());
    const bool is_obsolete = !doubts && acknowledged_ &&
                             (stored_->sync.empty() || stored_->initialize != acknowledged_->system_id);
    if (is_obsolete || !falls_short(stored_->status.acknowledged, acknowledged_))
        acknowledged_ = stored_->status.acknowledged;
    // Only the end of a doubt leads into the next era with the same revisions.
    const bool ends = doubted && !doubts && stored_->era.number == era_before + 1;
    if (new_history || (doubts && !doubted) || (stored_->era.number != era_before && !ends)) on_break_();
    if (!doubts) {
        if (doubted) log_.info("store-trusted", "the store's records are trusted again");
        doubted_since_.reset();
        heard_ = {};
        return stored_;
    }
    if (!doubted || new_history) doubted_since_ = clock_.now();
    return without_old_records();
}

void StoreTrust::judge(std::int64_t era_before, bool new_history) {
    const std::int64_t era = stored_->era.number;
    const Recollection known = best();
    const auto lost_in = [&](std::int64_t number) { lost_in_ = std::max(lost_in_.value_or(0), number); };
    if (new_history || era < era_before) lost_in(era_before);
    if (marked() ? era <= known.era : outdates(known, *stored_)) lost_in(known.era);
    // A member that still has the data from before an upgrade may have marked the store first.
    if (stored_->era.lost && !stored_->initialize && stored_->era.system_id.value() < known.system_id.value())
        lost_in(era);
    if (known.empty() || (lost_in_ && era > *lost_in_) || led_by_another_program()) lost_in_.reset();
}

StoreTrust::View StoreTrust::without_old_records() const {
    const Recollection known = best();
    auto view = std::make_shared<ClusterView>(*stored_);
    if (view->leader && is_old(view->leader->modified)) view->leader.reset();
    if (view->failover && is_old(view->failover->modified)) view->failover.reset();
    if (view->upgrade && is_old(view->upgrade->modified)) view->upgrade.reset();
    view->failsafe.clear();
    view->status = {};
    view->status.acknowledged = acknowledged_;
    view->status.retain_slots = known.retain_slots;
    view->sync = known.sync;
    view->sync.modified = stored_->sync.modified;
    view->claim = known.claim;
    view->claim.timeline = std::max(known.claim.timeline, known.timeline);
    view->claim.modified = stored_->claim.modified;
    view->initialize_exists = true;
    view->initialize = system_id();
    const std::string& hash = own().config_hash;
    if (view->config_revision && is_old(*view->config_revision) && !hash.empty() &&
        hash != config_hash(*view)) {
        view->config.reset();
        view->config_revision.reset();
    }
    return view;
}

void StoreTrust::step(std::optional<SystemId> data, std::optional<SystemId> superseded) {
    upgraded_ =
        data && superseded == kept_.value().system_id ? after_upgrade(kept_.value(), *data) : Recollection{};
    const bool other_data = std::exchange(data_, data) != data;
    if (std::exchange(superseded_, superseded) != superseded || other_data) mirror_.vet_again();
    if (!stored_) return;
    check_rumour();
    if (doubted_since_) return sweep();
    if (marked()) return end_doubt();
    if (stored_->led_by(config_.name)) restore_status();
    recall_store();
}

void StoreTrust::recall_store() {
    // During an upgrade the store and the data have different identifiers for a moment.
    if (stored_->upgrade && !own().empty()) kept_.set_upgrade(stored_->upgrade);
    const bool ours = stored_->initialize && stored_->config && (!data_ || data_ == stored_->initialize);
    if (!ours || (stored_->unlocked() && is_newcomer())) return;
    if (std::exchange(recalled_, stored_) == stored_) return;
    kept_.set(recall(own(), *stored_, config_.scope));
    kept_.set_upgrade(stored_->upgrade);
    upgraded_ = {};
}

// --- other members

bool StoreTrust::hear(const Recollection& theirs) {
    if (!stored_ || theirs.empty() || theirs.system_id != system_id()) return false;
    if (doubted_since_) {
        heard_ = newest_of(best(), theirs);
        mirror_.vet_again();
    } else if (outdates(theirs, *stored_) && !led_by_another_program()) {
        rumour_ = newest_of(std::move(rumour_), theirs);
        rumour_since_ = clock_.now();
    }
    const Recollection& mine = own();
    return std::pair(theirs.era, theirs.config_revision) > std::pair(mine.era, mine.config_revision) &&
           theirs.config_hash != mine.config_hash;
}

void StoreTrust::check_rumour() {
    if (rumour_.empty()) return;
    if (!doubted_since_ && outdates(rumour_, *stored_) && mirror_.read_at() < rumour_since_)
        return mirror_.reload();
    heard_ = newest_of(best(), std::exchange(rumour_, {}));
    mirror_.vet_again();
}

// --- writes

void StoreTrust::replace(const std::string& key, std::optional<std::string> value) {
    if (mirror_.writing(key) || !mirror_.ok()) return;
    const Record* record = mirror_.record(key);
    const Expectation as_seen = record ? Expectation(IfRevision{record->modified}) : Expectation(IfAbsent{});
    mirror_.write({key, as_seen, std::move(value), {}}, kRepairLimit);
}

void StoreTrust::sweep() {
    if (lost_in_) return replace("era", write_era({*lost_in_ + 1, true, system_id(), {}}));
    restore_status();
    for (const char* key : kRecordsOfALeader)
        if (const Record* record = mirror_.record(key); record && is_old(record->modified))
            replace(key, std::nullopt);
}

bool StoreTrust::is_rewritten(const std::string& key, std::optional<std::string> value) {
    const Record* record = mirror_.record(key);
    if (record ? record->value == value : !value) return true;
    replace(key, std::move(value));
    return false;
}

// Two parts of a lost `status` stay true: what was acknowledged, which may be the only evidence of a loss of
// WAL, and which members may have WAL. Returns true once the store shows them.
bool StoreTrust::restore_status() {
    const Record* record = mirror_.record("status");
    const bool is_swept = doubted_since_ && record && is_old(record->modified);
    StatusRecord status = is_swept ? StatusRecord{} : stored_->status;
    const std::size_t stored_slots = status.retain_slots.size();
    if (doubted_since_) add_slots(status.retain_slots, best().retain_slots);
    if (falls_short(status.acknowledged, acknowledged_))
        status.acknowledged = acknowledged_;
    else if (status.retain_slots.size() == stored_slots)
        return true;
    replace("status", write_status(status));
    return false;
}

// Without that record, a member that has missed an upgrade could not tell that its data was this cluster's.
bool StoreTrust::has_upgrade_record() {
    const auto& upgrade = kept_.upgrade();
    if (!upgrade || own().empty() || mirror_.record("upgrade") != nullptr) return true;
    replace("upgrade", write_upgrade(after_loss(*upgrade, system_id(), superseded_)));
    return false;
}

void StoreTrust::put_right(const std::string& config, const ha::PutStoreRight& how) {
    const View view = mirror_.view();
    if (!doubted_since_ || lost_in_) return;
    if (!view->config_revision) return replace("config", config);
    const SyncRecord sync = how.with_standbys ? view->sync : SyncRecord{.leader = view->sync.leader};
    TimelineClaim claim = view->claim;
    claim.timeline.value += how.skipped_timelines;
    const auto when = [](bool wanted, std::string text) {
        return wanted ? std::optional(std::move(text)) : std::nullopt;
    };
    if (restore_status() && has_upgrade_record() &&
        is_rewritten("initialize", std::to_string(system_id().value())) &&
        is_rewritten("timeline", when(claim.timeline.value > 1, write_timeline(claim))) &&
        is_rewritten("sync", when(!sync.empty(), write_sync(sync))))
        end_doubt();
}

void StoreTrust::end_doubt() {
    replace("era", write_era({stored_->era.number + 1, false, system_id(), {}}));
}

}  // namespace pgherd::agent
