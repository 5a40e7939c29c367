// Stands between pg_rewind and its source, so that pg_rewind does not see some of the source's WAL files.
//
// pg_rewind copies every WAL file of the source, and has no option against that. It learns of them by one
// query. The relay adds a condition to that query, and passes all else on as it is. If a version of pg_rewind
// asks in another way, it copies everything. See docs/adr/0016-rewind-through-a-relay.md.
#pragma once

#include <string>
#include <vector>

#include "lib/base/descriptor.h"
#include "postgres/sql/wire.h"

namespace pgherd::postgres {

struct UnwantedWal {
    std::vector<std::string> common;  // names of files
    std::string last;                 // the file that the source writes; later ones are only kept for reuse
};

// Takes one complete protocol message from pg_rewind. If it is the query that lists the source's files, the
// result omits the unwanted ones. Any other message is returned unchanged.
std::string filter_file_listing(std::string message, const UnwantedWal& unwanted);

class RewindRelay {
  public:
    // Listens on an abstract Unix socket, for one process of `user`.
    static Result<RewindRelay> open(std::unique_ptr<sql::Connection> source, uid_t user);
    std::string conninfo() const;  // for pg_rewind
    // Until either side ends. pg_rewind sees every failure as a lost connection.
    static asio::awaitable<void> serve(RewindRelay relay, UnwantedWal unwanted);

  private:
    RewindRelay(sql::Wire source, Descriptor listener, std::string name, uid_t user)
        : source_(std::move(source)), listener_(std::move(listener)), name_(std::move(name)), user_(user) {}
    Async<Descriptor> accept();
    Async<void> pass_on_requests(StreamDescriptor& client, const UnwantedWal& unwanted);
    Async<void> pass_on(const UnwantedWal& unwanted);
    std::string greeting() const;

    sql::Wire source_;
    Descriptor listener_;
    std::string name_;
    uid_t user_;
    std::string requests_;  // from pg_rewind, not yet complete
    bool greeted_ = false;
};

}  // namespace pgherd::postgres
