#include "agent/main/found_upstream.h"

#include <algorithm>
#include <map>
#include <string>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/sql/connection.h"

namespace pgherd::app {

namespace {

// What follows the name in a line of postgresql.conf.
std::string setting_value(std::string_view text) {
    text = trim(text);
    if (text.starts_with('=')) text = trim(text.substr(1));
    if (!text.starts_with('\'')) return std::string(text.substr(0, text.find_first_of(" \t#")));
    std::string value;
    for (std::size_t i = 1; i < text.size(); ++i) {
        const bool escapes = i + 1 < text.size() && (text[i] == '\\' || text.substr(i, 2) == "''");
        if (!escapes && text[i] == '\'') break;
        value += text[escapes ? ++i : i];
    }
    return value;
}

}  // namespace

Upstream found_upstream(const PostgresConfig& config) {
    if (!read_file(config.data_dir + "/standby.signal")) return {};
    const std::string& directory = config.config_dir.empty() ? config.data_dir : config.config_dir;
    std::map<std::string, std::string> settings;
    for (const std::string& file :
         {directory + "/postgresql.conf", config.data_dir + "/postgresql.auto.conf"})
        for (const std::string& whole : split(read_file(file).value_or(""), '\n')) {
            const std::string_view line = trim(whole);
            const auto end = std::min(line.find_first_of("= \t"), line.size());
            settings[to_lower(line.substr(0, end))] = setting_value(line.substr(end));
        }
    auto to =
        sql::parse_connection_string(settings["primary_conninfo"]).value_or(sql::ConnectionParameters{});
    return {.host = to["host"].empty() ? to["hostaddr"] : to["host"],
            .port = static_cast<std::uint16_t>(parse_uint(to["port"]).value_or(5432)),
            .slot = settings["primary_slot_name"]};
}

}  // namespace pgherd::app
