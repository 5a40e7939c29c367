#include "platform/machine/requirements.h"

#include <array>

#include <sys/utsname.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/process/start_process.h"
#include "platform/roster/layout.h"
#include "postgres/host/child.h"
#include "postgres/host/conf_file.h"
#include "steward/core/tools.h"

namespace pgherd::machine {
namespace {

constexpr Duration kInquiryPatience = std::chrono::seconds(15);

// ICU and the built-in provider need no locale of the system, but these two columns always name one.
constexpr const char* kServerFacts = R"(
    SELECT current_setting('server_version_num')::int / 10000 AS major,
           current_setting('shared_preload_libraries') AS libraries,
           pg_tablespace_size('pg_default') AS size,
           (SELECT string_agg(locale, ',')
            FROM (SELECT unnest(ARRAY[datcollate::text, datctype::text]) FROM pg_database
                  UNION SELECT setting FROM pg_file_settings WHERE name ~ '^lc_' AND applied) AS used (locale)
           ) AS locales)";

}  // namespace

Requirements requirements_of(const Care& care) {
    utsname system{};
    ::uname(&system);
    std::array<char, 64> libc{};
    ::confstr(_CS_GNU_LIBC_VERSION, libc.data(), libc.size());
    return {.architecture = system.machine,
            .libc = libc.data(),
            .gateway = care.gateway.enabled,
            .pooler = care.pooler.enabled,
            .backups = !care.backup.repositories.empty() || !care.backup.origin.to.empty(),
            .monitoring = care.monitoring.enabled};
}

Async<void> add_server_requirements(const AgentConfig& agent, Requirements& requirements) {
    const Instant deadline = after(kInquiryPatience);
    PGHERD_CO_TRY(const auto session,
                  co_await steward::connect_as_superuser(agent, "postgres", deadline, "pgherd machine"));
    PGHERD_CO_TRY(const sql::Table facts, co_await session->query(kServerFacts, deadline));
    PGHERD_CO_TRY(const std::int64_t major, parse_int(facts.at(0, "major")));
    PGHERD_CO_TRY(requirements.data_size, parse_int(facts.at(0, "size")));
    requirements.postgres = static_cast<int>(major);
    requirements.locales = split(facts.at(0, "locales"), ',');
    requirements.libraries = postgres::directories_in(facts.at(0, "libraries"));
    co_return Status();
}

Async<std::string> etcd_version() {
    PGHERD_CO_TRY(const std::string etcd, find_executable("etcd", kUnitPath));
    const postgres::Identity own;
    PGHERD_CO_TRY(const postgres::ChildResult result,
                  co_await postgres::run_child(
                      own, {.argv = {etcd, "--version"}, .environment = postgres::tool_environment(own, {})},
                      after(kInquiryPatience)));
    constexpr std::string_view kLabel = "etcd Version: ";
    for (const std::string& line : split(result.output, '\n'))
        if (const auto parts = split(line, '.'); line.starts_with(kLabel) && parts.size() > 2)
            co_return parts[0].substr(kLabel.size()) + "." + parts[1];
    co_return fail("`etcd --version` " + result.describe());
}

}  // namespace pgherd::machine
