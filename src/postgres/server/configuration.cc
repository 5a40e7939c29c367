#include "postgres/server/configuration.h"

#include <algorithm>
#include <filesystem>

#include <sys/stat.h>

#include "cluster/spec/client_rules.h"
#include "cluster/spec/memory_sizing.h"
#include "cluster/spec/parameter_sources.h"
#include "lib/base/files.h"
#include "lib/json/json.h"
#include "postgres/config/fallback.h"
#include "postgres/config/kept_dynamic_config.h"
#include "postgres/config/ldap_files.h"
#include "postgres/config/memory_defaults.h"
#include "postgres/config/parameter_sources.h"
#include "postgres/config/recovery_commands.h"
#include "postgres/config/rendering.h"
#include "postgres/config/volume_defaults.h"
#include "postgres/host/conf_file.h"
#include "postgres/host/datadir.h"
#include "postgres/host/limits.h"
#include "postgres/upgrade/parameters.h"

namespace pgherd::postgres {

namespace {

VolumeLimits volume_limits(const std::string& data_dir) {
    struct stat data{}, wal{};
    const bool found =
        ::stat(data_dir.c_str(), &data) == 0 && ::stat((data_dir + "/pg_wal").c_str(), &wal) == 0;
    return {.wal_volume = wal_volume_size(data_dir),
            .wal_is_alone = found && data.st_dev != wal.st_dev,
            .shared_memory = shared_memory_size()};
}

Parameters parameters_in(const std::string& file) {
    ConfFiles files;
    files.read(file);
    Parameters parameters;
    for (const auto& [name, setting] : files.settings) parameters[name] = setting.value;
    return parameters;
}

}  // namespace

void Configuration::begin_recovery(Parameters custom_recovery) {
    restored_ = true;
    custom_recovery_ = std::move(custom_recovery);
}

void Configuration::end_recovery() {
    restored_ = false;
    custom_recovery_.clear();
}

void Configuration::confirm_standby_names(const std::string& names) {
    if (standby_names_ == names) names_in_force_ = names;
}

RenderInput Configuration::render_input() const {
    RenderInput input{.agent = host_.config(),
                      .settings = settings_.in_effect(),
                      .synchronous_standby_names = standby_names_,
                      .socket_dir = settings_.socket_dir(),
                      .user = host_.identity().user,
                      .major = data_version(host_.data_dir()).value_or(std::nullopt).value_or(0)};
    if (spec_) {
        input.standby = spec_->standby;
        input.upstream = spec_->upstream;
    }
    input.control = control_.last();
    const auto logical = [](const auto& slot) { return slot.second.logical; };
    input.logical_slots = std::ranges::any_of(settings_.dynamic().slots, logical);
    input.keeps_wal_files = unarchived_.waits();
    input.rewinds = rewinds_;
    input.paused = settings_.dynamic().pause;
    input.checkpoint_share = checkpoint_share_;
    input.awaited_slots = awaited_slots_;
    input.restored = restored_;
    input.custom_recovery = custom_recovery_;
    return input;
}

Async<void> Configuration::write_for_rewind() {
    rewinds_ = true;
    const Status written = co_await write();
    rewinds_ = false;
    co_return written;
}

Async<void> Configuration::write() {
    PGHERD_CO_CHECK(co_await settings_.leave_out_refused());
    co_return write_files();
}

// Gives the parameters of the file that postgresql.conf includes.
Result<Parameters> Configuration::prepare_included_file() const {
    PGHERD_CHECK(make_directory(host_.identity(), host_.config_dir()));
    const std::string conf = host_.config_dir() + "/postgresql.conf";
    const std::string base = host_.config_dir() + "/postgresql.base.conf";
    PGHERD_CHECK(restore_patronis_copies());
    PGHERD_TRY(const bool has_base, is_there(base));
    if (!has_base) {
        // Before the first start, this is the file from initdb or a previous manager. pgherd's file includes
        // it.
        PGHERD_TRY(const auto original, read_if_there(conf));
        PGHERD_CHECK(write_file(host_.identity(), base, original.value_or("")));
    }
    const std::string& custom = host_.config().postgres.custom_conf;
    return parameters_in(custom.empty() ? base
                                        : (std::filesystem::path(host_.config_dir()) / custom).string());
}

// The memory of a virtual machine may vary while it runs, and that must not call for one restart after
// another.
std::int64_t Configuration::memory_share() {
    const std::int64_t percent = memory_percent(settings_.dynamic().document);
    if (percent > 0 && (memory_ == 0 || process_.gone())) memory_ = usable_memory();
    return memory_ * percent / 100;
}

Status Configuration::write_files() {
    PGHERD_TRY(const std::optional<int> major, data_version(host_.data_dir()));
    if (names_in_force_ != standby_names_) names_in_force_.reset();
    PGHERD_TRY(const Parameters included, prepare_included_file());
    const Parameters sized = sized_parameters(memory_share(), included);
    settings_.set_defaults(sized);
    RenderInput input = render_input();
    input.settings.parameters = upgrade::for_version(std::move(input.settings.parameters), major.value_or(0));
    const std::string conf = host_.config_dir() + "/postgresql.conf";
    const VolumeLimits limits = volume_limits(host_.data_dir());
    input.wal_volume = limits.wal_volume;
    const Parameters fitted =
        fitted_parameters(limits, host_.config().postgres.custom_conf.empty() ? included : Parameters{});
    // insert() leaves the user's own values as they are.
    input.settings.parameters.insert(fitted.begin(), fitted.end());
    const std::string auto_conf = host_.data_dir() + "/postgresql.auto.conf";
    PGHERD_TRY(const auto altered, read_if_there(auto_conf));
    // A tool that has restored a backup may have left its settings there for the recovery.
    const bool needed = restored_ && host_.config().bootstrap.custom_keep_existing_recovery_conf;
    if (altered && !needed) {
        const std::string kept = purge_auto_conf(*altered);
        PGHERD_CHECK(write_file(host_.identity(), auto_conf,
                                input.standby ? with_interruptible_commands(kept) : kept));
    }
    PGHERD_CHECK(passwords_.write_password_file());
    if (!settings_.dynamic().document.empty())
        PGHERD_CHECK(write_file(host_.identity(), dynamic_config_path(host_.data_dir()),
                                to_text(settings_.dynamic().document)));
    // A failover must not wait for a busy disk. The file is rewritten before each start.
    PGHERD_CHECK(write_file(host_.identity(), conf, postgresql_conf(input), 0600, Sync::later));
    // It only informs people, so the server also starts without it.
    (void)write_file(host_.identity(), std::filesystem::path(host_.data_dir()) / kParameterSourcesFile,
                     to_text(parameter_sources(input, settings_.dynamic(), sized, fitted)), 0600,
                     Sync::later);
    PGHERD_TRY(input.ldap_option_file, write_ldap_files(host_.identity(), host_.data_dir(),
                                                        ldap_files(settings_.dynamic().document)));
    return write_access_files(input);
}

// Patroni keeps copies of these files in the data directory, in case the configuration directory is
// ephemeral. They are stale once pgherd has run the instance.
Status Configuration::restore_patronis_copies() const {
    PGHERD_TRY(const bool has_settings, is_there(host_.config_dir() + "/postgresql.conf"));
    if (has_settings) return {};
    PGHERD_TRY(const bool has_run, is_there(kept_settings_path(host_.data_dir())));
    if (has_run) return {};
    for (const std::string name : {"/postgresql.base.conf", "/pg_hba.conf", "/pg_ident.conf"}) {
        const auto copy = read_file(host_.data_dir() + name + ".backup");
        if (!copy) continue;
        PGHERD_TRY(const bool there, is_there(host_.config_dir() + name));
        if (!there) PGHERD_CHECK(write_file(host_.identity(), host_.config_dir() + name, *copy));
    }
    return {};
}

// The user maintains the file if the configuration names another one, or has no lines for the existing one.
bool Configuration::belongs_to_users(const std::string& parameter, const std::string& file,
                                     const std::vector<std::string>& lines) const {
    if (settings_.in_effect().parameters.contains(parameter)) return true;
    if (!lines.empty()) return false;
    const auto text = read_file(host_.config_dir() + file);
    return text ? !is_written_here(*text) : text.error().code != ErrorCode::not_found;
}

bool Configuration::users_decide_who_logs_in() const {
    return belongs_to_users("hba_file", "/pg_hba.conf", settings_.in_effect().hba);
}

Status Configuration::write_access_files(const RenderInput& input) {
    const std::string hba = host_.config_dir() + "/pg_hba.conf";
    const std::string ident = host_.config_dir() + "/pg_ident.conf";
    if (restored_) PGHERD_CHECK(put_aside(hba));
    const bool ours = restored_ || !users_decide_who_logs_in();
    access_left_out_ = !ours && !(input.settings.access.empty() && input.settings.rules.empty());
    if (ours) PGHERD_CHECK(write_file(host_.identity(), hba, hba_conf(input)));
    if (!belongs_to_users("ident_file", "/pg_ident.conf", input.settings.ident))
        return write_file(host_.identity(), ident, ident_conf(input));
    if (input.settings.parameters.contains("ident_file")) return {};
    PGHERD_TRY(std::string users, read_file(ident));
    return write_file(host_.identity(), ident, completed_ident_conf(input, std::move(users)));
}

namespace {

std::string place_aside(const std::string& file) {
    return file + ".restored";
}

}  // namespace

// A restored backup has its own file, which applies again when the bootstrap is complete.
Status Configuration::put_aside(const std::string& file) const {
    PGHERD_TRY(const auto text, read_if_there(file));
    if (!text || is_written_here(*text)) return {};
    return write_file(host_.identity(), place_aside(file), *text);
}

Status Configuration::put_back_access_file() const {
    const std::string file = host_.config_dir() + "/pg_hba.conf";
    PGHERD_TRY(const auto text, read_if_there(place_aside(file)));
    if (!text) return {};
    PGHERD_CHECK(write_file(host_.identity(), file, *text));
    return remove_file(place_aside(file));
}

}  // namespace pgherd::postgres
