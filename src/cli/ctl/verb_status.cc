// status: what each member's agent needs a person for, and what its steward says of databases, users, the
// pooler, certificates, disks, …

#include "cli/ctl/duty_lines.h"
#include "cli/ctl/verb.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::ctl {
namespace {

constexpr Duration kMemberPatience = std::chrono::seconds(3);  // for each member

// "2026-01-02T03:04:05.678+00:00" without the fraction.
std::string to_seconds(const std::string& time) {
    const auto parsed = parse_iso(time);
    return parsed ? to_iso(std::chrono::floor<std::chrono::seconds>(*parsed)) : time;
}

// What one member's steward says; a single row without a duty if it says nothing.
std::vector<DutySeen> ask_steward(Context& context, const Member& member) {
    const std::string& name = member.name.text();
    const auto answer = context.remote.call(
        member, {.method = "GET", .path = "steward", .body = "", .timeout = kMemberPatience});
    if (!answer) return {{name, "", "unknown", "", answer.error().message}};
    if (answer->status != 200) return {{name, "", "none", "", std::string(trim(answer->body))}};
    const auto duties = parse_json_object(answer->body);
    if (!duties) return {{name, "", "unknown", "", duties.error().message}};
    std::vector<DutySeen> rows;
    for (const auto& [duty, told] : *duties) {
        const JsonObject& state = object_or_empty(*duties, duty);
        rows.push_back({name, std::string(duty), text_in(state, "state"), to_seconds(text_in(state, "since")),
                        text_in(state, "text"), flag_in(state, "elsewhere")});
    }
    return rows;
}

// What the agent itself cannot mend, and parameters without which PostgreSQL runs. Nothing while the member
// does not answer, which its steward's row tells.
std::vector<DutySeen> ask_agent(Context& context, const Member& member) {
    const std::string& name = member.name.text();
    const auto answer = context.remote.call(
        member, {.method = "GET", .path = "patroni", .body = "", .timeout = kMemberPatience});
    const auto body = parse_json_object(answer ? answer->body : "");
    if (!body) return {};
    std::vector<DutySeen> rows;
    const auto add = [&](const char* duty, std::string text) {
        rows.push_back({name, duty, "failing", "", std::move(text)});
    };
    if (std::string why = text_in(*body, "needs_operator"); !why.empty()) add("agent", std::move(why));
    for (const auto& [parameter, reason] : object_or_empty(*body, "parameters_not_in_force"))
        add("parameters", fmt::format("PostgreSQL runs without {}: {}", std::string_view(parameter),
                                      reason.is_string() ? std::string_view(reason.get_string()) : ""));
    return rows;
}

// Clusters without a section `pgherd` in their configuration, such as Patroni's, need no steward.
bool needs_stewards(const Loaded& loaded, const std::vector<DutySeen>& rows) {
    const Record* config = loaded.record("config");
    const auto document = parse_json_object(config ? config->value : "{}");
    return (document && document->contains("pgherd")) ||
           std::ranges::any_of(rows, [](const DutySeen& row) { return !row.duty.empty(); });
}

Status status(Context& context, const std::vector<std::string>& names, Format format) {
    PGHERD_TRY(auto loaded, context.remote.load());
    PGHERD_TRY(auto members, choose_members(context, loaded.view, {.names = names, .force = true}, "ask"));
    std::vector<DutySeen> rows;
    for (const Member* member : members) {
        std::ranges::move(ask_steward(context, *member), std::back_inserter(rows));
        std::ranges::move(ask_agent(context, *member), std::back_inserter(rows));
    }
    Table table{.caption = "", .columns = {{"Member"}, {"Duty"}, {"State"}, {"Since"}, {"Text"}}, .rows = {}};
    const bool needed = needs_stewards(loaded, rows);
    std::size_t troubles = 0;
    for (const DutySeen& row : rows) {
        table.rows.push_back(
            {Json(row.member), Json(row.duty), Json(row.state), Json(row.since), Json(row.text)});
        troubles += row.state == kWell || (row.state == "none" && !needed) ? 0 : 1;
    }
    context.terminal.print(format == Format::pretty ? duty_lines(rows) : render(table, format, false));
    if (troubles > 0) return fail(fmt::format("{} of {} things are not well", troubles, rows.size()));
    return {};
}

}  // namespace

void add_status(CommandLine& line) {
    struct Options {
        std::vector<std::string> names;
        Format format = Format::pretty;
    };
    auto options = std::make_shared<Options>();
    VerbLine verb = line.member_verb(
        "status",
        "Show the health of databases, users, the pooler, certificates and disks; fails if any has a problem",
        options->names);
    verb.format("-f,--format", options->format);
    verb.examples(
        "  pgherd ctl status                 the whole cluster; members are named where they differ\n"
        "  pgherd ctl status --format json   for programs\n");
    verb.runs([options](Context& context) { return status(context, options->names, options->format); });
}

}  // namespace pgherd::ctl
