#include "steward/policy/server_log.h"

#include <algorithm>
#include <array>

#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::care {
namespace {

// Where the forms keep what we know by our own names. Columns of csvlog count from 0.
struct Field {
    std::string_view name;
    std::string_view json;
    std::size_t column;
};
constexpr Field kTime{"", "timestamp", 0};
constexpr Field kSeverity{"", "error_severity", 11};
constexpr Field kMessage{"", "message", 13};
constexpr std::array kFields{
    Field{"code", "state_code", 12},
    Field{"user", "user", 1},
    Field{"database", "dbname", 2},
    Field{"client", "remote_host", 4},
    Field{"application", "application_name", 22},
    Field{"pid", "pid", 3},
    Field{"backend", "backend_type", 23},
    Field{"detail", "detail", 14},
    Field{"hint", "hint", 15},
    Field{"context", "context", 18},
    Field{"query", "internal_query", 16},
    Field{"statement", "statement", 19},
};

// Lines of the plain form that go on with the event before them.
struct Continuation {
    std::string_view word;
    std::string_view field;  // none: nobody needs it
};
constexpr std::array kContinuations{
    Continuation{"DETAIL", "detail"},       Continuation{"HINT", "hint"},
    Continuation{"QUERY", "query"},         Continuation{"CONTEXT", "context"},
    Continuation{"STATEMENT", "statement"}, Continuation{"LOCATION", ""},
    Continuation{"BACKTRACE", ""},
};
constexpr std::array<std::string_view, 13> kSeverities{"LOG",    "ERROR",  "FATAL",  "PANIC",  "WARNING",
                                                       "NOTICE", "INFO",   "DEBUG1", "DEBUG2", "DEBUG3",
                                                       "DEBUG4", "DEBUG5", "DEBUG"};

constexpr std::string_view kSuccess = "00000";  // the code of events that are no error

bool is_severity(std::string_view word) {
    return std::ranges::contains(kSeverities, word);
}
const Continuation* continuation(std::string_view word) {
    const auto* found = std::ranges::find(kContinuations, word, &Continuation::word);
    return found == kContinuations.end() ? nullptr : found;
}

// "2026-12-18 16:37:59.383 UTC". PostgreSQL writes zones that have no name as numbers ("+03").
std::optional<WallTime> time_of(std::string_view text) {
    const std::size_t blank = text.rfind(' ');
    if (blank == std::string_view::npos) return std::nullopt;
    const std::string_view zone = text.substr(blank + 1);
    const bool utc = zone == "UTC" || zone == "GMT";
    const auto time = parse_iso(std::string(text.substr(0, blank)) + (utc ? "Z" : std::string(zone)));
    return time ? std::optional(*time) : std::nullopt;
}

// Gives the text of a field, or nothing.
template <class Find>
ServerLogEvent event_from(const Find& find) {
    ServerLogEvent event{
        .time = time_of(find(kTime)), .severity = find(kSeverity), .text = find(kMessage), .fields = {}};
    for (const Field& field : kFields)
        if (std::string text = find(field); !text.empty() && text != kSuccess)
            event.fields.emplace_back(field.name, std::move(text));
    return event;
}

ServerLogEvent only_text(std::string_view text) {
    return {.time = std::nullopt, .severity = "", .text = std::string(trim(text)), .fields = {}};
}

ServerLogEvent read_json(std::string_view text) {
    const auto object = parse_json_object(text);
    if (!object || !object->contains(kMessage.json)) return only_text(text);
    return event_from([&](const Field& field) -> std::string {
        const Json* value = object->if_contains(field.json);
        if (value == nullptr || value->is_null()) return "";
        return value->is_string() ? std::string(value->get_string()) : to_text(*value);
    });
}

// A quote inside of quotes is written twice.
std::vector<std::string> columns_of(std::string_view line) {
    std::vector<std::string> columns(1);
    bool quoted = false;
    for (std::size_t i = 0; i < line.size(); ++i) {
        if (line[i] == '"') {
            const bool twice = quoted && line.substr(i + 1).starts_with('"');
            if (twice) columns.back() += line[++i];
            quoted = quoted == twice;
        } else if (line[i] == ',' && !quoted) {
            columns.emplace_back();
        } else {
            columns.back() += line[i];
        }
    }
    return columns;
}

ServerLogEvent read_csv(std::string_view text) {
    const std::vector<std::string> columns = columns_of(trim(text));
    if (columns.size() <= kFields.back().column) return only_text(text);
    return event_from([&](const Field& field) -> std::string {
        if (field.column >= columns.size()) return "";
        const std::string& value = columns[field.column];
        // The address comes with the port.
        return field.name == "client" ? value.substr(0, value.rfind(':')) : value;
    });
}

// Where a word that begins a message stands in a line, after whatever `log_line_prefix` puts before it.
struct Mark {
    std::size_t begin = std::string_view::npos;
    std::string_view word;
    std::string_view message(std::string_view line) const { return line.substr(begin + word.size() + 3); }
};
Mark mark_of(std::string_view line) {
    for (std::size_t colon = line.find(":  "); colon != std::string_view::npos;
         colon = line.find(":  ", colon + 1)) {
        std::size_t begin = colon;
        while (begin > 0 && ((line[begin - 1] >= 'A' && line[begin - 1] <= 'Z') || is_digit(line[begin - 1])))
            --begin;
        const std::string_view word = line.substr(begin, colon - begin);
        if (is_severity(word) || continuation(word)) return {begin, word};
    }
    return {};
}

bool goes_on(std::string_view line) {
    return line.starts_with('\t') || continuation(mark_of(line).word);
}

std::string_view line_at(std::string_view bytes, std::size_t begin) {
    return bytes.substr(begin, bytes.find('\n', begin) - begin);
}

// "2026-12-18 16:37:59.383 UTC [7001] ", which is `%m [%p] `, says when and who; any other prefix is kept
// whole.
void read_prefix(std::string_view prefix, ServerLogEvent& event) {
    prefix = trim(prefix);
    const std::size_t bracket = prefix.find(" [");
    if (bracket != std::string_view::npos && prefix.ends_with(']')) {
        const std::string_view pid = prefix.substr(bracket + 2, prefix.size() - bracket - 3);
        event.time = time_of(prefix.substr(0, bracket));
        if (event.time && std::ranges::all_of(pid, is_digit)) {
            event.fields.emplace_back("pid", pid);
            return;
        }
    }
    if (!prefix.empty()) event.fields.emplace_back("prefix", prefix);
}

ServerLogEvent read_plain(std::string_view text) {
    ServerLogEvent event;
    std::string ignored;
    std::string* target = &event.text;
    for (std::size_t at = 0; at < text.size();) {
        const std::string_view line = line_at(text, at);
        const Mark mark = mark_of(line);
        const Continuation* more = continuation(mark.word);
        if (at > 0 && line.starts_with('\t')) {
            *target += '\n';
            *target += line.substr(1);
        } else if (mark.word.empty()) {
            *target = line;
        } else if (more == nullptr) {
            event.severity = mark.word;
            event.text = mark.message(line);
            read_prefix(line.substr(0, mark.begin), event);
        } else if (more->field.empty()) {
            target = &ignored;
        } else {
            target = &event.fields.emplace_back(more->field, mark.message(line)).second;
        }
        at += line.size() + 1;
    }
    return event;
}

}  // namespace

std::optional<ServerLogFile> best_log_file(std::string_view current_logfiles) {
    constexpr std::array<std::pair<std::string_view, ServerLogForm>, 3> kForms{
        {{"jsonlog ", ServerLogForm::json},
         {"csvlog ", ServerLogForm::csv},
         {"stderr ", ServerLogForm::plain}}};
    const std::vector<std::string> lines = split(current_logfiles, '\n');
    for (const auto& [word, form] : kForms)
        for (const std::string& line : lines)
            if (line.starts_with(word)) return ServerLogFile{form, line.substr(word.size())};
    return std::nullopt;
}

std::optional<ServerLogFile> side_log_file(std::string_view current_logfiles) {
    const std::optional<ServerLogFile> best = best_log_file(current_logfiles);
    if (!best || best->form == ServerLogForm::plain ||
        ("\n" + std::string(current_logfiles)).contains("\nstderr "))
        return std::nullopt;
    return ServerLogFile{ServerLogForm::plain, best->path.substr(0, best->path.rfind('.')) + ".log"};
}

std::size_t first_event_size(ServerLogForm form, std::string_view bytes, bool at_end) {
    // In csvlog a line end between quotes belongs to the text. The rest of an event that was too long to be
    // read whole does not begin with a date, and its quotes say nothing.
    const bool has_quotes = form == ServerLogForm::csv && !bytes.empty() && is_digit(bytes.front());
    bool quoted = false;
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        if (has_quotes && bytes[at] == '"') quoted = !quoted;
        if (bytes[at] != '\n' || quoted) continue;
        const std::size_t next = at + 1;
        if (form != ServerLogForm::plain) return next;
        if (next == bytes.size()) return at_end ? next : 0;
        // PostgreSQL writes all lines of an event at once, but only a part of them may have been read.
        if (!at_end && !bytes.substr(next).contains('\n')) return 0;
        if (!goes_on(line_at(bytes, next))) return next;
    }
    return 0;
}

ServerLogEvent read_event(ServerLogForm form, std::string_view event) {
    if (form == ServerLogForm::json) return read_json(event);
    return form == ServerLogForm::csv ? read_csv(event) : read_plain(event);
}

}  // namespace pgherd::care
