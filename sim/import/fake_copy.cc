// The port DatabaseCopy on the simulated servers. It also checks what that port demands of its caller.
//
// Only make_durable() and seal() wait for the disk, and only the former for the standbys.
#include <algorithm>

#include "sim/import/world.h"

namespace pgherd::sim::imports {
namespace {

using importing::Failures;
using importing::Names;

class FakeCopy final : public importing::DatabaseCopy {
  public:
    FakeCopy(World& world, int member, importing::Database database, const importing::Ledger& ledger,
             importing::Progress& progress)
        : world_(world),
          member_(member),
          database_(std::move(database)),
          ledger_(ledger),
          progress_(progress) {}

    Async<Standing> resume() override {
        PGHERD_CO_CHECK(co_await source_.ask("resume"));
        PGHERD_CO_CHECK(cluster_.check());
        if (world_.replaced) co_return fail(ErrorCode::conflict, "the source is another server");
        if (!original().open) co_return fail("the database does not accept connections");
        if (!world_.cluster.copies.contains(database_.staging)) co_return Standing{};
        const auto has_rows = [](const auto& table) { return table.second.snapshot.has_value(); };
        const bool usable =
            offline() ? std::ranges::all_of(copy().tables, has_rows) : world_.can_continue(database_);
        co_return Standing{usable, usable ? "" : "its slot or its snapshot is gone"};
    }

    Async<void> start() override {
        if (world_.can_continue(database_) && cluster_.check()) world_.violation("a usable copy is replaced");
        if (!offline())
            PGHERD_CO_CHECK(co_await source_.run("create slot", [database = database_](World& world) {
                world.source.at(database.name).slots[database.staging] = {world.advance_wal()};
                world.source.at(database.name).publications[database.staging];
            }));
        co_return co_await cluster_.run("start",
                                        [staging = database_.staging, at = world_.wal_end](World& world) {
                                            world.delete_copy(staging);
                                            world.cluster.copies[staging] = {.applied = at};
                                        });
    }

    Async<bool> read_source() override {
        PGHERD_CO_CHECK(co_await source_.ask("read_source"));
        co_return std::exchange(schema_, present_schema()) != present_schema();
    }
    Async<bool> source_is_unchanged() override {
        PGHERD_CO_CHECK(co_await source_.ask("source_is_unchanged"));
        co_return schema_ == present_schema();
    }

    Async<importing::Backlog> backlog() override {
        PGHERD_CO_CHECK(co_await cluster_.ask("backlog"));
        co_return copy().backlog(schema_);
    }

    Async<void> update_schema() override {
        const auto alone = without_apply();
        co_return co_await change("update_schema",
                                  [schema = schema_](Copy& copy) { copy.update_schema(schema); });
    }

    Async<void> publish(Names tables) override {
        const auto alone = without_apply();
        co_return co_await source_.run("publish", [database = database_, tables](World& world) {
            world.source.at(database.name)
                .publications[database.staging]
                .insert(tables.begin(), tables.end());
        });
    }

    Async<Failures> copy_tables(Names tables) override {
        const auto alone = without_apply();
        Failures failures;
        for (const std::string& name : tables) {
            progress_.tell("copying " + name);
            PGHERD_CO_CHECK(co_await source_.ask("take the snapshot of a table"));
            PGHERD_CO_CHECK(cluster_.check());
            if (copy().tables.at(name).snapshot) world_.violation(name + " is copied twice");
            const auto found = original().tables.find(name);
            if (found == original().tables.end() || found->second.flaw == Flaw::uncopyable ||
                found->second.incarnation != copy().tables.at(name).incarnation) {
                failures[name] = "a server refuses it";
                continue;
            }
            CopiedTable table{found->second, world_.wal_end};
            table.damaged = table.flaw == Flaw::warped;
            if (table.damaged) ++table.rows;
            ++world_.times_copied[table.incarnation];
            co_await pause_for(world_.clock, world_.table_copy_time);
            PGHERD_CO_CHECK(
                co_await change("copy a table", [name, table](Copy& copy) { copy.tables[name] = table; }));
        }
        co_return failures;
    }

    Async<void> finish_schema() override {
        const auto alone = without_apply();
        PGHERD_CO_CHECK(cluster_.check());
        for (const auto& [name, table] : copy().tables)
            if (!table.snapshot || table.stale || (!offline() && table.snapshot > copy().applied))
                world_.violation("constraints are created while " + name + " is behind or ahead");
        co_return co_await change("finish_schema", [](Copy& copy) { copy.finished = true; });
    }

    Async<std::vector<importing::Difference>> rehearse() override {
        const auto alone = without_apply();
        PGHERD_CO_CHECK(co_await cluster_.ask("rehearse", 100ms));
        std::vector<importing::Difference> differences;
        for (const auto& [name, table] : copy().tables)
            if (table.flaw == Flaw::alien) differences.push_back({"table " + name, "it has another owner"});
        co_return differences;
    }

    Async<Lsn> mark() override {
        PGHERD_CO_CHECK(co_await source_.ask("mark"));
        co_return world_.advance_wal();
    }

    Async<void> apply(importing::ApplyObserver& observer) override {
        if (!applying_.expired() || !excluding_.expired()) world_.violation("apply() overlaps another call");
        const auto running = std::make_shared<int>();
        applying_ = running;
        Session sender(world_, member_, Session::source);
        PGHERD_CO_CHECK(co_await sender.ask("apply"));
        if (!original().open) co_return fail("the database does not accept connections");
        for (Lsn told; !observer.wants_end();) {
            if (told == world_.wal_end || world_.overloaded) {
                co_await world_.wal_grew.wait(world_.clock, world_.clock.now() + 1s);
                PGHERD_CO_CHECK(sender.check());
                continue;
            }
            observer.working();
            const auto whole = std::make_shared<bool>();
            PGHERD_CO_CHECK(co_await apply_up_to(world_.wal_end, whole));
            PGHERD_CO_CHECK(cluster_.check());
            observer.applied(told = copy().applied);
            if (!*whole) break;
        }
        co_return Status{};
    }

    Async<Lsn> make_durable() override {
        Session session(world_, member_, Session::cluster);
        PGHERD_CO_CHECK(cluster_.check());
        const Lsn stored = copy().applied;
        if (world_.fault != PlantedFault::ignores_standbys)
            PGHERD_CO_CHECK(co_await session.wait_for_standbys());
        PGHERD_CO_CHECK(cluster_.check());
        co_return stored;
    }

    Async<void> release_wal(Lsn position) override {
        if (!applying_.expired()) world_.violation("WAL is released during apply()");
        Session session(world_, member_, Session::source);
        co_return co_await session.run("release_wal", [database = database_, position](World& world) {
            const auto slot = world.source.at(database.name).slots.find(database.staging);
            if (slot == world.source.at(database.name).slots.end() || position <= slot->second.confirmed)
                return;
            const auto safe = world.replicated.copies.find(database.staging);
            if (world.record().phase == Phase::following &&
                (safe == world.replicated.copies.end() || safe->second.applied < position))
                world.violation("WAL is released that a failover would need");
            slot->second.confirmed = position;
            std::erase_if(slot->second.changes, [&](const auto& change) { return change.end <= position; });
        });
    }

    Async<void> take_snapshots() override {
        const auto alone = without_apply();
        PGHERD_CO_CHECK(co_await source_.ask("take_snapshots"));
        there_ = original().tables;
        const Lsn end = world_.wal_end;
        for (const auto whole = std::make_shared<bool>(offline()); !*whole;)
            PGHERD_CO_CHECK(co_await apply_up_to(end, whole));
        PGHERD_CO_CHECK(cluster_.check());
        here_ = copy().tables;
        co_return Status{};
    }

    // A busy table may need another round.
    Async<Names> compare(Names tables, bool /*first_round*/) override {
        Names equal;
        Names others;
        for (const std::string& name : tables) {
            const bool same = there_.contains(name) && there_[name].rows == here_.at(name).rows &&
                              (offline() || world_.dice.chance(0.9));
            (same || world_.fault == PlantedFault::compares_nothing ? equal : others).push_back(name);
        }
        const auto record = [equal, seen = here_](Copy& copy) {
            for (const std::string& name : equal) {
                CopiedTable& table = copy.tables.at(name);
                table.proven = true;
                table.doubtful = table.damaged && !seen.at(name).damaged;
            }
        };
        PGHERD_CO_CHECK(co_await change("compare", record, 50ms));
        co_return others;
    }

    Async<void> record_difference(Names tables, bool again) override {
        for (const std::string& name : tables)
            if (!here_.at(name).damaged && !here_.at(name).stale)
                world_.violation(name + " has missed a change");
        co_return co_await change("record_difference", [tables, again](Copy& copy) {
            for (const std::string& name : tables)
                (again ? copy.tables.at(name).stale : copy.tables.at(name).differing) = true;
        });
    }

    Async<void> copy_sequences() override { return copy_unreplicated(false); }
    Async<void> copy_unreplicated(bool /*in_pause*/) override {
        PGHERD_CO_CHECK(co_await source_.ask("read the sequences"));
        co_return co_await change("set the sequences",
                                  [value = original().sequence](Copy& copy) { copy.sequence = value; });
    }
    void limit_to(Instant /*deadline*/) override {}

    Async<void> seal() override {
        const auto alone = without_apply();
        PGHERD_CO_CHECK(co_await change("seal", [](Copy& copy) { copy.sealed = true; }));
        co_return co_await cluster_.run("flush", &World::flush);
    }
    Async<Names> seal_as_it_is() override {
        PGHERD_CO_CHECK(co_await seal());
        co_return Names{};
    }
    Async<void> unpublish() override {
        co_return co_await source_.run("unpublish", [database = database_](World& world) {
            world.source.at(database.name).publications.erase(database.staging);
        });
    }

  private:
    bool offline() const { return ledger_.record().offline; }
    SourceDatabase& original() { return world_.source.at(database_.name); }
    Copy& copy() { return world_.cluster.copies.at(database_.staging); }

    Schema present_schema() {
        Schema schema;
        for (const auto& [name, table] : original().tables)
            if (!listed(ledger_.record().excluded.tables, name)) schema[name] = table.incarnation;
        return schema;
    }

    // The call lasts while the result is kept.
    std::shared_ptr<int> without_apply() {
        if (!applying_.expired()) world_.violation("a call overlaps apply()");
        auto running = std::make_shared<int>();
        excluding_ = running;
        return running;
    }

    Async<void> change(std::string_view what, std::function<void(Copy&)> edit, Duration typical = 5ms) {
        const auto effect = [staging = database_.staging, edit = std::move(edit)](World& world) {
            const auto copy = world.cluster.copies.find(staging);
            if (copy == world.cluster.copies.end() || copy->second.open)
                return world.violation("a statement reaches a copy that is deleted or open");
            edit(copy->second);
        };
        return cluster_.run(what, effect, typical);
    }

    Async<void> apply_up_to(Lsn end, std::shared_ptr<bool> whole) {
        PGHERD_CO_CHECK(cluster_.check());
        if (!world_.can_continue(database_)) co_return fail("the slot is gone");
        if (copy().sealed) world_.violation("changes are applied to a sealed copy");
        co_return co_await change("commit", [slot = original().slots.at(database_.staging), end,
                                             whole](Copy& copy) { *whole = copy.apply(slot, end); });
    }

    World& world_;
    int member_;
    importing::Database database_;
    const importing::Ledger& ledger_;
    importing::Progress& progress_;
    Session source_{world_, member_, Session::source};
    Session cluster_{world_, member_, Session::cluster};
    std::weak_ptr<int> applying_, excluding_;
    Schema schema_;
    std::map<std::string, Table> there_;  // the two snapshots
    std::map<std::string, CopiedTable> here_;
};

}  // namespace

std::unique_ptr<importing::DatabaseCopy> make_copy(World& world, int member, importing::Database database,
                                                   const importing::Ledger& ledger,
                                                   importing::Progress& progress) {
    return std::make_unique<FakeCopy>(world, member, std::move(database), ledger, progress);
}

}  // namespace pgherd::sim::imports
