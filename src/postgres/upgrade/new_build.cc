#include "postgres/upgrade/new_build.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/upgrade/pg_upgrade.h"

namespace pgherd::postgres::upgrade {
namespace {

constexpr std::size_t kMostTablesNamed = 5;

// Single-user mode takes a statement from each line. A rule that cannot be parsed has no type.
constexpr std::string_view kRejectedRules =
    "SELECT 'line ' || line_number || ': ' || error AS rejected_rule FROM pg_hba_file_rules WHERE type IS "
    "NULL\n";

// A value keeps the compression with which it was written, whatever its column says now.
constexpr std::string_view kFindLz4 = R"(
    SET lock_timeout = '30s';
    SELECT format('SELECT %L FROM ONLY %s WHERE %s LIMIT 1', c.oid::regclass, c.oid::regclass,
                  string_agg(format('pg_column_compression(%I) = %L', attname, 'lz4'), ' OR '))
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
    WHERE relkind IN ('r', 'm') AND relispopulated AND (c.oid >= 16384 OR c.oid = 'pg_largeobject'::regclass)
      AND (relpersistence = 'p' OR relpersistence = 'u' AND NOT pg_is_in_recovery())
      AND attnum > 0 AND attlen = -1 AND NOT attisdropped
    GROUP BY c.oid \gexec
)";

Async<ChildResult> run_single_user(const Job& job, std::string setting, std::string input) {
    co_return co_await job.run({"/bin/sh", "-c", R"(exec "$@" <"$0")", std::move(input),
                                job.target.path("postgres"), "--single", "-F", "-D", job.workspace.beside(),
                                "-c", "config_file=" + job.workspace.path(kTargetConf), "-c",
                                std::move(setting), "template1"});
}

// Other failures are left to pg_upgrade, as a library need not work without a postmaster.
std::string missing_library(const ChildResult& result) {
    if (result.succeeded() || !(result.output.contains("could not access file") ||
                                result.output.contains("could not load library")))
        return {};
    const std::string gist = gist_of(result.output);
    return gist.substr(std::min(gist.find("could not"), gist.size()));
}

// The first value of this column in the output of single-user mode.
std::string printed_value(const std::string& output, std::string_view column) {
    const std::string label = fmt::format("{} = \"", column);
    const auto found = output.find(label);
    if (found == std::string::npos) return {};
    const auto begin = found + label.size();
    return output.substr(begin, output.find("\"\t", begin) - begin);
}

Async<void> refuse_lz4_values(const Job& job, const RunningServer& server) {
    const std::string script = job.workspace.path("lz4.sql");
    PGHERD_CO_CHECK(write_file(job.identity, script, kFindLz4, 0600, Sync::later));
    for (std::size_t database = 0; database < server.survey.databases.size(); ++database) {
        PGHERD_CO_TRY(const ChildResult result,
                      co_await job.run({job.former.path("psql"), server.login(job, database), "--no-password",
                                        "--no-psqlrc", "--quiet", "--tuples-only", "--no-align",
                                        "--set=ON_ERROR_STOP=1", "--file=" + script}));
        const std::string& name = server.survey.databases[database];
        if (!result.succeeded())
            co_return fail(fmt::format("cannot search database \"{}\" for LZ4-compressed values: {}", name,
                                       gist_of(result.output)));
        if (trim(result.output).empty()) continue;
        std::vector<std::string> tables = split(trim(result.output), '\n');
        tables.resize(std::min(tables.size(), kMostTablesNamed));
        co_return fail(
            fmt::format("This build of PostgreSQL {} lacks LZ4, so it could not read the compressed values "
                        "of {} in database \"{}\". Use a build with LZ4.",
                        job.target.major(), join(tables, ", "), name));
    }
    job.remark(
        fmt::format("Warning: this build of PostgreSQL {} lacks LZ4. No table has LZ4-compressed values now; "
                    "write none until the upgrade has finished. If LZ4 was ever used, run REINDEX "
                    "afterwards, because index entries are compressed separately.",
                    job.target.major()));
    co_return Status{};
}

}  // namespace

Async<void> try_preloads(const Job& job, std::vector<Survey::Preload> preloads) {
    for (const auto& [parameter, libraries] : preloads) {
        // For local_preload_libraries, PostgreSQL itself restricts the directory.
        const bool local = parameter == "local_preload_libraries";
        const std::string setting =
            fmt::format("{}={}", local ? parameter : "session_preload_libraries", libraries);
        PGHERD_CO_TRY(const ChildResult result, co_await run_single_user(job, setting, "/dev/null"));
        const std::string missing = missing_library(result);
        if (missing.empty()) continue;
        const std::string text = fmt::format(
            "PostgreSQL {} cannot load a library in {}{} ({}). Install it for that version on every member, "
            "or reset the parameter.",
            job.target.major(), parameter, parameter == "archive_library" ? "" : " of a role or database",
            missing);
        if (!local) co_return fail(text);
        job.remark("Warning: " + text);
    }
    co_return Status{};
}

// The session loads what the settings preload. pg_upgrade's sessions leave out what clients would load.
Async<void> try_new_build(const Job& job, const RunningServer& server) {
    const std::string script = job.workspace.path("hba.sql");
    PGHERD_CO_CHECK(write_file(job.identity, script, kRejectedRules, 0600, Sync::later));
    PGHERD_CO_TRY(const ChildResult result,
                  co_await run_single_user(job, "hba_file=" + server.survey.hba_file, script));
    if (const std::string missing = missing_library(result); !missing.empty())
        co_return fail(fmt::format(
            "PostgreSQL {} cannot load a library. Install it for that version on every member, or remove it "
            "from shared_preload_libraries, session_preload_libraries and local_preload_libraries. {}",
            job.target.major(), missing));
    if (const std::string rule = printed_value(result.output, "rejected_rule"); !rule.empty())
        co_return fail(fmt::format("PostgreSQL {} would not start with {}, {}. Change or remove that rule.",
                                   job.target.major(), server.survey.hba_file, rule));
    PGHERD_CO_CHECK(co_await try_preloads(job, server.survey.preloads));
    if (!server.survey.has_lz4) co_return Status{};
    PGHERD_CO_TRY(const ChildResult lz4,
                  co_await job.run({job.target.path("postgres"), "-C", "default_toast_compression", "-D",
                                    job.workspace.beside(), "-c", "default_toast_compression=lz4"}));
    if (lz4.succeeded()) co_return Status{};
    co_return co_await refuse_lz4_values(job, server);
}

}  // namespace pgherd::postgres::upgrade
