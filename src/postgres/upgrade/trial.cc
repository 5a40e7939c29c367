#include "postgres/upgrade/trial.h"

#include <filesystem>
#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/upgrade/pg_upgrade.h"
#include "postgres/upgrade/scratch_server.h"

namespace pgherd::postgres::upgrade {
namespace {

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

// The empty instance of the new version and the settings are those of the real run.
Async<void> prepare_trial(const Job& job, const Job& trial, const Survey& survey) {
    PGHERD_CO_CHECK(make_directory(job.identity, trial.workspace.root()));
    PGHERD_CO_CHECK(
        co_await job.must_run({"/bin/cp", "-a", job.workspace.beside(), job.workspace.path(kFormerConf),
                               job.workspace.path(kTargetConf), trial.workspace.root()}));
    co_return co_await make_instance(job, job.former, trial.workspace.data_dir(), survey);
}

// In binary upgrade mode, so that extensions come as they are, and none of their scripts runs.
Async<void> copy_schema(const Job& trial, const RunningServer& server, std::string sockets) {
    const std::string schema = trial.workspace.path("schema.sql");
    PGHERD_CO_CHECK(co_await trial.must_run({trial.former.path("pg_dumpall"), "--host=" + server.socket_dir,
                                             fmt::format("--port={}", server.port),
                                             "--username=" + trial.superuser, "--no-password",
                                             "--schema-only", "--binary-upgrade", "--quote-all-identifiers",
                                             "--no-tablespaces", "--no-subscriptions", "--no-role-passwords",
                                             "--lock-wait-timeout=30s", "--no-sync", "--file=" + schema}));
    PGHERD_CO_CHECK(co_await start_former_server(
        trial,
        "-c archive_mode=off -c fsync=off -c full_page_writes=off -c wal_keep_size=0 -c max_wal_size=" +
            scratch_wal_size(server.survey)));
    const auto restored = co_await trial.run(
        {trial.former.path("psql"), "--host=" + sockets, fmt::format("--port={}", kScratchPort),
         "--username=" + trial.superuser, "--dbname=postgres", "--no-psqlrc", "--quiet",
         "--set=ON_ERROR_STOP=1", "--echo-errors", "--output=/dev/null", "--file=schema.sql"});
    PGHERD_CO_CHECK(co_await stop_former_server(trial));
    if (!restored) co_return std::unexpected(restored.error());
    co_return co_await trial.with_files([&]() -> Status {
        if (!restored->succeeded())
            return fail(schema_rejection(trial.target.major(), refused_object(schema, restored->output),
                                         gist_of(restored->output)));
        std::filesystem::remove(schema);
        // The real run does not have to flush this copy.
        return trial.workspace.sync();
    });
}

Async<void> accept_any(Survey /*survey*/) {
    co_return Status{};
}

}  // namespace

Async<Trial> try_conversion(const Job& job, const RunningServer& server, std::string sockets) {
    Job trial = job;
    trial.workspace = job.workspace.for_trial();
    PGHERD_CO_CHECK(co_await prepare_trial(job, trial, server.survey));
    PGHERD_CO_CHECK(co_await copy_schema(trial, server, sockets));
    const Instant began = job.loop->clock().now();
    PGHERD_CO_TRY(const Manifest manifest, co_await convert(trial, std::move(sockets), accept_any));
    Trial result{.duration = job.loop->clock().now() - began};
    for (const Manifest::File& file : manifest.files) result.catalog_bytes += file.size;
    PGHERD_CO_CHECK(co_await job.with_files([&]() -> Status {
        std::filesystem::remove_all(trial.workspace.root());
        std::filesystem::remove_all(trial.workspace.data_dir());
        return {};
    }));
    co_return result;
}

}  // namespace pgherd::postgres::upgrade
