// What PostgreSQL writes into log files of its own (`logging_collector = on`), event by event.
//
// `log_destination` names up to three forms, each with a file of its own: `jsonlog`, `csvlog` and `stderr`,
// which is text for people. All become the same events here. Whoever follows the files hands over the bytes
// that it has read, and learns how many of them are the first event.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/time.h"

namespace pgherd::care {

enum class ServerLogForm { json, csv, plain };

struct ServerLogFile {
    ServerLogForm form = ServerLogForm::plain;
    std::string path;  // may be relative to the data directory
    friend bool operator==(const ServerLogFile&, const ServerLogFile&) = default;
};

// Of the files that `current_logfiles` in the data directory lists, the one that tells most.
std::optional<ServerLogFile> best_log_file(std::string_view current_logfiles);
// Beside `jsonlog` and `csvlog` PostgreSQL keeps a plain file for what others write: the commands that it
// runs, such as `archive_command`, and libraries. It is not in the list.
std::optional<ServerLogFile> side_log_file(std::string_view current_logfiles);

struct ServerLogEvent {
    std::optional<WallTime> time;  // nothing when the text has none, or a time zone that only has a name
    std::string severity;          // "LOG", "ERROR", "PANIC", …; empty when the text has none
    std::string text;
    // What else is known, by stable names: code, user, database, client, application, pid, backend, detail,
    // hint, context, query, statement.
    std::vector<std::pair<std::string_view, std::string>> fields;
};

// How many bytes the first event has, with its line end; 0 while a part of it is missing. `at_end`: the file
// ends with these bytes for now.
std::size_t first_event_size(ServerLogForm form, std::string_view bytes, bool at_end);
// Text that does not have its form becomes an event that has nothing but this text.
ServerLogEvent read_event(ServerLogForm form, std::string_view event);

}  // namespace pgherd::care
