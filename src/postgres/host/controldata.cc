#include "postgres/host/controldata.h"

#include <cstring>
#include <map>
#include <string>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/child.h"

namespace pgherd::postgres {

namespace {

const std::map<std::string_view, ControlState> kStates = {
    {"starting up", ControlState::starting_up},
    {"shut down", ControlState::shut_down},
    {"shut down in recovery", ControlState::shut_down_in_recovery},
    {"shutting down", ControlState::shutting_down},
    {"in crash recovery", ControlState::in_crash_recovery},
    {"in archive recovery", ControlState::in_archive_recovery},
    {"in production", ControlState::in_production},
};

// The labels in the output of pg_controldata, and the settings that they stand for.
const std::map<std::string_view, std::string> kLimits = {
    {"max_connections setting", "max_connections"},
    {"max_worker_processes setting", "max_worker_processes"},
    {"max_wal_senders setting", "max_wal_senders"},
    {"max_prepared_xacts setting", "max_prepared_transactions"},
    {"max_locks_per_xact setting", "max_locks_per_transaction"},
};

using Fields = std::map<std::string, std::string, std::less<>>;

Fields fields_of(std::string_view text) {
    Fields fields;
    for (const auto& line : split(text, '\n')) {
        const auto colon = line.find(": ");
        if (colon != std::string::npos)
            fields.emplace(line.substr(0, colon), trim(std::string_view(line).substr(colon + 1)));
    }
    return fields;
}

Result<std::string> field(const Fields& fields, std::string_view label) {
    const auto found = fields.find(label);
    if (found == fields.end())
        return fail(fmt::format("cannot parse pg_controldata output: missing line \"{}\"", label));
    return found->second;
}

Result<Lsn> lsn_field(const Fields& fields, std::string_view label) {
    PGHERD_TRY(const std::string text, field(fields, label));
    return parse_lsn(text);
}

Result<Timeline> timeline_field(const Fields& fields, std::string_view label) {
    PGHERD_TRY(const std::string text, field(fields, label));
    PGHERD_TRY(const std::uint64_t number, parse_uint(text));
    return Timeline{static_cast<std::uint32_t>(number)};
}

// Reads one of the first fields of pg_control, whose offsets are the same in every version.
template <class Number>
std::optional<Number> control_field(const std::string& data_dir, std::size_t offset) {
    Number value = 0;
    const auto content = read_file(data_dir + "/global/pg_control");
    if (!content || content->size() < offset + sizeof value) return std::nullopt;
    std::memcpy(&value, &(*content)[offset], sizeof value);
    return value;
}

}  // namespace

Result<ControlData> parse_controldata(std::string_view text) {
    const Fields fields = fields_of(text);
    ControlData data;
    PGHERD_TRY(const std::string system_id, field(fields, "Database system identifier"));
    PGHERD_TRY(const std::uint64_t number, parse_uint(system_id));
    data.system_id = SystemId(number);
    PGHERD_TRY(const std::string state, field(fields, "Database cluster state"));
    const auto known = kStates.find(state);
    if (known == kStates.end())
        return fail(
            fmt::format("cannot parse pg_controldata output: unrecognized cluster state \"{}\"", state));
    data.state = known->second;
    PGHERD_TRY(data.timeline, timeline_field(fields, "Latest checkpoint's TimeLineID"));
    PGHERD_TRY(data.checkpoint, lsn_field(fields, "Latest checkpoint location"));
    PGHERD_TRY(data.redo, lsn_field(fields, "Latest checkpoint's REDO location"));
    PGHERD_TRY(data.min_recovery_end, lsn_field(fields, "Minimum recovery ending location"));
    PGHERD_TRY(data.min_recovery_timeline, timeline_field(fields, "Min recovery ending loc's timeline"));
    const std::string next = field(fields, "Latest checkpoint's NextXID").value_or("");
    data.next_transaction = static_cast<std::uint32_t>(parse_uint(split(next, ':').back()).value_or(0));
    PGHERD_TRY(const std::string checksums, field(fields, "Data page checksum version"));
    data.checksums = checksums != "0";
    PGHERD_TRY(const std::string hints, field(fields, "wal_log_hints setting"));
    data.wal_log_hints = hints == "on";
    for (const auto& [label, name] : kLimits)
        if (const auto value = field(fields, label)) data.limits[name] = *value;
    return data;
}

Async<ControlData> read_controldata(const Identity& identity, const Binaries& programs, std::string directory,
                                    Duration timeout, std::vector<std::string> environment) {
    environment.insert(environment.end(), {"LC_ALL=C", "LANGUAGE=C"});
    PGHERD_CO_TRY(const ChildResult result,
                  co_await run_child(identity,
                                     {.argv = {programs.path("pg_controldata"), directory},
                                      .environment = tool_environment(identity, environment)},
                                     after(timeout)));
    if (!result.succeeded())
        co_return fail(
            fmt::format("cannot read pg_control in {}: pg_controldata {}", directory, result.describe()));
    co_return parse_controldata(result.output);
}

// pg_control begins with the system identifier.
std::optional<SystemId> control_system_id(const std::string& data_dir) {
    return control_field<std::uint64_t>(data_dir, 0).transform([](std::uint64_t id) { return SystemId(id); });
}

// The state follows the system identifier and two version numbers. Its values are those of ControlState.
std::optional<ControlState> control_state(const std::string& data_dir) {
    const auto state = control_field<std::uint32_t>(data_dir, 16);
    if (!state || *state >= kStates.size()) return std::nullopt;
    return static_cast<ControlState>(*state);
}

std::optional<Lsn> control_checkpoint(const std::string& data_dir) {
    const auto checkpoint = control_field<std::uint64_t>(data_dir, 32);
    if (!checkpoint) return std::nullopt;
    return Lsn{*checkpoint};
}

}  // namespace pgherd::postgres
