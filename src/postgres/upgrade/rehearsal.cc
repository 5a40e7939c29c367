// The rehearsal, beside a server that goes on serving.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "postgres/upgrade/pg_upgrade.h"
#include "postgres/upgrade/statistics.h"
#include "postgres/upgrade/steps.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr int kFirstWithChecksumsByDefault = 18;
// Bytes for two new instances at a time, and for each database in them.
constexpr std::uint64_t kRoomForInstances = std::uint64_t{192} << 20;
constexpr std::uint64_t kRoomForDatabase = std::uint64_t{16} << 20;
// The new version begins its WAL while the former one is still there.
constexpr std::uint64_t kRoomForWalFiles = 4;

Status check_room(const std::string& folder, std::uint64_t needed) {
    const std::uint64_t room = std::filesystem::space(folder).available;
    if (room >= needed) return {};
    return fail(fmt::format("The volume of {} has {} MB free, but the upgrade needs {} MB.", folder,
                            room >> 20, needed >> 20));
}

Status check_place(const Workspace& workspace, const Survey& survey, int to) {
    namespace fs = std::filesystem;
    const std::string& data = workspace.data_dir();
    if (data.find_first_of("\"$`\\") != std::string::npos)
        return fail(fmt::format(
            "pg_upgrade passes {} through a shell. Move it to a path without \", $, ` and \\.", data));
    std::error_code error;
    fs::create_hard_link(data + "/PG_VERSION", workspace.path("link"), error);
    if (error || fs::is_symlink(data))
        return fail(fmt::format(
            "{} is a mount point or a symbolic link, so its files cannot be hard-linked into a sibling "
            "directory. Move the data into a subdirectory of that volume, and set data_dir to it.",
            data));
    const std::uint64_t databases = survey.databases.size() + 1;  // and template0
    PGHERD_CHECK(check_room(data, kRoomForInstances + (databases * kRoomForDatabase)));
    const std::uint64_t wal_file = parse_uint(survey.wal_segment_megabytes).value_or(0) << 20;
    PGHERD_CHECK(check_room(data + "/pg_wal", kRoomForWalFiles * wal_file));
    return workspace.check_tablespaces(to);
}

std::vector<std::string> initdb_command(const Job& job, const Survey& former) {
    std::vector<std::string> argv{job.target.path("initdb"),
                                  "--pgdata=" + job.workspace.beside(),
                                  "--username=" + job.superuser,
                                  "--encoding=" + former.encoding,
                                  "--lc-collate=" + former.collate,
                                  "--lc-ctype=" + former.ctype,
                                  "--wal-segsize=" + former.wal_segment_megabytes,
                                  "--auth=reject",
                                  "--no-sync"};
    if (former.checksums)
        argv.emplace_back("--data-checksums");
    else if (job.target.major() >= kFirstWithChecksumsByDefault)
        argv.emplace_back("--no-data-checksums");
    std::error_code unknown;
    const auto mode = std::filesystem::status(job.workspace.data_dir(), unknown).permissions();
    if (!unknown && (mode & std::filesystem::perms::group_read) != std::filesystem::perms::none)
        argv.emplace_back("--allow-group-access");
    return argv;
}

// A session of its own loads what the settings preload. pg_upgrade's sessions leave out what clients would
// load. Other failures are left to pg_upgrade, as a library need not work without a postmaster.
Async<void> try_libraries(const Job& job) {
    PGHERD_CO_TRY(
        const ChildResult result,
        co_await job.run({job.target.path("postgres"), "--single", "-F", "-D", job.workspace.beside(), "-c",
                          "config_file=" + job.workspace.path(kTargetConf), "template1"}));
    if (result.succeeded() || !(result.output.contains("could not access file") ||
                                result.output.contains("could not load library")))
        co_return Status{};
    const std::string gist = gist_of(result.output);
    co_return fail(
        fmt::format("PostgreSQL {} cannot load a library. Install it for that version on every member, or "
                    "remove it from shared_preload_libraries and session_preload_libraries. {}",
                    job.target.major(), gist.substr(std::min(gist.find("could not"), gist.size()))));
}

// psql tells only the line of the dump that has failed. The comments above it say whose it is.
std::string refused_object(const std::string& dump_file, const std::string& psql_output) {
    constexpr std::string_view kPlace = "psql:schema.sql:";
    constexpr std::string_view kDatabase = "-- Database ";
    const auto place = psql_output.rfind(kPlace, psql_output.find(": ERROR:"));
    if (place == std::string::npos) return {};
    const auto digits = place + kPlace.size();
    std::int64_t left =
        parse_int(psql_output.substr(digits, psql_output.find(':', digits) - digits)).value_or(0);
    const auto field = [](const std::string& line, std::string_view name) {
        const std::string rest = line.substr(line.find(name) + name.size());
        return rest.substr(0, rest.find("; "));
    };
    std::ifstream dump(dump_file);
    std::string database;
    std::string object;
    for (std::string line; left > 0 && std::getline(dump, line); --left) {
        if (line.starts_with(kDatabase) && line.ends_with("\" dump")) {
            database = line.substr(kDatabase.size(), line.rfind(' ') - kDatabase.size());
        } else if (line.starts_with("-- Name: ") && line.contains("; Type: ") &&
                   line.contains("; Schema: ")) {
            const std::string schema = field(line, "; Schema: ");
            object = fmt::format("{} {}{}", to_lower(field(line, "; Type: ")),
                                 schema == "-" ? "" : schema + ".", field(line, "-- Name: "));
        }
    }
    return object.empty() ? "" : fmt::format("the {} in database {}", object, database);
}

// In the mode of pg_upgrade, so that extensions come as they are, and none of their scripts runs.
Async<void> try_schema(const Job& job, const RunningServer& server, std::string sockets) {
    const std::string trial = job.workspace.path("trial");
    const std::string schema = job.workspace.path("schema.sql");
    PGHERD_CO_CHECK(co_await job.must_run(
        {job.target.path("pg_dumpall"), "--host=" + server.socket_dir, fmt::format("--port={}", server.port),
         "--username=" + job.superuser, "--no-password", "--schema-only", "--binary-upgrade",
         "--quote-all-identifiers", "--no-tablespaces", "--no-subscriptions", "--no-role-passwords",
         "--lock-wait-timeout=30s", "--no-sync", "--file=" + schema}));
    PGHERD_CO_CHECK(co_await job.must_run({"/bin/cp", "-a", job.workspace.beside(), trial}));
    PGHERD_CO_CHECK(co_await job.must_run(
        {job.target.path("pg_ctl"), "start", "--pgdata=" + trial, "--log=trial.log",
         fmt::format("--options=-b -p {} -c config_file={} -c fsync=off -c full_page_writes=off -c "
                     "max_wal_size=64MB -c wal_keep_size=0",
                     kScratchPort, kTargetConf)}));
    const auto restored = co_await job.run(
        {job.target.path("psql"), "--host=" + sockets, fmt::format("--port={}", kScratchPort),
         "--username=" + job.superuser, "--dbname=postgres", "--no-psqlrc", "--quiet",
         "--set=ON_ERROR_STOP=1", "--echo-errors", "--output=/dev/null", "--file=schema.sql"});
    PGHERD_CO_CHECK(
        co_await job.must_run({job.target.path("pg_ctl"), "stop", "--pgdata=" + trial, "--mode=immediate"}));
    if (!restored) co_return std::unexpected(restored.error());
    if (restored->succeeded()) co_return Status{};
    // 15.20, 17.12 and the other releases of their day give each new column this hidden option.
    if (restored->output.contains("unrecognized parameter \"pg_attver\""))
        co_return fail(fmt::format(
            "This PostgreSQL {0} was released before the version that the cluster runs, and does not "
            "recognize its column option pg_attver. Install the latest minor release of PostgreSQL {0}.",
            job.target.major()));
    std::string object;
    PGHERD_CO_CHECK(co_await job.with_files([&]() -> Status {
        object = refused_object(schema, restored->output);
        return {};
    }));
    const std::string gist = gist_of(restored->output);
    const auto error = gist.find("ERROR:");
    co_return fail(fmt::format("PostgreSQL {} rejects the schema. Change or drop {}. {}", job.target.major(),
                               object.empty() ? "the rejected object" : object,
                               error == std::string::npos ? gist : gist.substr(error)));
}

}  // namespace

SocketDirectory::SocketDirectory(const Identity& identity) : path_(fmt::format("{}XXXXXX", kSocketsPrefix)) {
    if (::mkdtemp(path_.data()) == nullptr ||
        (identity.change && ::chown(path_.c_str(), identity.uid, identity.gid) != 0))
        path_.clear();
}

SocketDirectory::~SocketDirectory() {
    std::error_code ignored;
    if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
}

Async<void> rehearse(const Job& job, RunningServer server, std::string sockets) {
    PGHERD_CO_CHECK(co_await job.with_files(
        [&] { return check_place(job.workspace, server.survey, job.target.major()); }));
    PGHERD_CO_CHECK(co_await job.must_run(initdb_command(job, server.survey)));
    PGHERD_CO_CHECK(co_await try_libraries(job));
    if (Status checked = co_await check_beside_server(job, sockets, server.port); !checked) {
        if (checked.error().message.contains("pg_hba.conf"))
            checked.error().message += " Allow the superuser to connect through the Unix-domain socket.";
        co_return checked;
    }
    if (server.survey.primary) {
        PGHERD_CO_CHECK(co_await try_schema(job, server, std::move(sockets)));
        PGHERD_CO_CHECK(co_await dump_statistics(job, server));
    }
    co_return co_await job.with_files([&]() -> Status {
        const std::string trial = job.workspace.path("trial");
        std::filesystem::remove_all(trial);
        std::filesystem::remove(job.workspace.path("schema.sql"));
        // What is flushed now is not flushed while clients wait.
        if (server.survey.primary) return job.workspace.sync();
        std::filesystem::remove_all(job.workspace.beside());
        return {};
    });
}

}  // namespace pgherd::postgres::upgrade
