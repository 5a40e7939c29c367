#include "steward/import_plan/settings.h"

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

// The stored values of these are lists of identifiers, and each must become a literal of its own.
constexpr auto kQuotedLists = std::to_array<std::string_view>(
    {"search_path", "temp_tablespaces", "session_preload_libraries", "local_preload_libraries"});

std::vector<std::string> list_items(std::string_view list) {
    std::vector<std::string> items(1);
    bool quoted = false;
    for (std::size_t at = 0; at < list.size(); ++at) {
        const char c = list[at];
        if (quoted && list.substr(at).starts_with("\"\""))
            items.back() += list[at++];
        else if (c == '"')
            quoted = !quoted;
        else if (!quoted && c == ',')
            items.emplace_back();
        else if (quoted || c != ' ')
            items.back() += c;
    }
    return items;
}

}  // namespace

std::string setting_name(const std::string& entry) {
    return entry.substr(0, entry.find('='));
}

std::string with_setting(std::string_view alter, const std::string& entry) {
    const std::string name = setting_name(entry);
    const std::string value = entry.substr(entry.find('=') + 1);
    // Here '' would be a library without a name, with which each login fails.
    if (value.empty() && name.ends_with("_preload_libraries"))
        return fmt::format("SELECT set_config({}, '', false); {} SET {} FROM CURRENT", quote_literal(name),
                           alter, quote_identifier(name));
    std::vector<std::string> values =
        std::ranges::count(kQuotedLists, name) > 0 ? list_items(value) : std::vector{value};
    for (std::string& one : values) one = quote_literal(one);
    return fmt::format("{} SET {} = {}", alter, quote_identifier(name), join(values, ", "));
}

std::string library_check(const std::string& entry) {
    const std::size_t sign = entry.find('=');
    if (!entry.substr(0, sign).ends_with("_preload_libraries")) return {};
    std::string checks;
    for (std::string library : list_items(entry.substr(sign + 1))) {
        if (library.empty()) continue;
        if (library.starts_with("$libdir/")) library.erase(0, library.find('/') + 1);
        if (entry.starts_with("local") && !library.contains('/')) library.insert(0, "plugins/");
        checks += fmt::format("SELECT pg_stat_file({} || {}) FROM pg_config WHERE name = 'PKGLIBDIR';",
                              library.starts_with('/') ? "''" : "setting || '/'",
                              quote_literal(library.ends_with(".so") ? library : library + ".so"));
    }
    return checks;
}

}  // namespace pgherd::importing
