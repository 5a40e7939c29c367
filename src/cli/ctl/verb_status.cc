// status: whether the cluster is usable and whole, what each member's agent needs a person for, and what its
// steward says of databases, users, the pooler, certificates, disks, …

#include <algorithm>

#include "agent/health/judgement.h"
#include "agent/health/troubles.h"
#include "cli/ctl/duty_lines.h"
#include "cli/ctl/verb.h"
#include "cluster/model/server_version.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::ctl {
namespace {

constexpr Duration kMemberPatience = std::chrono::seconds(3);  // for each member
constexpr const char* kClusterDuty = "cluster";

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

Result<JsonObject> ask_agent(Context& context, const Member& member) {
    PGHERD_TRY(const auto answer,
               context.remote.call(
                   member, {.method = "GET", .path = "patroni", .body = "", .timeout = kMemberPatience}));
    if (auto body = parse_json_object(answer.body)) return body;
    return fail(fmt::format("GET /patroni gives the status {}, and no JSON", answer.status));
}

// What the agent itself cannot mend, and parameters without which PostgreSQL runs.
std::vector<DutySeen> agent_rows(const Member& member, const JsonObject& body) {
    std::vector<DutySeen> rows;
    for (auto& [topic, text] : health::troubles_in(body))
        rows.push_back({member.name.text(), std::move(topic), "failing", "", std::move(text)});
    const JsonObject& reasons = object_or_empty(body, "pending_restart_reason");
    if (const JsonObject* version = object_in(reasons, kServerVersion))
        rows.push_back(
            {member.name.text(), "version", kWell, "",
             fmt::format("PostgreSQL {} runs, and {} is installed; `pgherd ctl upgrade` brings it in",
                         text_in(*version, "old_value"), text_in(*version, "new_value"))});
    return rows;
}

// The judgement of the cluster. If only some members were asked, the part of it that concerns them.
// Programs expect a member in each row. A row about the whole cluster names the leader, or the cluster if
// nobody leads.
std::vector<DutySeen> cluster_rows(const ClusterView& view, const std::string& scope,
                                   const health::Reports& reports, bool whole) {
    const std::string& leader = view.unlocked() ? scope : view.leader->name.text();
    std::vector<DutySeen> rows;
    for (auto& [kind, member, text] : health::judge(view, reports))
        if (whole || reports.contains(member))
            rows.push_back(
                {member.empty() ? leader : member.text(), kClusterDuty, "failing", "", std::move(text)});
    if (!rows.empty() || !whole) return rows;
    const bool standby_cluster = view.config && view.config->standby_cluster;
    const std::size_t standbys = view.members.size() - 1;
    std::string text = fmt::format("{} {}, with {} standby{}", leader,
                                   standby_cluster ? "leads a standby cluster" : "takes writes", standbys,
                                   standbys == 1 ? "" : "s");
    if (view.upgrade && !view.upgrade->check_only) text += ". " + describe(*view.upgrade);
    return {{leader, kClusterDuty, kWell, "", std::move(text)}};
}

// Clusters without a section `pgherd` in their configuration, such as Patroni's, need no steward. The key
// `failover` in it is for the agents.
bool needs_stewards(const Loaded& loaded, const std::vector<DutySeen>& rows) {
    const Record* config = loaded.record("config");
    const auto document = parse_json_object(config ? config->value : "{}");
    JsonObject care = document ? object_or_empty(*document, "pgherd") : JsonObject();
    care.erase("failover");
    return !care.empty() || std::ranges::any_of(rows, [](const DutySeen& row) { return !row.duty.empty(); });
}

Status status(Context& context, const std::vector<std::string>& names, Format format) {
    PGHERD_TRY(auto loaded, context.remote.load());
    const bool whole = member_names(names, context.scope, loaded.view).empty();
    std::vector<const Member*> members = members_with_role(loaded.view, RoleFilter::any);
    if (!whole) {
        PGHERD_TRY(members, choose_members(context, loaded.view, {.names = names, .force = true}, "ask"));
    }
    health::Reports reports;
    std::vector<DutySeen> of_stewards;
    std::vector<DutySeen> of_agents;
    for (const Member* member : members) {
        const auto body = ask_agent(context, *member);
        reports.emplace(member->name, body ? health::read_report(*body) : std::unexpected(body.error()));
        if (!body) continue;
        std::ranges::move(ask_steward(context, *member), std::back_inserter(of_stewards));
        std::ranges::move(agent_rows(*member, *body), std::back_inserter(of_agents));
    }
    const bool needed = needs_stewards(loaded, of_stewards);
    std::vector<DutySeen> rows = cluster_rows(loaded.view, context.scope, reports, whole);
    std::ranges::move(of_stewards, std::back_inserter(rows));
    std::ranges::move(of_agents, std::back_inserter(rows));
    Table table{.caption = "", .columns = {{"Member"}, {"Duty"}, {"State"}, {"Since"}, {"Text"}}, .rows = {}};
    std::size_t troubles = 0;
    for (const DutySeen& row : rows) {
        table.rows.push_back(
            {Json(row.member), Json(row.duty), Json(row.state), Json(row.since), Json(row.text)});
        troubles += row.state == kWell || (row.state == "none" && !needed) ? 0 : 1;
    }
    // For people: the judgement names members itself, and a steward that nobody needs is not worth a line.
    const std::size_t things = rows.size();
    std::erase_if(rows, [&](const DutySeen& row) { return row.state == "none" && !needed; });
    for (DutySeen& row : rows)
        if (row.duty == kClusterDuty) row.member.clear();
    context.terminal.print(format == Format::pretty ? duty_lines(rows) : render(table, format, false));
    if (troubles > 0) return fail(fmt::format("{} of {} things are not well", troubles, things));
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
        "Show the health of the cluster and of all that pgherd manages; fails unless it is usable and whole",
        options->names);
    verb.format("-f,--format", options->format);
    verb.examples(
        "  pgherd ctl status                 the whole cluster; members are named where they differ\n"
        "  pgherd ctl status --format json   for programs\n");
    verb.runs([options](Context& context) { return status(context, options->names, options->format); });
}

}  // namespace pgherd::ctl
