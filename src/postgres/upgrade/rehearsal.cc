// The rehearsal, beside a server that goes on serving.
#include <cstdlib>
#include <filesystem>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "postgres/upgrade/new_build.h"
#include "postgres/upgrade/pg_upgrade.h"
#include "postgres/upgrade/room.h"
#include "postgres/upgrade/scratch_server.h"
#include "postgres/upgrade/statistics.h"
#include "postgres/upgrade/steps.h"
#include "postgres/upgrade/trial.h"

namespace pgherd::postgres::upgrade {

SocketDirectory::SocketDirectory(const Identity& identity) : path_(fmt::format("{}XXXXXX", kSocketsPrefix)) {
    if (::mkdtemp(path_.data()) == nullptr ||
        (identity.change && ::chown(path_.c_str(), identity.uid, identity.gid) != 0))
        path_.clear();
}

SocketDirectory::~SocketDirectory() {
    std::error_code ignored;
    if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
}

// Commits do not wait for the disk, because pg_restore commits the statistics of each table separately.
std::string RunningServer::login(const Job& job, std::size_t database) const {
    return "--dbname=" +
           sql::conninfo_text({{"host", socket_dir},
                               {"port", std::to_string(port)},
                               {"user", job.superuser},
                               {"options", job.session_options() + " -c synchronous_commit=off"},
                               {"dbname", survey.databases.at(database)}});
}

Async<Trial> rehearse(const Job& job, RunningServer server, std::string sockets) {
    PGHERD_CO_CHECK(
        co_await job.with_files([&] { return check_volumes(job, server, server.survey.primary); }));
    PGHERD_CO_CHECK(co_await make_instance(job, job.target, job.workspace.beside(), server.survey));
    PGHERD_CO_CHECK(co_await try_new_build(job, server));
    PGHERD_CO_CHECK(co_await try_archive(job, server.archive));
    if (Status checked = co_await check_beside_server(job, sockets, server.port); !checked) {
        if (checked.error().message.contains("pg_hba.conf"))
            checked.error().message += " Allow the superuser to connect through the Unix-domain socket.";
        co_return std::unexpected(checked.error());
    }
    Trial trial;
    if (server.survey.primary) {
        PGHERD_CO_TRY(trial, co_await try_conversion(job, server, std::move(sockets)));
        PGHERD_CO_CHECK(co_await dump_statistics(job, server));
    }
    PGHERD_CO_CHECK(co_await job.with_files([&]() -> Status {
        // What is flushed now is not flushed while clients wait.
        if (server.survey.primary) return job.workspace.sync();
        std::filesystem::remove_all(job.workspace.beside());
        return {};
    }));
    co_return trial;
}

}  // namespace pgherd::postgres::upgrade
