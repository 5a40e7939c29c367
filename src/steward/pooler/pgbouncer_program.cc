#include "steward/pooler/pgbouncer_program.h"

#include <array>

#include <fmt/format.h>

#include "cluster/spec/pooler_settings.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/server/child.h"

namespace pgherd::steward {
namespace {

constexpr Duration kTrial = std::chrono::seconds(10);
// PgBouncer ends with this when it has accepted all the rest.
constexpr std::string_view kNowhere = "nowhere to listen on";

// The first error in PgBouncer's log, without the time and the process.
std::string first_error(const std::string& output) {
    for (const std::string& line : split(output, '\n'))
        for (const std::string_view level : {" ERROR ", " FATAL "})
            if (const std::size_t at = line.find(level); at != std::string::npos)
                return line.substr(at + level.size());
    return "it gave no reason";
}

}  // namespace

Async<void> PgBouncerProgram::examine(Values settings) {
    std::string stamp = file_stamp(std::array{tools_.settings.pgbouncer});
    if (stamp == stamp_ && settings == examined_) co_return Status{};
    PGHERD_CO_TRY(const std::string printed, co_await output_with("--version"));
    PGHERD_CO_TRY(care::PgbouncerVersion version, care::pgbouncer_version(printed));
    Values accepted;
    std::vector<std::string> refusals;
    for (const auto& [name, value] : settings) {
        PGHERD_CO_TRY(const std::string refusal, co_await refusal_of(name, value));
        if (refusal.empty())
            accepted.emplace(name, value);
        else
            refusals.push_back(fmt::format("PgBouncer {} runs without pooler.settings.{}: {}", version.number,
                                           name, refusal));
    }
    stamp_ = std::move(stamp);
    examined_ = std::move(settings);
    version_ = std::move(version);
    accepted_ = std::move(accepted);
    refusals_ = std::move(refusals);
    co_return Status{};
}

Async<std::string> PgBouncerProgram::output_with(std::string argument) const {
    const postgres::Identity own;
    PGHERD_CO_TRY(postgres::ChildResult result,
                  co_await postgres::run_child(own,
                                               {.argv = {tools_.settings.pgbouncer, std::move(argument)},
                                                .environment = postgres::tool_environment(own, {})},
                                               after(kTrial)));
    co_return std::move(result.output);
}

Async<std::string> PgBouncerProgram::refusal_of(std::string name, std::string value) const {
    if (std::string mistake = pooler_setting_mistake(name, value); !mistake.empty()) co_return mistake;
    const postgres::TemporaryFile file(tools_.settings.directory + "/pgbouncer-trial.ini");
    // Later lines win. The modes of TLS need certificates, which this trial has not.
    const std::string text = fmt::format(
        "[pgbouncer]\n{} = {}\nlisten_addr =\nunix_socket_dir =\nclient_tls_sslmode = "
        "disable\nserver_tls_sslmode = disable\n",
        name, value);
    PGHERD_CO_CHECK(write_file_atomically(file.path(), text, 0600, std::nullopt, Sync::later));
    PGHERD_CO_TRY(const std::string output, co_await output_with(file.path()));
    co_return output.contains(kNowhere) ? "" : first_error(output);
}

}  // namespace pgherd::steward
