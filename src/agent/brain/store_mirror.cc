#include "agent/brain/store_mirror.h"

#include <algorithm>
#include <utility>

#include "cluster/patroni/records.h"
#include "lib/base/assert.h"

namespace pgherd::agent {

namespace {
constexpr Duration kPause = std::chrono::milliseconds(500);  // before a failed request is repeated
constexpr Duration kLoadLimit = std::chrono::seconds(2);
}  // namespace

StoreMirror::StoreMirror(Store& store, Clock& clock, Log& log, std::function<void()> changed)
    : store_(store), clock_(clock), log_(log), changed_(std::move(changed)), silent_since_(clock.now()) {}

void StoreMirror::start() {
    watch_ = store_.watch(scope_.bind([this](Result<SnapshotPtr> result) { seen(std::move(result)); }));
}

const Record* StoreMirror::record(const std::string& key) const {
    if (!snapshot_) return nullptr;
    auto found = snapshot_->records.find(key);
    return found == snapshot_->records.end() ? nullptr : &found->second;
}

void StoreMirror::contact(bool answered) {
    if (answered) {
        last_seen_ = clock_.wall();
        if (!ok_) log_.info("store-answers", "the store is reachable: " + store_.describe());
    } else if (ok_) {
        silent_since_ = clock_.now();
    }
    bool was = std::exchange(ok_, answered);
    if (was != answered) changed_();
}

void StoreMirror::seen(Result<SnapshotPtr> result) {
    if (!result && result.error().code == ErrorCode::conflict) {
        log_.warning("store-went-back", result.error().message);
        ++history_;
        new_history_ = true;
        return;
    }
    if (!result) {
        if (ok_) log_.warning("store-silent", result.error().message);
        contact(false);
        return;
    }
    bool newer = !snapshot_ || new_history_ || (*result)->revision >= snapshot_->revision;
    if (newer) {
        snapshot_ = std::move(*result);
        watched_ = snapshot_->revision;
        parse();
    }
    contact(true);
    if (newer) changed_();
}

void StoreMirror::note_refusal(const Error& error) {
    if (error.code != ErrorCode::failed && error.code != ErrorCode::denied) return;
    if (refusal_.empty()) log_.error("store-refuses", error.message);
    refusal_ = error.message;
}

void StoreMirror::vet_again() {
    if (snapshot_ && !new_history_) parse();
}

void StoreMirror::reload() {
    behind_ = true;
    if (loading_ || read_pause_) return;
    loading_ = true;
    store_.load(clock_.now() + kLoadLimit, scope_.bind([this, history = history_,
                                                        began = clock_.now()](Result<SnapshotPtr> result) {
        loading_ = false;
        if (history != history_) return changed_();
        if (!result) pause_reads();
        if (result) read_at_ = began;
        if (result)
            behind_ = false;
        else if (result.error().code != ErrorCode::unavailable && result.error().code != ErrorCode::timeout)
            log_.warning("store-not-read", with_context(result.error(), "cannot read the store").message);
        seen(std::move(result));
        changed_();
    }));
}

void StoreMirror::pause_reads() {
    read_pause_ = clock_.call_at(clock_.now() + kPause, [this] {
        read_pause_.reset();
        changed_();
    });
}

void StoreMirror::check(std::string key) {
    auto compare = [this, key = std::move(key)](const Result<SnapshotPtr>& result) {
        const Record* known = record(key);
        if (!result || !known) return;
        const auto stored = (*result)->records.find(key);
        if (stored == (*result)->records.end() || stored->second.value != known->value) reload();
    };
    store_.load(clock_.now() + kLoadLimit, scope_.bind(std::move(compare)));
}

bool StoreMirror::writing(const std::string& key) const {
    auto pause = not_before_.find(key);
    return writing_.contains(key) || (pause != not_before_.end() && clock_.now() < pause->second);
}

void StoreMirror::write(Swap swap, Duration limit, Done<Revision> done) {
    PGHERD_ASSERT(!writing(swap.key), swap.key);
    writing_.insert(swap.key);
    Swap copy = swap;
    store_.swap(std::move(swap), clock_.now() + limit,
                scope_.bind([this, history = history_, swap = std::move(copy),
                             done = std::move(done)](Result<Revision> result) mutable {
                    writing_.erase(swap.key);
                    if (history != history_)
                        result = fail(ErrorCode::cancelled, "the store was rolled back in the meantime",
                                      Certainty::maybe_done);
                    if (result) remember(swap, *result);
                    if (!result) note_refusal(result.error());
                    if (result && swap.value) refusal_.clear();
                    bool answered = result || (result.error().code != ErrorCode::unavailable &&
                                               result.error().code != ErrorCode::timeout);
                    contact(answered);
                    if (!result && result.error().code != ErrorCode::conflict)
                        not_before_[swap.key] = clock_.now() + kPause;
                    else
                        not_before_.erase(swap.key);
                    if (!result && result.error().code == ErrorCode::conflict) reload();
                    if (done) done(std::move(result));
                    changed_();
                }));
}

void StoreMirror::remember(const Swap& swap, Revision revision) {
    if (!snapshot_ || new_history_ || watched_ >= revision) return;  // the watch has shown it already
    // The answer to an earlier write may come after that to a later one.
    const Record* known = record(swap.key);
    if (known && known->modified > revision) return;
    auto next = std::make_shared<Snapshot>(*snapshot_);
    next->revision = std::max(next->revision, revision);
    if (swap.value) {
        Record& record = next->records[swap.key];
        if (record.created.value() == 0) record.created = revision;
        record.value = *swap.value;
        record.modified = revision;
        record.lease = swap.lease;
    } else {
        next->records.erase(swap.key);
    }
    snapshot_ = std::move(next);
    parse();
}

void StoreMirror::parse() {
    std::map<std::string, StoredRecord> records;
    for (const auto& [key, record] : snapshot_->records)
        records.emplace(key, StoredRecord{record.value, record.modified, record.lease, record.created});
    auto stored = std::make_shared<const ClusterView>(parse_cluster(snapshot_->revision, records));
    const bool new_history = std::exchange(new_history_, false);
    view_ = vet ? vet(std::move(stored), new_history) : std::move(stored);
}

}  // namespace pgherd::agent
