#include "steward/import/schema_archive.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "postgres/host/binaries.h"
#include "postgres/sql/own_session.h"

namespace pgherd::importing {
namespace {

// The first error and the beginning of its statement. Details can quote rows.
std::string failure_of(const postgres::ChildResult& result) {
    const std::vector<std::string> lines = split(result.output, '\n');
    const auto error =
        std::ranges::find_if(lines, [](const std::string& line) { return line.contains(": error: "); });
    if (error == lines.end()) return result.describe();
    const auto statement = std::find_if(
        error, lines.end(), [](const std::string& line) { return line.contains("Command was: "); });
    return statement == lines.end() ? *error : fmt::format("{} ({})", *error, *statement);
}

}  // namespace

SchemaArchive::SchemaArchive(Import& import, Database database)
    : import_(import),
      database_(std::move(database)),
      file_(import.tools.settings.directory + "/import-schema.dump") {}

Async<void> SchemaArchive::run(std::string program, postgres::ChildSpec spec) {
    const steward::Settings& settings = import_.tools.settings;
    PGHERD_CO_TRY(const auto identity, postgres::find_identity(settings.agent.postgres.run_as));
    PGHERD_CO_TRY(const auto binaries,
                  postgres::find_binaries(settings.agent.postgres, import_.tools.data_major()));
    spec.argv.insert(spec.argv.begin(), binaries.path(program));
    spec.environment.emplace_back("LC_ALL=C");
    spec.environment = postgres::tool_environment(identity, spec.environment);
    PGHERD_CO_TRY(const auto result, co_await postgres::run_child(identity, std::move(spec), Instant::max()));
    if (!result.succeeded()) co_return fail(to_utf8(failure_of(result)));
    co_return Status{};
}

// A dump cannot leave out single publications, so it has the import's own if the source has any others.
Async<void> SchemaArchive::dump(Session& source, std::string snapshot) {
    PGHERD_CO_TRY(
        const std::string publication,
        co_await source.value(fmt::format(
            "SELECT pubname FROM pg_publication WHERE NOT starts_with(pubname, '{}')", database_.staging)));
    PGHERD_CO_TRY(sql::ConnectionParameters login, import_.sides().source_login(database_.name));
    login["application_name"] = import_.application();
    postgres::ChildSpec spec{.environment = {"PGPASSWORD=" + std::exchange(login["password"], {})}};
    // The dump has the options of user mappings.
    PGHERD_CO_TRY(const auto identity, postgres::find_identity(import_.tools.settings.agent.postgres.run_as));
    PGHERD_CO_CHECK(postgres::make_directory(identity, import_.tools.settings.directory));
    PGHERD_CO_CHECK(postgres::write_file(identity, file_.path(), "", 0600, Sync::later));
    spec.argv = {"--schema-only",          "--format=custom",
                 "--no-subscriptions",     "--no-sync",
                 "--no-password",          fmt::format("--exclude-schema={}", kPrefix),
                 "--file=" + file_.path(), "--dbname=" + sql::conninfo_text(login)};
    if (publication.empty()) spec.argv.emplace_back("--no-publications");
    if (!snapshot.empty()) spec.argv.push_back("--snapshot=" + snapshot);
    co_return co_await run("pg_dump", std::move(spec));
}

Async<SchemaDigest> SchemaArchive::digest() {
    SchemaDigest digest;
    postgres::ChildSpec spec{.argv = {"--file=-", file_.path()},
                             .on_output = [&digest](std::string_view piece) { digest.read_dump(piece); }};
    PGHERD_CO_CHECK(co_await run("pg_restore", std::move(spec)));
    co_return digest;
}

Async<void> SchemaArchive::restore(std::vector<std::string> options, bool tablespaces) {
    PGHERD_CO_TRY(auto login, import_.tools.superuser_login(database_.staging, import_.application()));
    login["options"] += " -c synchronous_commit=off -c session_replication_role=replica" +
                        sql::newer_superuser_settings(import_.tools.data_major());
    if (!tablespaces) options.emplace_back("--no-tablespaces");
    options.insert(options.end(), {"--exit-on-error", "--no-password",
                                   "--dbname=" + sql::conninfo_text(login), file_.path()});
    co_return co_await run("pg_restore", {.argv = std::move(options)});
}

Async<void> SchemaArchive::restore_tables(bool tablespaces) {
    return restore({"--section=pre-data"}, tablespaces);
}

Async<void> SchemaArchive::restore_the_rest(bool tablespaces) {
    return restore({"--section=post-data", fmt::format("--jobs={}", import_.record().limits.jobs)},
                   tablespaces);
}

}  // namespace pgherd::importing
