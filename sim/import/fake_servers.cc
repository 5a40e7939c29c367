// The ports Workplace, RecordStore, Servers and Fence on the simulated servers.
//
// Each call has a new session, except those of a fence. The only statement is "open STAGING".
#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "sim/import/world.h"

namespace pgherd::sim::imports {
namespace {

using importing::Database;

class FakeFence final : public importing::Fence {
  public:
    FakeFence(World& world, Session session) : world_(world), session_(session) {}

    Async<void> close(Instant /*deadline*/) override { return allow_connections(false); }
    Async<void> open() override { return allow_connections(true); }
    Async<void> check_closed() override {
        PGHERD_CO_CHECK(co_await session_.ask("check_closed"));
        if (world_.source.begin()->second.open) co_return fail("the source is open");
        co_return Status{};
    }

  private:
    Async<void> allow_connections(bool allowed) {
        return session_.run(allowed ? "open the source" : "close the source", [allowed](World& world) {
            for (auto& [name, database] : world.source) database.open = allowed;
        });
    }

    World& world_;
    Session session_;
};

class FakeServers final : public importing::Servers {
  public:
    FakeServers(World& world, int member, importing::Ledger& ledger, importing::Progress& progress)
        : world_(world), member_(member), ledger_(ledger), progress_(progress) {}

    Async<void> end_source_sessions() override {
        return run(Session::source, "end_source_sessions", [](World& world) {
            if (world.fault != PlantedFault::spares_sessions) ++world.source_server.sessions;
        });
    }
    Async<void> end_cluster_sessions() override {
        return run(Session::cluster, "end_cluster_sessions",
                   [](World& world) { ++world.cluster_server.sessions; });
    }
    std::unique_ptr<importing::DatabaseCopy> copy_of(Database database) override {
        return make_copy(world_, member_, std::move(database), ledger_, progress_);
    }
    Async<void> reserve_name(std::string /*staging*/) override {
        return ask(Session::cluster, "reserve_name");
    }
    Async<void> import_roles() override { return ask(Session::source, "import_roles"); }

    Async<Rehearsal> rehearse() override {
        PGHERD_CO_CHECK(co_await ask(Session::source, "rehearse the opening"));
        co_return Rehearsal{.opening = {"grant"}, .differences = {}};
    }
    Async<bool> source_is_unchanged() override {
        PGHERD_CO_CHECK(co_await ask(Session::source, "read the roles"));
        co_return !world_.mishap();
    }
    Async<std::vector<api::ImportFinding>> find_obstacles() override {
        PGHERD_CO_CHECK(co_await ask(Session::source, "find_obstacles"));
        co_return std::vector<api::ImportFinding>(world_.mishap() ? 1 : 0,
                                                  {true, "a session cannot be ended"});
    }
    Async<std::unique_ptr<importing::Fence>> fence() override {
        Session session(world_, member_, Session::source);
        PGHERD_CO_CHECK(co_await session.ask("fence"));
        co_return std::make_unique<FakeFence>(world_, session);
    }
    Async<std::string> prepare_renaming(std::string staging) override {
        PGHERD_CO_CHECK(co_await ask(Session::cluster, "prepare_renaming"));
        co_return "open " + staging;
    }
    Async<bool> may_open_source() override {
        PGHERD_CO_CHECK(co_await ask(Session::source, "may_open_source"));
        co_return world_.source.begin()->second.open || world_.held_wal(ledger_.record());
    }
    Async<Names> lost_databases() override {
        static_cast<void>(co_await ask(Session::source, "lost_databases"));
        const bool silent = world_.clock.now() < world_.source_server.back;
        if (silent && ledger_.record().wants_opening_without_source()) world_.forget_source();
        co_return silent || world_.lost ? ledger_.record().source_names() : Names();
    }

    Async<Look> look() override {
        PGHERD_CO_CHECK(co_await ask(Session::guard, "look"));
        co_return Look{world_.wal_end, world_.held_wal(ledger_.record())};
    }
    Async<void> give_way() override { return ask(Session::guard, "give_way"); }
    Async<void> drop_slots() override {
        return run(Session::guard, "drop_slots", [databases = ledger_.record().databases](World& world) {
            for (const Database& one : databases) world.source.at(one.name).slots.erase(one.staging);
        });
    }

    Async<Left> unpublish(Database database) override {
        PGHERD_CO_CHECK(co_await run(Session::source, "unpublish", [database](World& world) {
            SourceDatabase& original = world.source.at(database.name);
            if (original.open) original.publications.erase(database.staging);
        }));
        co_return world_.source.at(database.name).open ? Left::open : Left::closed;
    }
    std::string manual_removal(const Database& database) const override { return "drop " + database.staging; }
    Async<void> tidy_opened(Database /*database*/) override { return ask(Session::cluster, "tidy_opened"); }
    Async<void> drop_copy(Database database) override {
        return run(Session::cluster, "drop_copy",
                   [database](World& world) { world.delete_copy(database.staging); });
    }
    Async<void> drop_imported_roles(std::set<std::string> /*keep*/) override {
        return ask(Session::cluster, "drop_imported_roles");
    }

  private:
    Async<void> ask(Session::Kind kind, std::string_view what) {
        Session session(world_, member_, kind);
        co_return co_await session.ask(what);
    }
    Async<void> run(Session::Kind kind, std::string_view what, std::function<void(World&)> effect) {
        Session session(world_, member_, kind);
        co_return co_await session.run(what, std::move(effect));
    }

    World& world_;
    int member_;
    importing::Ledger& ledger_;
    importing::Progress& progress_;
};

class FakeWorkplace final : public importing::Workplace, private importing::RecordStore {
  public:
    FakeWorkplace(World& world, int member) : world_(world), member_(member) {}

    RecordStore& store() override { return *this; }
    Async<Record> check(api::ImportSource source, api::ImportOptions options,
                        std::vector<Database> /*held*/) override {
        PGHERD_CO_CHECK(co_await try_login(source, ""));
        if (world_.opened() || world_.lost) co_return fail("there is nothing to import");
        Record record;
        record.tag = std::to_string(world_.dice.below(1000000));
        record.cluster = "sim";
        record.phase = Phase::following;
        record.source = source;
        record.address = "old:5432";
        record.offline = options.offline;
        record.excluded = importing::read_exclusions(options);
        record.accept(options.accept);
        PGHERD_CO_TRY(record.limits, importing::read_limits(options));
        for (const auto& [name, database] : world_.source)
            record.databases.push_back({name, name, fmt::format("{}_{}", name, record.tag)});
        co_return record;
    }
    Async<void> try_login(api::ImportSource /*source*/, std::string /*database*/) override {
        Session session(world_, member_, Session::guard);
        co_return co_await session.ask("log in", 100ms);
    }
    std::string release_names(const std::vector<Database>& /*databases*/) const override { return {}; }
    std::unique_ptr<importing::Servers> servers(importing::Ledger& ledger,
                                                importing::Progress& progress) override {
        return std::make_unique<FakeServers>(world_, member_, ledger, progress);
    }

  private:
    Async<Record> read() override {
        Session session(world_, member_, Session::ledger);
        PGHERD_CO_CHECK(co_await session.ask("read the record"));
        co_return world_.record();
    }

    Async<Record> write(std::function<Status(Record&)> edit, std::string statements) override {
        Session session(world_, member_, Session::ledger);
        PGHERD_CO_CHECK(co_await session.ask("lock the record"));
        while (!world_.record_lock.expired())
            PGHERD_CO_CHECK(co_await session.ask("wait for the lock", 100ms));
        const auto next = std::make_shared<Record>(world_.record());
        PGHERD_CO_CHECK(edit(*next));
        auto lock = std::make_shared<int>();
        world_.record_lock = lock;
        std::function<void(World&)> commit = [next, statements, lock = std::move(lock)](World& world) {
            const bool opens = next->phase == Phase::opened && world.record().phase != Phase::opened;
            world.cluster.record = next;
            if (next->forgets_source) world.forget_source();
            for (const std::string& statement : split(statements, ';'))
                if (const std::string_view words = trim(statement); words.starts_with("open "))
                    world.cluster.copies.at(std::string(words.substr(5))).open = true;
            if (opens && world.failed_cutovers.contains(next->cutover.id) && !world.lost)
                world.violation("a cut-over takes place after it was reported as failed");
            if (opens && !world.lost) world.check_copies_are_exact();
            world.flush();
        };
        PGHERD_CO_CHECK(co_await session.run(to_string(next->phase), std::exchange(commit, nullptr)));
        PGHERD_CO_CHECK(co_await session.wait_for_standbys());
        co_return *next;
    }

    World& world_;
    int member_;
};

}  // namespace

std::unique_ptr<importing::Workplace> make_workplace(World& world, int member) {
    return std::make_unique<FakeWorkplace>(world, member);
}

}  // namespace pgherd::sim::imports
