// Writes the configuration files and has a running server read them.
#include <algorithm>
#include <csignal>

#include <fmt/format.h>
#include <sys/statvfs.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/json.h"
#include "postgres/host/datadir.h"
#include "postgres/server/instance.h"
#include "postgres/server/parameters.h"
#include "postgres/server/recovery_commands.h"
#include "postgres/server/replay.h"
#include "postgres/upgrade/parameters.h"

namespace pgherd::postgres {

namespace {

using std::chrono::seconds;

std::int64_t size_of_volume(const std::string& path) {
    struct statvfs volume{};
    if (::statvfs(path.c_str(), &volume) != 0) return 0;
    return static_cast<std::int64_t>(volume.f_blocks) * static_cast<std::int64_t>(volume.f_frsize);
}

}  // namespace

namespace {

std::string dynamic_config_path(const std::string& data_dir) {
    return data_dir + "/patroni.dynamic.json";
}

}  // namespace

std::optional<JsonObject> kept_dynamic_config(const std::string& data_dir) {
    const auto text = read_file(dynamic_config_path(data_dir));
    auto document = text ? parse_json_object(*text) : std::unexpected(text.error());
    return document && !document->empty() ? std::optional(std::move(*document)) : std::nullopt;
}

Async<void> Instance::write_configuration() {
    PGHERD_CO_CHECK(co_await leave_out_refused());
    co_return write_files();
}

Status Instance::write_files() {
    RenderInput input = render_input();
    PGHERD_TRY(const std::optional<int> major, data_version(data_dir()));
    input.settings.parameters = upgrade::for_version(std::move(input.settings.parameters), major.value_or(0));
    input.wal_volume = size_of_volume(data_dir() + "/pg_wal");
    if (names_in_force_ != wanted_.synchronous_standby_names) names_in_force_.reset();
    PGHERD_CHECK(make_directory(identity_, config_dir()));
    const std::string conf = config_dir() + "/postgresql.conf";
    const std::string base = config_dir() + "/postgresql.base.conf";
    const auto absent = [](const Error& error) { return error.code == ErrorCode::not_found; };
    PGHERD_CHECK(restore_patronis_copies());
    PGHERD_TRY(const bool has_base, is_there(base));
    if (!has_base) {
        // Before the first start this is the file of initdb or of a former owner. Ours includes it.
        const auto original = read_file(conf);
        if (!original && !absent(original.error())) return std::unexpected(original.error());
        PGHERD_CHECK(write_file(identity_, base, original.value_or("")));
    }
    const std::string auto_conf = data_dir() + "/postgresql.auto.conf";
    const auto altered = read_file(auto_conf);
    // A tool that has restored a backup may have left its settings there for the recovery.
    const bool needed = restored_ && config_.bootstrap.custom_keep_existing_recovery_conf;
    if (altered && !needed) {
        const std::string kept = purge_auto_conf(*altered);
        PGHERD_CHECK(
            write_file(identity_, auto_conf, input.standby ? with_interruptible_commands(kept) : kept));
    }
    if (!altered && !absent(altered.error())) return std::unexpected(altered.error());
    PGHERD_CHECK(write_password_file());
    if (!wanted_.dynamic.document.empty())
        PGHERD_CHECK(
            write_file(identity_, dynamic_config_path(data_dir()), to_text(wanted_.dynamic.document)));
    // A failover must not wait for a busy disk. Before each start the file is written anew.
    PGHERD_CHECK(write_file(identity_, conf, postgresql_conf(input), 0600, Sync::later));
    return write_access_files(input);
}

// Patroni keeps copies of these files in the data directory, for a directory of settings that does not last.
// They are out of date once pgherd has run the instance.
Status Instance::restore_patronis_copies() const {
    if (exists(config_dir() + "/postgresql.conf") || exists(kept_settings_path(data_dir()))) return {};
    for (const std::string name : {"/postgresql.base.conf", "/pg_hba.conf", "/pg_ident.conf"})
        if (const auto copy = read_file(data_dir() + name + ".backup"); copy && !exists(config_dir() + name))
            PGHERD_CHECK(write_file(identity_, config_dir() + name, *copy));
    return {};
}

// A file of users: the configuration names another one, or has no lines for the one that is there.
bool Instance::belongs_to_users(const std::string& parameter, const std::string& file,
                                const std::vector<std::string>& lines) const {
    if (settings().parameters.contains(parameter)) return true;
    if (!lines.empty()) return false;
    const auto text = read_file(config_dir() + file);
    return text && !is_written_here(*text);
}

bool Instance::users_decide_who_logs_in() const {
    return belongs_to_users("hba_file", "/pg_hba.conf", settings().hba);
}

Status Instance::write_access_files(const RenderInput& input) {
    const std::string hba = config_dir() + "/pg_hba.conf";
    const std::string ident = config_dir() + "/pg_ident.conf";
    if (restored_) PGHERD_CHECK(put_aside(hba));
    const bool ours = restored_ || !users_decide_who_logs_in();
    access_left_out_ = !ours && !input.settings.access.empty();
    if (ours) PGHERD_CHECK(write_file(identity_, hba, hba_conf(input)));
    if (!belongs_to_users("ident_file", "/pg_ident.conf", input.settings.ident))
        return write_file(identity_, ident, ident_conf(input));
    if (input.settings.parameters.contains("ident_file")) return {};
    PGHERD_TRY(std::string users, read_file(ident));
    return write_file(identity_, ident, completed_ident_conf(input, std::move(users)));
}

namespace {

std::string place_aside(const std::string& file) {
    return file + ".restored";
}

}  // namespace

// The restored copy comes with a file of its own, which counts again once the copy is a cluster.
Status Instance::put_aside(const std::string& file) const {
    const auto text = read_file(file);
    if (!text || is_written_here(*text)) return {};
    return write_file(identity_, place_aside(file), *text);
}

Status Instance::put_back(const std::string& file) const {
    const auto text = read_file(place_aside(file));
    if (!text) return {};
    PGHERD_CHECK(write_file(identity_, file, *text));
    return remove_file(place_aside(file));
}

// An agent that was restarted learns from the server what its predecessor has set. The role may also have
// changed by hand, or by a promotion whose end was not seen. A standby that is down stays one: it may have
// died in its promotion.
Async<void> Instance::learn_upstream() {
    PGHERD_CO_TRY(const bool standby, is_there(data_dir() + "/standby.signal"));
    if (spec_ && (spec_->standby == standby || (spec_->standby && gone()))) co_return Status{};
    if (gone() || !standby) {
        spec_ = StartSpec{.standby = standby};
        co_return Status{};
    }
    PGHERD_CO_TRY(const Table answer, co_await query("SELECT current_setting('primary_conninfo') AS "
                                                     "conninfo, current_setting('primary_slot_name') AS slot",
                                                     after(seconds(5))));
    StartSpec spec{.standby = true, .upstream = {.slot = answer.at(0, "slot")}};
    const auto upstream =
        sql::parse_connection_string(answer.at(0, "conninfo")).value_or(sql::ConnectionParameters{});
    if (const auto host = upstream.find("host"); host != upstream.end()) spec.upstream.host = host->second;
    if (const auto port = upstream.find("port"); port != upstream.end())
        spec.upstream.port = static_cast<std::uint16_t>(parse_uint(port->second).value_or(5432));
    if (const auto name = upstream.find("application_name"); name != upstream.end())
        spec.upstream.application_name = name->second;
    spec_ = std::move(spec);
    co_return Status{};
}

Async<void> Instance::follow(Upstream upstream) {
    if (gone()) co_return fail(ErrorCode::conflict, "cannot follow: PostgreSQL does not run");
    PGHERD_CO_TRY(const bool standby, is_there(data_dir() + "/standby.signal"));
    if (!standby) co_return fail(ErrorCode::conflict, "cannot follow: PostgreSQL is no standby");
    spec_ = StartSpec{.standby = true, .upstream = std::move(upstream)};
    // Every supported version accepts a new primary_conninfo on reload.
    PGHERD_CO_CHECK(co_await write_configuration());
    PGHERD_CO_CHECK(co_await send_signal(SIGHUP));
    if (spec_->upstream.none()) co_return co_await replay_->await_receiver_end();
    replay_->redirected();
    co_return Status{};
}

Async<void> Instance::reload() {
    PGHERD_CO_CHECK(co_await learn_upstream());
    PGHERD_CO_TRY(const DataDirectory state, examine(data_dir()));
    if (state != DataDirectory::valid)
        co_return fail(ErrorCode::conflict,
                       fmt::format("cannot reload: {} is no complete instance", data_dir()));
    PGHERD_CO_CHECK(co_await write_configuration());
    if (gone()) co_return Status{};
    co_return co_await send_signal(SIGHUP);
}

}  // namespace pgherd::postgres
