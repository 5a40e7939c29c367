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

    // Called, perhaps more than once, when the store has another history now, and nothing in it brings a
    // former leader back. What this agent has noted of the store means nothing then.
    std::function<void(const std::string& what)> on_new_history;
    // Whether `on_new_history` was called. The copy still shows the former history then.
    bool has_new_history() const { return accepted_history_; }
    // The copy shows the new history as soon as the store has been read again.
    void follow_new_history();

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
    // The copy is known to be out of date: reads the store. If that fails, the next call tries again.
    void reload();
    bool reloading() const { return behind_; }

    // A write of this record is under way, or has failed a moment ago and is not to be repeated yet.
    bool writing(const std::string& key) const;
    // Replaces one record if it is as expected. `done` may be empty.
    void write(Swap swap, Duration limit, Done<Revision> done = {});
    // To be called after every contact with the store: does it answer?
    void contact(bool answered);

  private:
    void seen(Result<SnapshotPtr> result);
    bool agrees_with(const Snapshot& restored) const;
    bool follows(const Snapshot& restored);
    void remember(const Swap& swap, Revision revision);
    void parse();

    Store& store_;
    Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    std::unique_ptr<Watch> watch_;
    Revision watched_;
    SnapshotPtr snapshot_;
    std::string new_history_;  // what the store has said of it
    bool accepted_history_ = false;
    bool refused_history_ = false;  // it would bring a former leader back
    bool follows_history_ = false;  // the next snapshot of it becomes the copy
    std::shared_ptr<const ClusterView> view_;
    bool behind_ = false;  // a write has failed because of a change that the copy does not show
    bool loading_ = false;
    bool ok_ = false;
    Instant silent_since_;
    WallTime last_seen_;
    std::set<std::string> writing_;
    std::map<std::string, Instant>
        not_before_;  // a record whose last write failed is not written before that
    Scope scope_;
};

}  // namespace pgherd::agent
