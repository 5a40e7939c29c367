// What the steps of an import on the real servers share.
#pragma once

#include <functional>
#include <string>

#include "steward/import/ports.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {

// One session on each side, in one database.
struct Link {
    Session source;
    Session target;
};

struct Transfer {
    const steward::Tools& tools;
    const Record& record;  // any co_await may change it
    Progress& progress;
    std::string application;
    std::string scratch = {};  // the socket directory of a server that stands in for the cluster

    Sides sides() const { return {tools, record.source, application, scratch}; }
    Async<Session> source(std::string database) const;
    Async<Session> cluster(std::string database = "postgres") const;
    // `settings` are those of Sides::writer(). Without them, both sessions print values alike.
    Async<Link> link(Database database, std::optional<std::string> settings) const;
    Async<Link> link_without_source(std::string staging, std::string settings) const;

    // Calls `task` with each number below `count`, in as many links as the import has jobs. A task whose link
    // breaks is repeated in a new one.
    using Task = std::function<Async<void>(Link&, std::size_t)>;
    Async<void> in_parallel(std::function<Async<Link>()> connect, std::size_t count, Task task) const;
};

}  // namespace pgherd::importing
