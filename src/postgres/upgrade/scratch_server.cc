#include "postgres/upgrade/scratch_server.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/upgrade/pg_upgrade.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr int kFirstWithChecksumsByDefault = 18;
constexpr Duration kScratchSurveyLimit = std::chrono::seconds(30);
constexpr const char* kPgCtlPatience = "--timeout=3600";
constexpr const char* kFormerLog = "former.log";

Async<Survey> survey_scratch_server(const Job& job, std::string sockets) {
    sql::ConnectionParameters login{{"host", std::move(sockets)},
                                    {"port", std::to_string(kScratchPort)},
                                    {"user", job.superuser},
                                    {"dbname", "postgres"},
                                    {"options", job.session_options()}};
    PGHERD_CO_TRY(const auto session,
                  co_await sql::Connection::open(std::move(login), after(kScratchSurveyLimit)));
    co_return co_await survey(*session, after(kScratchSurveyLimit));
}

}  // namespace

Async<void> make_instance(const Job& job, const Binaries& binaries, std::string directory,
                          const Survey& like) {
    std::vector<std::string> argv{binaries.path("initdb"),
                                  "--pgdata=" + directory,
                                  "--username=" + job.superuser,
                                  "--encoding=" + like.encoding,
                                  "--lc-collate=" + like.collate,
                                  "--lc-ctype=" + like.ctype,
                                  "--wal-segsize=" + like.wal_segment_megabytes,
                                  "--auth=reject",
                                  "--no-sync"};
    if (like.checksums)
        argv.emplace_back("--data-checksums");
    else if (binaries.major() >= kFirstWithChecksumsByDefault)
        argv.emplace_back("--no-data-checksums");
    std::error_code unknown;
    const auto mode = std::filesystem::status(job.workspace.data_dir(), unknown).permissions();
    if (!unknown && (mode & std::filesystem::perms::group_read) != std::filesystem::perms::none)
        argv.emplace_back("--allow-group-access");
    co_return co_await job.must_run(std::move(argv));
}

// As under pg_upgrade, no checkpoint may invalidate a slot.
Async<void> start_former_server(const Job& job, std::string options) {
    const Status started = co_await job.must_run(
        {job.former.path("pg_ctl"), "start", "--pgdata=" + job.workspace.data_dir(), kPgCtlPatience,
         fmt::format("--log={}", kFormerLog),
         fmt::format("--options=-b -p {} -c config_file={} -c max_slot_wal_keep_size=-1 {}", kScratchPort,
                     kFormerConf, options)});
    if (started || started.error().code == ErrorCode::cancelled) co_return started;
    const std::string server_log =
        read_file(job.workspace.path(kFormerLog)).value_or(started.error().message);
    co_await job.log(server_log);
    co_return fail(fmt::format("PostgreSQL {} does not start in binary upgrade mode: {}", job.former.major(),
                               gist_of(server_log)));
}

Async<void> stop_former_server(const Job& job) {
    co_return co_await job.must_run({job.former.path("pg_ctl"), "stop",
                                     "--pgdata=" + job.workspace.data_dir(), kPgCtlPatience, "--mode=fast"});
}

Async<Survey> survey_stopped_server(const Job& job, std::string sockets) {
    Status stopped = co_await start_former_server(job, "");
    Result<Survey> found;
    if (stopped) {
        found = co_await survey_scratch_server(job, std::move(sockets));
        stopped = co_await stop_former_server(job);
    }
    if (!stopped) {
        PGHERD_CO_CHECK(co_await end_processes_with(job.workspace.mark()));
        co_return std::unexpected(stopped.error());
    }
    PGHERD_CO_TRY(Survey last, std::move(found));
    // Consumers and the archiver have stopped with the primary. pg_upgrade checks that slots were read to the
    // end, and the remaining WAL is archived separately.
    for (Survey::Slot& slot : last.slots) slot.active = true;
    last.archive_fails = false;
    co_return last;
}

std::string scratch_wal_size(const Survey& server) {
    return fmt::format("{}MB",
                       std::max<std::uint64_t>(64, 2 * parse_uint(server.wal_segment_megabytes).value_or(0)));
}

}  // namespace pgherd::postgres::upgrade
