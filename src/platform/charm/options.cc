#include "platform/charm/options.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "platform/charm/options_table.h"

namespace pgherd::charm {
namespace {

constexpr std::string_view kAuto = "auto";
// Every member keeps a slot, and new ones copy over two connections.
constexpr std::string_view kMostSenders = "25";

std::string with_dashes(std::string_view name) {
    std::string out(name);
    std::ranges::replace(out, '_', '-');
    return out;
}

std::string plain_text(const Json& value) {
    if (value.is_string()) return std::string(value.get_string());
    if (value.is_null()) return {};
    return to_text(value);
}

std::string_view type_name(Type type) {
    switch (type) {
        case Type::number: return "int";
        case Type::decimal: return "float";
        case Type::flag: return "boolean";
        case Type::secret: return "secret";
        case Type::text: break;
    }
    return "string";
}

std::string parameter_of(const Option& option) {
    if (!option.parameter.empty()) return std::string(option.parameter);
    return std::string(option.name.substr(option.name.find('_') + 1));
}

// What would be right, for people.
std::string describe_allowed(const Option& option) {
    if (const auto dots = option.allowed.find(".."); dots != std::string_view::npos) {
        const auto most = option.allowed.substr(dots + 2);
        if (most == "1e308") return fmt::format("{} or more", option.allowed.substr(0, dots));
        return fmt::format("{} to {}", option.allowed.substr(0, dots), most);
    }
    return join(split(option.allowed, '|'), ", ");
}

bool is_allowed(const Option& option, const std::string& value) {
    if (option.allowed.empty()) return true;
    const auto dots = option.allowed.find("..");
    if (dots == std::string_view::npos) {
        const auto words = split(option.allowed, '|');
        return std::ranges::contains(words, value);
    }
    const auto number = [](std::string_view text) { return std::strtod(std::string(text).c_str(), nullptr); };
    return number(value) >= number(option.allowed.substr(0, dots)) &&
           number(value) <= number(option.allowed.substr(dots + 2));
}

// 2 and 2.0 are the same number.
bool same_value(const Option& option, const std::string& a, std::string_view b) {
    if (a == b) return true;
    if (option.type != Type::decimal && option.type != Type::number) return false;
    return !b.empty() && std::strtod(a.c_str(), nullptr) == std::strtod(std::string(b).c_str(), nullptr);
}

std::string description_of(const Option& option) {
    std::string text = option.meaning.empty()
                           ? fmt::format("The PostgreSQL parameter {}.", parameter_of(option))
                           : std::string(option.meaning);
    if (!option.allowed.empty()) text += fmt::format(" Allowed: {}.", describe_allowed(option));
    return text;
}

std::string yaml_value(const Option& option) {
    return option.type == Type::text ? fmt::format("\"{}\"", option.usual) : std::string(option.usual);
}

void write_entry(std::string& out, std::string_view name, std::string_view type, std::string_view usual,
                 std::string_view description) {
    out += fmt::format("  {}:\n    type: {}\n", name, type);
    if (!usual.empty()) out += fmt::format("    default: {}\n", usual);
    out += fmt::format("    description: \"{}\"\n", description);
    if (name.find('_') == std::string_view::npos) return;
    out += fmt::format(
        "  {}:\n    type: {}\n    description: Alias for {}. It takes precedence if both are set.\n",
        with_dashes(name), type, name);
}

}  // namespace

std::string config_yaml() {
    std::string out = "options:\n";
    for (const Option& option : kOptions)
        write_entry(out, option.name, type_name(option.type), option.usual.empty() ? "" : yaml_value(option),
                    description_of(option));
    for (const Plugin& plugin : kPlugins)
        write_entry(out, fmt::format("plugin_{}_enable", plugin.name), "boolean",
                    plugin.usual ? "true" : "false",
                    fmt::format("Enables the extension {} in the databases of relations.",
                                plugin.extensions.empty() ? plugin.name : plugin.extensions));
    return out;
}

std::string Options::text(std::string_view name) const {
    const Json* value = name.contains('_') ? config_.if_contains(with_dashes(name)) : nullptr;
    if (!value || value->is_null()) value = config_.if_contains(name);
    return value ? plain_text(*value) : std::string();
}

bool Options::is_usual(std::string_view name) const {
    const Option* option = std::ranges::find(kOptions, name, &Option::name);
    return option != std::end(kOptions) && same_value(*option, text(name), option->usual);
}

int Options::postgres() const {
    return static_cast<int>(parse_int(text("postgres")).value_or(0));
}

Result<std::map<std::string, std::string>> Options::parameters() const {
    std::map<std::string, std::string> parameters{{"max_wal_senders", std::string(kMostSenders)},
                                                  {"max_replication_slots", std::string(kMostSenders)}};
    for (const Option& option : kOptions) {
        const std::string value = text(option.name);
        if (value.empty()) continue;
        const bool usual = same_value(option, value, option.usual);
        if (usual && !option.always) continue;
        if (!usual && !is_allowed(option, value))
            return invalid(fmt::format("option \"{}\": expected {}, got \"{}\"", option.name,
                                       describe_allowed(option), value));
        if (option.parameter == "-") continue;
        parameters[parameter_of(option)] =
            option.type == Type::flag ? (value == "true" ? "on" : "off") : value;
    }
    for (const std::string_view name :
         {"max_worker_processes", "max_parallel_workers", "max_parallel_maintenance_workers",
          "max_logical_replication_workers", "max_sync_workers_per_subscription"}) {
        const std::string value = text(fmt::format("cpu_{}", name));
        if (value.empty() || value == kAuto) continue;
        const auto number = parse_int(value);
        if (!number || *number < 2)
            return invalid(fmt::format(
                "option \"cpu_{}\": expected auto or a number of at least 2, got \"{}\"", name, value));
        parameters[std::string(name)] = value;
    }
    std::vector<std::string> libraries;
    if (flag("plugin_audit_enable")) {
        libraries.emplace_back("pgaudit");
        parameters["pgaudit.log"] = "role,ddl,misc,misc_set";
        parameters["pgaudit.log_client"] = parameters["pgaudit.log_parameter"] = "off";
    }
    if (flag("plugin_pg_stat_statements_enable")) libraries.emplace_back("pg_stat_statements");
    if (!libraries.empty()) parameters["shared_preload_libraries"] = join(libraries, ",");
    return parameters;
}

std::vector<std::string> Options::extensions() const {
    std::vector<std::string> extensions;
    for (const Plugin& plugin : kPlugins) {
        if (!flag(fmt::format("plugin_{}_enable", plugin.name))) continue;
        for (std::string& name : split(plugin.extensions.empty() ? plugin.name : plugin.extensions, ' '))
            extensions.push_back(std::move(name));
    }
    return extensions;
}

}  // namespace pgherd::charm
