// The agent's copy of the store: the latest snapshot from the watch, and the agent's own confirmed writes.
//
// A confirmed write is in the copy at once, before the watch shows it; otherwise the next decision would
// repeat it. Each record has at most one write under way: callers ask `writing` first.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "cluster/model/cluster.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"
#include "lib/ports/store.h"

namespace pgherd::agent {

class StoreMirror {
  public:
    StoreMirror(Store& store, Clock& clock, Log& log, std::function<void()> changed);

    // Makes the view of what the store has. `new_history`: the store has gone back since the last call.
    using View = std::shared_ptr<const ClusterView>;
    std::function<View(View stored, bool new_history)> vet;
    void vet_again();

    void start();
    // Null until the store was read once.
    std::shared_ptr<const ClusterView> view() const { return view_; }
    // The raw record, for compare-and-swap on its revision.
    const Record* record(const std::string& key) const;
    bool ok() const { return ok_; }
    Instant silent_since() const { return silent_since_; }
    WallTime last_seen() const { return last_seen_; }

    // The revision of the latest snapshot from the store. `view` may have own writes that are newer.
    Revision watched() const { return watched_; }
    // The copy is known to be out of date: reads the store. If that fails, a later call tries again.
    void reload();
    bool reloading() const { return behind_; }
    // Reads the store, and reloads if this record has another value than in the copy. A failure is ignored.
    void check(std::string key);
    // When the latest read began that has succeeded.
    Instant read_at() const { return read_at_; }

    // A write of this record is under way, or has failed a moment ago and is not to be repeated yet.
    bool writing(const std::string& key) const;
    // Replaces one record if it is as expected. `done` may be empty.
    void write(Swap swap, Duration limit, Done<Revision> done = {});
    // To be called after every contact with the store: does it answer?
    void contact(bool answered);
    // Why the store takes no writes although it answers: it is full, for example. Empty: it takes them.
    const std::string& refusal() const { return refusal_; }
    void note_refusal(const Error& error);

  private:
    void seen(Result<SnapshotPtr> result);
    void remember(const Swap& swap, Revision revision);
    void parse();
    void pause_reads();

    Store& store_;
    Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    std::unique_ptr<Watch> watch_;
    Revision watched_;
    SnapshotPtr snapshot_;
    std::uint64_t history_ = 0;  // counts how often the store has gone back
    bool new_history_ = false;   // the next snapshot becomes the copy, whatever its revision
    Instant read_at_;
    std::string refusal_;
    std::shared_ptr<const ClusterView> view_;
    bool behind_ = false;  // a write has failed because of a change that the copy does not show
    bool loading_ = false;
    Timer read_pause_;  // runs after a failed read
    bool ok_ = false;
    Instant silent_since_;
    WallTime last_seen_;
    std::set<std::string> writing_;
    std::map<std::string, Instant>
        not_before_;  // a record whose last write failed is not written before that
    Scope scope_;
};

}  // namespace pgherd::agent
