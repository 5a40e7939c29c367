// Wrong settings must not cost a server. They are found in two steps: before anything is written, the program
// of PostgreSQL reads the parameters as a configuration file, and those that it refuses are left out. What
// fails only at a start (more memory than there is, a library that is missing) is found by that start: then
// PostgreSQL gets back the settings with which it has run last. They are kept in the data directory, so a
// copy of it has those of its source.
#include "postgres/server/parameters.h"

#include <algorithm>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/json.h"
#include "postgres/host/datadir.h"
#include "postgres/server/archive.h"
#include "postgres/server/instance.h"
#include "postgres/server/overruled.h"
#include "postgres/upgrade/parameters.h"

namespace pgherd::postgres {

namespace {

std::string in_words(const Parameters& refused) {
    std::vector<std::string> parts;
    for (const auto& [name, why] : refused) parts.push_back(fmt::format("{}: {}", name, why));
    return join(parts, "; ");
}

}  // namespace

bool is_parameter_name(std::string_view name) {
    const auto letter = [](char c) { return c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
    const auto parts = split(name, '.');
    return parts.size() <= 2 && std::ranges::all_of(parts, [&](const std::string& part) {
               return !part.empty() && letter(part[0]) &&
                      std::ranges::all_of(part, [&](char c) { return letter(c) || is_digit(c); });
           });
}

Parameters complaints(std::string_view output, const Parameters& parameters) {
    static constexpr std::string_view kBeforeName = "parameter \"";
    Parameters found;
    std::string* reason = nullptr;
    for (const std::string& line : split(output, '\n')) {
        const auto colon = line.find(":  ");
        if (colon == std::string::npos) continue;
        const std::string_view kind = std::string_view(line).substr(0, colon);
        std::string_view text = std::string_view(line).substr(colon + 3);
        if (kind == "HINT" || kind == "DETAIL") {
            if (reason) *reason += fmt::format(" ({})", text);
            continue;
        }
        reason = nullptr;
        const auto at = text.find(kBeforeName);
        if (at == std::string_view::npos) continue;
        const auto rest = text.substr(at + kBeforeName.size());
        const std::string name = to_lower(rest.substr(0, rest.find('"')));
        if (!parameters.contains(name)) continue;
        reason = &found[name];
        *reason = text.starts_with("unrecognized") ? "this version of PostgreSQL has no such parameter"
                                                   : std::string(text);
    }
    return found;
}

Parameters read_at_start(std::string_view description) {
    Parameters found;
    for (const std::string& line : split(description, '\n'))
        if (const auto fields = split(line, '\t'); fields.size() > 1 && fields[1] == "postmaster")
            found.emplace(to_lower(fields[0]), "");
    return found;
}

std::string kept_settings_path(const std::string& data_dir) {
    return data_dir + "/pgherd.settings.json";
}

std::string kept_text(const UserSettings& settings) {
    return to_text(JsonObject{{"parameters", boost::json::value_from(settings.parameters)},
                              {"pg_hba", boost::json::value_from(settings.hba)},
                              {"access", boost::json::value_from(settings.access)},
                              {"pg_ident", boost::json::value_from(settings.ident)}});
}

Result<UserSettings> read_kept(std::string_view text) {
    PGHERD_TRY(const JsonObject document, parse_json_object(text));
    const auto read = [&](std::string_view key, auto& target) {
        const Json* value = document.if_contains(key);
        auto result =
            boost::json::try_value_to<std::remove_cvref_t<decltype(target)>>(value ? *value : Json(nullptr));
        if (result) target = std::move(*result);
        return result.has_value();
    };
    UserSettings settings;
    if (!read("parameters", settings.parameters) || !read("pg_hba", settings.hba) ||
        !read("pg_ident", settings.ident))
        return fail(ErrorCode::invalid, "these are not settings that were kept");
    static_cast<void>(read("access", settings.access));  // version 0.1 kept none
    return settings;
}

// Each round the program names all unknown parameters, or else all wrong values.
Async<Parameters> refused_by(Identity identity, std::string program, std::string file,
                             Parameters parameters) {
    Parameters refused;
    for (const auto& [name, value] : parameters)
        if (!is_parameter_name(name)) refused[name] = "no parameter can have this name";
    const TemporaryFile removed_at_the_end(file);
    while (true) {
        std::erase_if(parameters, [&](const auto& parameter) { return refused.contains(parameter.first); });
        if (parameters.empty()) co_return refused;
        PGHERD_CO_CHECK(write_file(identity, file, conf_lines(parameters)));
        // With -C the program prints a value and ends. What follows keeps its complaints readable, whatever
        // the file says of logging.
        PGHERD_CO_TRY(
            const ChildResult result,
            co_await run_child(identity,
                               {.argv = {program, "-D", "/", "--config-file=" + file, "-C", "port", "-c",
                                         "log_destination=stderr", "-c", "log_line_prefix=", "-c",
                                         "log_min_messages=warning", "-c", "log_error_verbosity=default"},
                                .environment = tool_environment(identity, {"LC_ALL=C"})},
                               after(std::chrono::seconds(10))));
        if (result.succeeded()) co_return refused;
        const Parameters found = complaints(result.output, parameters);
        if (found.empty()) co_return fail("cannot check parameters: postgres " + result.describe());
        refused.insert(found.begin(), found.end());
    }
}

Result<std::map<std::string, std::string>> refused_parameters(EventLoop& loop, const AgentConfig& config,
                                                              const DynamicConfig& dynamic) {
    PGHERD_TRY(const Identity identity, find_identity(config.postgres.run_as));
    PGHERD_TRY(const Binaries programs,
               find_binaries(config.postgres, data_version(config.postgres.data_dir).value_or(std::nullopt)));
    std::optional<Result<Parameters>> answer;
    Tasks tasks(loop.context());
    tasks.spawn([](auto question, std::optional<Result<Parameters>>& into)
                    -> asio::awaitable<void> {
        into = co_await std::move(question);
    }(refused_by(identity, programs.path("postgres"), fmt::format("/tmp/pgherd-check-{}.conf", ::getpid()),
                    upgrade::for_version(user_settings(config.postgres, dynamic).parameters,
                                         programs.major())),
                    answer));
    loop.run_until([&] { return answer.has_value(); }, std::chrono::minutes(1));
    if (!answer) return fail(ErrorCode::timeout, "PostgreSQL's program does not end");
    return std::move(*answer);
}

Async<Parameters> Instance::find_refused(Parameters parameters) {
    PGHERD_CO_TRY(const Binaries programs, binaries());
    co_return co_await refused_by(identity_, programs.path("postgres"),
                                  fmt::format("{}.check-{}.conf", data_dir(), ++checks_),
                                  upgrade::for_version(std::move(parameters), programs.major()));
}

Async<Parameters> Instance::check_parameters(std::map<std::string, std::string> parameters) {
    DynamicConfig config;
    config.parameters = std::move(parameters);
    co_return co_await find_refused(user_settings({}, config).parameters);
}

UserSettings Instance::wanted_settings() const {
    UserSettings wanted = user_settings(config_.postgres, wanted_.dynamic);
    add_archiving(config_, wanted_.dynamic, wanted.parameters);
    for (const auto& [name, why] : refused_) wanted.parameters.erase(name);
    return wanted;
}

const Instance::Setback* Instance::setback() const {
    return setback_ && setback_->wanted == wanted_settings() ? &*setback_ : nullptr;
}

UserSettings Instance::settings() const {
    return setback() ? setback_->instead : wanted_settings();
}

Async<void> Instance::leave_out_refused() {
    const Parameters wanted = user_settings(config_.postgres, wanted_.dynamic).parameters;
    if (wanted == checked_) co_return Status{};
    const auto refused = co_await find_refused(wanted);
    if (!refused) {
        log_.warning("parameters-not-checked", refused.error().message);
        co_return Status{};
    }
    if (!refused->empty() && *refused != refused_)
        log_.warning("parameters-refused",
                     "PostgreSQL runs without parameters that it refuses: " + in_words(*refused));
    refused_ = *refused;
    checked_ = wanted;
    co_return Status{};
}

std::map<std::string, std::string> Instance::not_in_force() const {
    auto result = refused_;
    result.merge(overruled_parameters(checked_));
    if (access_left_out_)
        result["pg_hba"] =
            "the users' `from` and tls.required need lines in it, but it is a file of your own";
    if (setback())
        for (const auto& name : setback_->differences()) result[name] = setback_->why;
    return result;
}

std::vector<std::string> Instance::Setback::differences() const {
    std::vector<std::string> names;
    for (const auto& [name, value] : wanted.parameters)
        if (const auto found = instead.parameters.find(name);
            found == instead.parameters.end() || found->second != value)
            names.push_back(name);
    for (const auto& [name, value] : instead.parameters)
        if (!wanted.parameters.contains(name)) names.push_back(name);
    if (wanted.hba != instead.hba || wanted.access != instead.access) names.emplace_back("pg_hba");
    if (wanted.ident != instead.ident) names.emplace_back("pg_ident");
    return names;
}

Async<bool> Instance::go_back(bool everything, std::string why) {
    const auto text = read_file(kept_settings_path(data_dir()));
    if (!text) co_return false;
    PGHERD_CO_TRY(const UserSettings kept, read_kept(*text));
    Setback setback{.wanted = wanted_settings(), .instead = kept, .why = std::move(why)};
    if (!everything) {
        std::string description;
        PGHERD_CO_TRY(const Binaries programs, binaries());
        PGHERD_CO_TRY(const ChildResult result,
                      co_await run_child(
                          identity_,
                          {.argv = {programs.path("postgres"), "--describe-config"},
                           .environment = tool_environment(identity_, {"LC_ALL=C"}),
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
    if (setback.instead == settings()) co_return false;
    setback_ = std::move(setback);
    log_.error(
        "settings-taken-back",
        fmt::format("PostgreSQL gets back its former {}, as it does not start with the new settings: {}",
                    join(setback_->differences(), ", "), setback_->why));
    co_return true;
}

// What was copied from another member are the settings of that one.
Status Instance::forget_kept_settings() const {
    return remove_file(kept_settings_path(data_dir()));
}

Status Instance::keep_settings() const {
    return write_file(identity_, kept_settings_path(data_dir()), kept_text(settings()));
}

}  // namespace pgherd::postgres
