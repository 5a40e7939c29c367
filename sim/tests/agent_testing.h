// For tests of single parts of an agent: a PostgreSQL that answers nothing but its guard's orders, a store,
// and a log.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/ports/postgres.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"
#include "lib/ports/store.h"

namespace pgherd::sim {

class SilentPostgres final : public Postgres {
  public:
    explicit SilentPostgres(Clock& clock) : clock_(clock) {}

    Instant armed_until;
    // A test may speak for it by these.
    Events events;
    Done<PostgresState> observed;

    void arm(Instant deadline, Done<void> done) override {
        armed_until = deadline;
        clock_.post([done = std::move(done)]() mutable { done({}); });
    }
    void disarm(Done<void> done) override { arm(Instant{}, std::move(done)); }

    void on_event(Events listener) override { events = std::move(listener); }
    void observe(Instant, Done<PostgresState> done) override { observed = std::move(done); }
    void configure(const InstanceConfig&) override {}
    void bootstrap(Progress, Done<void>) override {}
    void clone(const Upstream&, Progress, Done<void>) override {}
    void start(const StartSpec&, Duration, Done<void>) override {}
    void stop(StopMode, std::optional<MemberName>, Instant, Done<void>) override {}
    void promote(Timeline, Done<void>) override {}
    void follow(const Upstream&, Done<void>) override {}
    void rewind(const Upstream&, Progress, Done<void>) override {}
    void quarantine(Done<void>) override {}
    void restart(Duration, Done<void>) override {}
    void reload(Done<void>) override {}
    void checkpoint(bool, Done<void>) override {}
    void set_synchronous_standby_names(std::string, Done<Lsn>) override {}
    void sync_slots(std::map<std::string, Lsn>, Done<void>) override {}
    void read_wal(WalPosition, Done<WalOnDisk>) override {}
    void upstream_history(const Upstream&, Instant, Done<UpstreamHistory>) override {}
    void check_parameters(std::map<std::string, std::string>,
                          Done<std::map<std::string, std::string>>) override {}
    void callback(std::string_view, Role) override {}
    void pre_promote(Done<void>) override {}

  private:
    Clock& clock_;
};

using Texts = std::map<std::string, std::string>;

// Tells its watcher what the test says, and does nothing else.
class ToldStore final : public Store {
  public:
    Seen seen;
    std::vector<std::string> written;

    void show(std::int64_t revision, std::int64_t modified, const Texts& records) {
        auto snapshot = std::make_shared<Snapshot>();
        snapshot->revision = Revision(revision);
        for (const auto& [key, value] : records)
            snapshot->records[key] = {.value = value, .modified = Revision(modified)};
        seen(SnapshotPtr(std::move(snapshot)));
    }

    std::unique_ptr<Watch> watch(Seen callback) override {
        seen = std::move(callback);
        return std::make_unique<Watch>();
    }
    void load(Instant, Done<SnapshotPtr>) override {}
    void swap(Swap swap, Instant, Done<Revision>) override { written.push_back(swap.key); }
    void grant(Duration, Instant, Done<LeaseId>) override {}
    void keep(LeaseId, Instant, Done<Duration>) override {}
    void revoke(LeaseId, Instant, Done<void>) override {}
    std::string describe() const override { return "a store"; }
};

// What was logged, one event's name and text a line.
class NotedLog final : public Log {
  public:
    std::vector<std::string> lines;
    void write(const LogEvent& event) override {
        lines.push_back(std::string(event.name) + ": " + event.text);
    }
};

}  // namespace pgherd::sim
