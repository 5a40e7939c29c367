// Reads files in the format of postgresql.conf, as people and other programs write them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pgherd::postgres {

struct ConfLine {
    std::string name;   // in lower case
    std::string value;  // without its quotes and escapes
};

// Gives nothing for a comment or an empty line.
std::optional<ConfLine> parse_conf_line(std::string_view line);

struct ConfSetting {
    std::string value;
    std::string place;  // "FILE:LINE"
};

struct ConfFiles {
    std::map<std::string, ConfSetting> settings;  // of two lines for one name, the later one counts
    std::vector<std::string> faults;              // why PostgreSQL could not read all of the files

    // Adds the file and those that it includes.
    void read(const std::string& path, int depth = 0);
};

// The entries of a parameter such as unix_socket_directories, without their double quotes.
std::vector<std::string> directories_in(std::string_view list);

}  // namespace pgherd::postgres
