#include "postgres/upgrade/statistics.h"

#include <filesystem>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::postgres::upgrade {
namespace {

namespace fs = std::filesystem;

constexpr int kFirstToTakeStatistics = 18;
// Bytes of statistics per database, on average. Below that, pg_upgrade is faster than a pg_restore for each.
constexpr std::uintmax_t kWorthwhile = std::uintmax_t{1} << 20;
// pg_restore waits for locks without a limit. It gets this long, and a second for each megabyte.
constexpr Duration kLeastPatience = std::chrono::seconds(5);

constexpr std::string_view kUsersDomains =
    "--command=SELECT DISTINCT t.oid::regtype FROM pg_constraint JOIN pg_type t ON t.oid = contypid "
    "JOIN pg_roles r ON r.oid = typowner WHERE contype = 'c' AND NOT rolsuper LIMIT 5";

// PostgreSQL checks each value of the statistics against the constraints of its domain.
Async<void> warn_of_domains(const Job& job, const RunningServer& server) {
    for (std::size_t database = 0; database < server.survey.databases.size(); ++database) {
        PGHERD_CO_TRY(
            const ChildResult result,
            co_await job.run({job.former.path("psql"), server.login(job, database), "--no-password",
                              "--no-psqlrc", "--tuples-only", "--no-align", std::string(kUsersDomains)}));
        if (!result.succeeded() || trim(result.output).empty()) continue;
        job.remark(
            fmt::format("Warning: restoring the planner statistics evaluates the constraints of domains as "
                        "the superuser. Review those of other roles, such as {} in database \"{}\".",
                        join(split(trim(result.output), '\n'), ", "), server.survey.databases[database]));
        break;
    }
    co_return Status{};
}

std::string dump_file(const Job& job, std::size_t database) {
    return fmt::format("{}/{}", job.workspace.statistics(), database);
}

Async<void> restore_database(const Job& job, const RunningServer& server, std::size_t database) {
    const std::string file = dump_file(job, database);
    std::error_code unknown;
    const std::uintmax_t bytes = fs::file_size(file, unknown);
    const Duration patience = kLeastPatience + std::chrono::seconds(unknown ? 0 : bytes >> 20);
    co_return co_await job.must_run(
        {job.target.path("pg_restore"), server.login(job, database), "--no-password", jobs_option(), file},
        patience);
}

}  // namespace

Async<void> dump_statistics(const Job& job, const RunningServer& server) {
    if (job.target.major() < kFirstToTakeStatistics) co_return Status{};
    PGHERD_CO_CHECK(co_await warn_of_domains(job, server));
    const std::string folder = job.workspace.statistics();
    const std::size_t databases = server.survey.databases.size();
    PGHERD_CO_CHECK(make_directory(job.identity, folder));
    for (std::size_t database = 0; database < databases; ++database)
        PGHERD_CO_CHECK(
            co_await job.must_run({job.target.path("pg_dump"), server.login(job, database), "--no-password",
                                   "--statistics-only", "--format=custom", "--lock-wait-timeout=30s",
                                   "--no-sync", "--file=" + dump_file(job, database)}));
    co_return co_await job.with_files([&]() -> Status {
        std::uintmax_t bytes = 0;
        for (const auto& file : fs::directory_iterator(folder)) bytes += file.file_size();
        if (bytes < databases * kWorthwhile) fs::remove_all(folder);
        return {};
    });
}

Async<void> restore_statistics(const Job& job, RunningServer server) {
    std::vector<std::string> failures;
    for (std::size_t database = 0; database < server.survey.databases.size(); ++database)
        if (const Status restored = co_await restore_database(job, server, database); !restored)
            failures.push_back(
                fmt::format("in \"{}\", {}", server.survey.databases[database], restored.error().message));
    PGHERD_CO_CHECK(co_await job.with_files([&]() -> Status {
        fs::remove_all(job.workspace.statistics());
        return {};
    }));
    if (failures.empty()) co_return Status{};
    co_return fail("some planner statistics must be regenerated: " + join(failures, "; "));
}

}  // namespace pgherd::postgres::upgrade
