#include "agent/main/found_upstream.h"

#include <map>
#include <string>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/conf_file.h"
#include "postgres/sql/connection.h"

namespace pgherd::app {

Upstream found_upstream(const PostgresConfig& config) {
    if (!read_file(config.data_dir + "/standby.signal")) return {};
    const std::string& directory = config.config_dir.empty() ? config.data_dir : config.config_dir;
    std::map<std::string, std::string> settings;
    for (const std::string& file :
         {directory + "/postgresql.conf", config.data_dir + "/postgresql.auto.conf"})
        for (const std::string& line : split(read_file(file).value_or(""), '\n'))
            if (auto setting = postgres::parse_conf_line(line)) settings[setting->name] = setting->value;
    auto to =
        sql::parse_connection_string(settings["primary_conninfo"]).value_or(sql::ConnectionParameters{});
    return {.host = to["host"].empty() ? to["hostaddr"] : to["host"],
            .port = static_cast<std::uint16_t>(parse_uint(to["port"]).value_or(5432)),
            .slot = settings["primary_slot_name"]};
}

}  // namespace pgherd::app
