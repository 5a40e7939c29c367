// What an import needs of the source and of the cluster's PostgreSQL.
//
// The import decides through these ports, the clock and the agent alone, so the same code runs in the seeded
// histories of sim/import. Any call may fail after it has taken effect. A statement of a call that has failed
// or was cancelled can still take effect until its session has been ended.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/base/lsn.h"
#include "steward/import/ledger.h"
#include "steward/import/progress.h"
#include "steward/import_plan/differences.h"

namespace pgherd::importing {

using Names = std::vector<std::string>;
using Failures = std::map<std::string, std::string>;  // the reason, by table

// What remains to be done in a copy, for the source's schema as it was last read.
struct Backlog {
    Names outdated = {};      // objects that are new, changed or gone on the source
    Failures stale = {};      // tables that no longer follow the source
    Names missing = {};       // tables without their rows
    Names unproven = {};      // tables that have not been compared since they were copied
    Names differing = {};     // tables whose rows were found to differ
    Names doubtful = {};      // proven tables that are worth another comparison before the cut-over
    bool unfinished = false;  // finish_schema() has work
};

// How DatabaseCopy::apply() reports, and learns when to return.
class ApplyObserver {
  public:
    virtual ~ApplyObserver() = default;
    virtual bool wants_end() const = 0;
    // Cancelling the call from now on would discard work.
    virtual void working() = 0;
    // All transactions before `position` are committed in the copy, and no later one is in progress.
    virtual void applied(Lsn position) = 0;
};

// One database of the source, and its copy. The copy stores its own state, in the same transactions as its
// rows, so a crash or a failover takes both back together. The object is discarded after an error.
//
// Each table is copied from a snapshot of its own, and then gets those transactions of the replication slot
// that this snapshot did not see. An offline copy has no slot, and reads everything from one snapshot.
class DatabaseCopy {
  public:
    struct Standing {
        bool usable = false;
        std::string why = {};  // it cannot be continued; empty if there is no copy yet
    };
    virtual ~DatabaseCopy() = default;

    // Error: conflict, if another server or database has taken the place of the source.
    virtual Async<Standing> resume() = 0;
    // Replaces the copy with an empty one, and the slot with a new one.
    virtual Async<void> start() = 0;

    // Reads the source's schema if it may have changed, and gives whether it did so.
    virtual Async<bool> read_source() = 0;
    // Whether the source's schema is still the one that was read.
    virtual Async<bool> source_is_unchanged() = 0;
    virtual Async<Backlog> backlog() = 0;

    // apply() must not run during these five.
    // Drops the objects that are outdated, stale or sealed, and creates the new ones that precede the rows.
    virtual Async<void> update_schema() = 0;
    // Afterwards the slot has every change to these tables that a later snapshot does not see.
    virtual Async<void> publish(Names tables) = 0;
    // Commits each table by itself. Gives those that a server has refused.
    virtual Async<Failures> copy_tables(Names tables) = 0;
    // Creates the constraints that span tables. The copy must have applied a mark that is later than its
    // last table. It also tries again what has failed, which can leave a new table missing.
    virtual Async<void> finish_schema() = 0;
    // Tries seal(), compares the catalogs of both sides, and rolls back.
    virtual Async<std::vector<Difference>> rehearse() = 0;

    // A position that follows all that the source has committed so far.
    virtual Async<Lsn> mark() = 0;
    // Applies the slot's transactions from the stored position on. It returns between two of them, when the
    // observer wants that or a table has become stale. Its commits do not wait for the disk or for standbys.
    virtual Async<void> apply(ApplyObserver& observer) = 0;
    // Gives the stored position, once it can no longer be lost.
    virtual Async<Lsn> make_durable() = 0;
    // The source may discard its WAL before `position`. apply() must not run.
    virtual Async<void> release_wal(Lsn position) = 0;

    // Takes a snapshot of the source, applies what it sees, and takes one of the copy. apply() must not run.
    virtual Async<void> take_snapshots() = 0;
    // Compares the rows in those snapshots, and records the tables that are proven equal. Gives the others.
    // Rounds after the first go on with what the earlier ones have not proven.
    virtual Async<Names> compare(Names tables, bool first_round) = 0;
    // Makes these tables stale with `again`, and differing without.
    virtual Async<void> record_difference(Names tables, bool again) = 0;

    virtual Async<void> copy_sequences() = 0;
    // Copies all that the slot does not carry. Error: conflict, if that is too much for a pause.
    virtual Async<void> copy_unreplicated(bool in_pause) = 0;
    // No statement of the later calls runs beyond this.
    virtual void limit_to(Instant deadline) = 0;
    // Creates the objects that would react to the import's own writes, and flushes the copy to disk. It
    // leaves no session in the copy.
    virtual Async<void> seal() = 0;
    // The same without the source and without resume(). Gives what the copy lacks.
    virtual Async<Names> seal_as_it_is() = 0;
    // Removes the publications through a session that the cut-over has left open.
    virtual Async<void> unpublish() = 0;
};

// One session on the source, which is never replaced: the next steward ends it to disarm this one.
class Fence {
  public:
    virtual ~Fence() = default;
    // Afterwards nothing can commit in the imported databases. `deadline` also limits check_closed().
    virtual Async<void> close(Instant deadline) = 0;
    virtual Async<void> check_closed() = 0;
    virtual Async<void> open() = 0;
};

// The two servers as wholes, for the import of the ledger's record.
class Servers {
  public:
    struct Rehearsal {
        Names opening;  // statements for Ledger::change()
        std::vector<Difference> differences;
    };
    struct Look {
        Lsn end;                               // of the source's WAL
        std::optional<std::int64_t> held_wal;  // by the import's slots
        std::string blocker = {};              // what a session of the import waits for on the source
    };
    enum class Left : std::uint8_t { absent, open, closed };
    virtual ~Servers() = default;

    // Both wait until the import's sessions there have ended, but for those of the guard.
    virtual Async<void> end_source_sessions() = 0;
    virtual Async<void> end_cluster_sessions() = 0;
    virtual std::unique_ptr<DatabaseCopy> copy_of(Database database) = 0;
    // Closes an empty database that has the copy's final name.
    virtual Async<void> reserve_name(std::string staging) = 0;
    virtual Async<void> import_roles() = 0;

    // Imports the roles, tries what the opening does to roles and databases, compares both sides, and rolls
    // that back.
    virtual Async<Rehearsal> rehearse() = 0;
    // Whether the source's roles and databases are as at the last rehearsal.
    virtual Async<bool> source_is_unchanged() = 0;
    // What would make the pause fail or lock the application out.
    virtual Async<std::vector<api::ImportFinding>> find_obstacles() = 0;
    virtual Async<std::unique_ptr<Fence>> fence() = 0;
    // Keeps everybody out of the copy, and gives the statement that opens it under its final name.
    virtual Async<std::string> prepare_renaming(std::string staging) = 0;
    // False if the source is closed and has none of the import's slots, as after a cut-over.
    virtual Async<bool> may_open_source() = 0;
    // Whether the server that was copied no longer answers, or has been replaced.
    virtual Async<bool> source_is_lost() = 0;

    // For the guard, in sessions of its own.
    virtual Async<Look> look() = 0;
    // Ends the import's sessions that hold up the application, and unpublishes tables that have lost a key.
    virtual Async<void> give_way() = 0;
    virtual Async<void> drop_slots() = 0;

    // Removes the publications unless the database is closed. Gives the state of the database.
    virtual Async<Left> unpublish(Database database) = 0;
    virtual std::string manual_removal(const Database& database) const = 0;
    virtual Async<void> tidy_opened(Database database) = 0;
    virtual Async<void> drop_copy(Database database) = 0;
    virtual Async<void> drop_imported_roles(std::set<std::string> keep) = 0;
};

// What does not depend on a running import.
class Workplace {
  public:
    virtual ~Workplace() = default;
    virtual RecordStore& store() = 0;
    // Gives the record with which the import would begin; its operation has the findings. It changes neither
    // side. `held`: the databases of an abandoned import, whose names this one may take over.
    virtual Async<Record> check(api::ImportSource source, api::ImportOptions options,
                                std::vector<Database> held) = 0;
    virtual Async<void> try_login(api::ImportSource source, std::string database) = 0;
    // The statement that opens again what Servers::reserve_name() has closed.
    virtual std::string release_names(const std::vector<Database>& databases) const = 0;
    virtual std::unique_ptr<Servers> servers(Ledger& ledger, Progress& progress) = 0;
};

}  // namespace pgherd::importing
