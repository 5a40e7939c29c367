// What the steps of a running import share.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "steward/import/ledger.h"
#include "steward/import/session.h"
#include "steward/import_plan/apply_watch.h"

namespace pgherd::importing {

// One session on each side, in one database.
struct Link {
    Database database;  // only its names are current
    Session source;
    Session target;
    std::string stamp = {};  // of the source's catalogs, when its schema was last found unchanged
};

struct Import {
    const steward::Tools& tools;
    Ledger& ledger;

    // What people are told.
    std::string progress = "connecting";
    std::string trouble = {};        // why the last attempt failed
    bool trouble_is_outage = false;  // so it is over once both sides answer
    bool ready = false;
    bool cutting_over = false;                       // this attempt to follow the source has got that far
    std::vector<api::ImportFinding> obstacles = {};  // to the cut-over

    // What the guard has seen.
    std::optional<std::int64_t> lag = {};
    std::optional<std::int64_t> held_wal = {};
    std::map<std::string, ApplyWatch> workers = {};  // by subscription
    std::string guard_trouble = {};

    const Record& record() const { return ledger.record(); }
    Database database(const std::string& staging) const;
    std::string application() const { return "pgherd import " + record().tag; }
    Sides sides() const { return {tools, record().source, application()}; }

    Async<Session> source(std::string database);
    Async<Session> cluster(std::string database = "postgres");
    Async<Link> link(Database database);
    // Calls `task` with each number below `count`, in as many links as the import has jobs. A task whose link
    // breaks is repeated in a new one.
    using Task = std::function<Async<void>(Link&, std::size_t)>;
    Async<void> in_parallel(Database database, std::size_t count, Task task);
};

}  // namespace pgherd::importing
