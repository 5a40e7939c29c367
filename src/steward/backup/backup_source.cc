#include "steward/backup/backup_source.h"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "cluster/model/apply_delay.h"
#include "cluster/model/damaged.h"
#include "lib/base/command_words.h"
#include "lib/base/files.h"
#include "lib/base/port_use.h"
#include "lib/base/priority.h"
#include "postgres/config/rendering.h"
#include "steward/backup/pgbackrest.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kMostLag = 64 * 1024 * 1024;  // the backup waits until the standby has caught up
constexpr const char* kPrimary = "PRIMARY";

// People who work with Juju know it by the name that postgresql-k8s gives it.
std::string name_of_service(const Settings& settings) {
    if (!settings.outer_supervisor_socket.empty()) return "pgbackrest server";
    return settings.service_prefix + "backup-server";
}

// The server reads them only when it starts.
std::vector<std::string> certificates_of(const Settings& settings) {
    return {settings.backup_tls.cert_file, settings.backup_tls.ca_file};
}

supervise::Service service(const Settings& settings, const std::string& primary) {
    supervise::Service service;
    service.summary = "lends the files of this member to backups";
    service.startup = "disabled";  // so that a replan does not start one that was stopped
    service.override = "replace";
    service.command = join_command(
        {PgBackRest::program(), "--config=" + PgBackRest::configuration_file(settings), "server"});
    // Pebble, which runs this service in the charm, has no setting for the priority.
    if (const int increment = nice_increment().value_or(0); increment > 0)
        service.command = fmt::format("nice -n {} {}", increment, service.command);
    service.environment["PGPASSFILE"] = postgres::password_file_path(settings.agent);
    service.environment["PGOPTIONS"] = PgBackRest::session_settings(settings.agent);
    service.environment["CERTIFICATE_WRITTEN"] = file_stamp(certificates_of(settings));
    service.environment[kPrimary] = primary;
    service.owner.user = settings.service_user();
    return service;
}

// Synchronous standbys come last: commits wait for them. A backup would wait out a standby's delay.
std::vector<api::ClusterMember> candidates(const Situation& now) {
    std::vector<api::ClusterMember> standbys;
    for (const auto& [name, member] : now.members)
        if (name != now.self && member.streams() && !is_delayed(member.tags) && !is_damaged(member.tags) &&
            member.replay_lag().value_or(kMostLag) < kMostLag)
            standbys.push_back(member);
    std::ranges::sort(standbys, {}, [](const api::ClusterMember& member) {
        return std::pair(member.synchronous(), member.name);
    });
    return standbys;
}

}  // namespace

void BackupSource::note_primary(const Situation& now) {
    if (const api::ClusterMember* primary = now.primary_member(); primary && !now.beside_primary())
        primary_ = fmt::format("{} at {}", primary->name, primary->host);
}

Async<void> BackupSource::note_own_promotion() {
    if (!lent_) co_return Status{};
    primary_ = "this member";
    co_return co_await lend();
}

asio::awaitable<void> BackupSource::follow_certificates() {
    const Settings& settings = tools_.settings;
    if (!settings.lends_files()) co_return;
    certificates_.watch(certificates_of(settings));
    if (stopped_ || lent_ == service(settings, primary_)) co_return;
    const Result<std::string> state = co_await services_.state(name_of_service(settings));
    stopped_ = state == "inactive";
    if (!state || stopped_) co_return;
    // A steward that has just started must not interrupt a backup that reads this member.
    if (!lent_) {
        const auto planned = co_await services_.variable(name_of_service(settings), kPrimary);
        if (!planned) co_return;
        primary_ = *planned;
    }
    // A failure is tried again at the next pass, and reported by a standby.
    std::ignore = co_await lend();
}

Async<void> BackupSource::lend() {
    const Settings& settings = tools_.settings;
    if (!settings.lends_files()) co_return Status{};
    const supervise::Service wanted = service(settings, primary_);
    if (lent_ == wanted) co_return Status{};
    stopped_ = false;
    // pgBackRest retries for some seconds before it exits, so its start would seem to have succeeded.
    PGHERD_CO_TRY(const std::string state, co_await services_.state(name_of_service(settings)));
    if (const Status port = state == "active" ? Status{} : check_port_not_taken(settings.backup_server);
        !port) {
        lent_.reset();
        PGHERD_CO_CHECK(co_await services_.stop(name_of_service(settings)));
        co_return std::unexpected(with_context(port.error(), "cannot start the backup server"));
    }
    PGHERD_CO_CHECK(co_await services_.run(name_of_service(settings), wanted));
    lent_ = wanted;
    co_return Status{};
}

Async<void> BackupSource::keep() {
    if (stopped_ || (!lent_ && tools_.settings.outer_supervisor_socket.empty())) co_return Status{};
    lent_.reset();
    PGHERD_CO_CHECK(co_await services_.stop(name_of_service(tools_.settings)));
    stopped_ = true;
    co_return Status{};
}

void BackupSource::show(api::DutyReport& shown) const {
    if (!lent_) return;
    const Settings& settings = tools_.settings;
    shown.files = {settings.backup_server.port, PgBackRest::configuration_file(settings),
                   settings.agent.postgres.data_dir, PgBackRest::socket_directory(settings.agent.postgres)};
}

asio::awaitable<std::optional<BackupSource::Standby>> BackupSource::find(
    const Situation& now, const std::set<std::string>& excluded) {
    const Settings& settings = tools_.settings;
    if (settings.backup_tls.cert_file.empty()) co_return std::nullopt;
    for (const api::ClusterMember& member : candidates(now)) {
        if (excluded.contains(member.name)) continue;
        const api::DutyReport report = (co_await tools_.agent.steward_of(member.api_url)).duty("backup");
        const auto& files = report.files;
        if (!files) continue;
        // Certificates name hosts. pgBackRest does not look for addresses in them.
        const std::string host = member.host == "127.0.0.1" ? "localhost" : member.host;
        Standby standby{.name = member.name, .copy = report.copy, .options = {"--backup-standby"}};
        const auto add = [&](std::string_view option, const auto& value) {
            standby.options.push_back(fmt::format("--pg2-{}={}", option, value));
        };
        add("host", host);
        add("host-type", "tls");
        add("host-port", files->port);
        add("host-ca-file", settings.backup_tls.ca_file);
        add("host-cert-file", settings.backup_tls.cert_file);
        add("host-key-file", settings.backup_tls.key_file);
        add("host-config", files->config);
        add("path", files->data_dir);
        add("port", member.port);
        add("socket-path", files->socket_dir);
        add("user", settings.agent.postgres.superuser.username);
        co_return standby;
    }
    co_return std::nullopt;
}

}  // namespace pgherd::steward
