#include "postgres/server/settings.h"

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/child.h"
#include "postgres/host/conf_file.h"
#include "postgres/server/archive.h"
#include "postgres/server/overruled.h"
#include "postgres/server/parameters.h"
#include "postgres/server/rendering.h"
#include "postgres/upgrade/parameters.h"

namespace pgherd::postgres {

namespace {

std::string in_words(const Parameters& refused) {
    std::vector<std::string> parts;
    for (const auto& [name, why] : refused) parts.push_back(fmt::format("{}: {}", name, why));
    return join(parts, "; ");
}

}  // namespace

Settings::Settings(Log& log, const Host& host) : log_(log), host_(host) {}

std::vector<std::string> Settings::Setback::differences() const {
    std::vector<std::string> names;
    for (const auto& [name, value] : wanted.parameters)
        if (const auto found = instead.parameters.find(name);
            found == instead.parameters.end() || found->second != value)
            names.push_back(name);
    for (const auto& [name, value] : instead.parameters)
        if (!wanted.parameters.contains(name)) names.push_back(name);
    if (wanted.hba != instead.hba || wanted.access != instead.access || wanted.rules != instead.rules)
        names.emplace_back("pg_hba");
    if (wanted.ident != instead.ident) names.emplace_back("pg_ident");
    return names;
}

UserSettings Settings::wanted_settings() const {
    UserSettings wanted = user_settings(host_.config().postgres, dynamic_);
    add_archiving(host_.config(), dynamic_, wanted.parameters);
    for (const auto& [name, why] : refused_) wanted.parameters.erase(name);
    wanted.parameters.insert(defaults_.begin(), defaults_.end());
    return wanted;
}

const Settings::Setback* Settings::setback() const {
    return setback_ && setback_->wanted == wanted_settings() ? &*setback_ : nullptr;
}

UserSettings Settings::in_effect() const {
    return setback() ? setback_->instead : wanted_settings();
}

std::string Settings::socket_dir() const {
    if (!host_.config().postgres.socket_dir.empty())
        return host_.socket_path(host_.config().postgres.socket_dir);
    const Parameters shared = in_effect().parameters;
    if (const auto list = shared.find("unix_socket_directories");
        list != shared.end() && !list->second.empty())
        return host_.socket_path(directories_in(list->second).front());
    return may_write(host_.identity(), "/var/run/postgresql") ? "/var/run/postgresql" : "/tmp";
}

std::map<std::string, std::string> Settings::not_in_force(bool access_left_out) const {
    auto result = refused_;
    result.merge(overruled_parameters(checked_));
    if (access_left_out)
        result["pg_hba"] =
            "the spec's `pg_hba`, `from` and tls.required need entries in it, but the file is not managed by "
            "pgherd";
    if (setback())
        for (const auto& name : setback_->differences()) result[name] = setback_->why;
    return result;
}

Async<Parameters> Settings::find_refused(Parameters parameters) {
    PGHERD_CO_TRY(const Binaries programs, host_.binaries());
    co_return co_await refused_by(host_.identity(), programs.path("postgres"),
                                  fmt::format("{}.check-{}.conf", host_.data_dir(), ++checks_),
                                  upgrade::for_version(std::move(parameters), programs.major()));
}

Async<Parameters> Settings::check_parameters(std::map<std::string, std::string> parameters) {
    DynamicConfig config;
    config.parameters = std::move(parameters);
    co_return co_await find_refused(user_settings({}, config).parameters);
}

Async<void> Settings::leave_out_refused() {
    const Parameters wanted = user_settings(host_.config().postgres, dynamic_).parameters;
    if (wanted == checked_) co_return Status{};
    const auto refused = co_await find_refused(wanted);
    if (!refused) {
        log_.warning("parameters-not-checked", refused.error().message);
        co_return Status{};
    }
    if (!refused->empty() && *refused != refused_)
        log_.warning("parameters-refused",
                     "ignoring parameters that PostgreSQL rejects: " + in_words(*refused));
    refused_ = *refused;
    checked_ = wanted;
    co_return Status{};
}

Status Settings::keep_settings() const {
    return write_file(host_.identity(), kept_settings_path(host_.data_dir()), kept_text(in_effect()));
}

std::string dynamic_config_path(const std::string& data_dir) {
    return data_dir + "/patroni.dynamic.json";
}

// A copied data directory holds the settings of its source.
Status Settings::forget_kept_settings() const {
    // The source may be another cluster, whose configuration must not fill this one's store.
    PGHERD_CHECK(remove_file(dynamic_config_path(host_.data_dir())));
    return remove_file(kept_settings_path(host_.data_dir()));
}

Async<bool> Settings::go_back(bool everything, std::string why) {
    const auto text = read_file(kept_settings_path(host_.data_dir()));
    if (!text) co_return false;
    PGHERD_CO_TRY(const UserSettings kept, read_kept(*text));
    Setback setback{.wanted = wanted_settings(), .instead = kept, .why = std::move(why)};
    if (!everything) {
        std::string description;
        PGHERD_CO_TRY(const Binaries programs, host_.binaries());
        PGHERD_CO_TRY(const ChildResult result,
                      co_await run_child(
                          host_.identity(),
                          {.argv = {programs.path("postgres"), "--describe-config"},
                           .environment = tool_environment(host_.identity(), {"LC_ALL=C"}),
                           .on_output = [&description](std::string_view piece) { description += piece; }},
                          after(std::chrono::seconds(10))));
        if (!result.succeeded()) co_return false;
        setback.instead = setback.wanted;
        for (const auto& [name, unused] : read_at_start(description)) {
            setback.instead.parameters.erase(name);
            if (const auto found = kept.parameters.find(name); found != kept.parameters.end())
                setback.instead.parameters.insert(*found);
        }
    }
    if (setback.instead == in_effect()) co_return false;
    setback_ = std::move(setback);
    log_.error("settings-taken-back",
               fmt::format("reverting {} because PostgreSQL does not start with the new settings: {}",
                           join(setback_->differences(), ", "), setback_->why));
    co_return true;
}

}  // namespace pgherd::postgres
