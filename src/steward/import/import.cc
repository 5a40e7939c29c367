#include "steward/import/import.h"

#include <algorithm>

#include "lib/base/assert.h"
#include "steward/import/crew.h"

namespace pgherd::importing {
namespace {

constexpr int kAttemptsOfTask = 3;

Async<void> work_off(Import& import, const Database& database, std::size_t& next, std::size_t count,
                     const Import::Task& task) {
    Link link;
    while (next < count) {
        const std::size_t number = next++;
        for (int attempt = 1;; ++attempt) {
            if (!link.source.ok() || !link.target.ok()) {
                link = {};
                PGHERD_CO_TRY(link, co_await import.link(database));
            }
            const Status done = co_await task(link, number);
            if (done) break;
            if (done.error().code != ErrorCode::unavailable || attempt == kAttemptsOfTask) co_return done;
        }
    }
    co_return Status{};
}

}  // namespace

Database Import::database(const std::string& staging) const {
    const auto found = std::ranges::find(record().databases, staging, &Database::staging);
    PGHERD_ASSERT(found != record().databases.end(), staging);
    return *found;
}

Async<Session> Import::source(std::string database) {
    const Sides both = sides();
    co_return co_await both.source(std::move(database));
}

Async<Session> Import::cluster(std::string database) {
    const Sides both = sides();
    co_return co_await both.cluster(std::move(database));
}

Async<Link> Import::link(Database database) {
    PGHERD_CO_TRY(Session from, co_await source(database.name));
    PGHERD_CO_TRY(Session to, co_await cluster(database.staging));
    co_return Link{std::move(database), std::move(from), std::move(to)};
}

Async<void> Import::in_parallel(Database database, std::size_t count, Task task) {
    Crew crew(tools.loop.context());
    std::size_t next = 0;
    for (int job = 0; job < record().limits.jobs; ++job)
        crew.add(work_off(*this, database, next, count, task));
    co_return co_await crew.join();
}

}  // namespace pgherd::importing
