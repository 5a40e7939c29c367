#include "steward/pooler/pgbouncer_program.h"

#include <array>

#include <fmt/format.h>

#include "cluster/spec/pooler_settings.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/child.h"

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
    return "no reason given";
}

}  // namespace

Async<void> PgBouncerProgram::examine(Values settings, std::vector<std::string> certificates) {
    std::string stamp = file_stamp(std::array{tools_.settings.pgbouncer}) + join(certificates, " ");
    if (stamp == stamp_ && settings == examined_) co_return Status{};
    PGHERD_CO_TRY(const std::string printed, co_await output_with("--version"));
    PGHERD_CO_TRY(care::PgbouncerVersion version, care::pgbouncer_version(printed));
    PGHERD_CO_TRY(const Values refused, co_await refused_among(settings, std::move(certificates)));
    Values accepted = settings;
    std::vector<std::string> refusals;
    for (const auto& [name, why] : refused) {
        accepted.erase(name);
        refusals.push_back(
            fmt::format("PgBouncer {} is running without pooler.settings.{}: {}", version.number, name, why));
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

// Some settings work only together, such as a certificate and its key. So all are tried at once first, and
// one by one only if that fails.
Async<PgBouncerProgram::Values> PgBouncerProgram::refused_among(Values settings,
                                                                std::vector<std::string> certificates) const {
    Values refused;
    for (const auto& [name, value] : settings)
        if (std::string mistake = pooler_setting_mistake(name, value); !mistake.empty())
            refused[name] = std::move(mistake);
    std::erase_if(settings, [&](const auto& setting) { return refused.contains(setting.first); });
    if (settings.empty()) co_return refused;
    // Without a CA file PgBouncer would load the system's, which need not be installed.
    Values base;
    if (!certificates.empty())
        base = {{"client_tls_sslmode", "prefer"},
                {"client_tls_ca_file", certificates.at(0)},
                {"client_tls_cert_file", certificates.at(0)},
                {"client_tls_key_file", certificates.at(1)}};
    PGHERD_CO_TRY(const std::string of_all, co_await refusal_of(settings, base));
    if (of_all.empty()) co_return refused;
    for (const auto& [name, value] : settings) {
        const Values one{{name, value}};
        PGHERD_CO_TRY(std::string refusal, co_await refusal_of(one, base));
        if (refusal.empty())
            base[name] = value;
        else
            refused[name] = std::move(refusal);
    }
    co_return refused;
}

Async<std::string> PgBouncerProgram::refusal_of(Values settings, Values base) const {
    settings.merge(base);
    settings["listen_addr"] = settings["unix_socket_dir"] = "";
    std::string text = "[pgbouncer]\n";
    for (const auto& [name, value] : settings) text += fmt::format("{} = {}\n", name, value);
    const postgres::TemporaryFile file(tools_.settings.directory + "/pgbouncer-trial.ini");
    PGHERD_CO_CHECK(write_file_atomically(file.path(), text, 0600, std::nullopt, Sync::later));
    PGHERD_CO_TRY(const std::string output, co_await output_with(file.path()));
    co_return output.contains(kNowhere) ? "" : first_error(output);
}

}  // namespace pgherd::steward
