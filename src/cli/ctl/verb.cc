#include "cli/ctl/verb.h"

#include <algorithm>
#include <tuple>

#include "agent/health/ailment.h"
#include "cluster/model/apply_delay.h"
#include "lib/base/text.h"

namespace pgherd::ctl {

Status run_verb(const CommandLine& line, Location& location, Terminal& terminal) {
    const VerbLine::Work& work = line.chosen();
    terminal.yes = work.yes;
    if (work.without_store) return work.without_store(location, terminal);
    if (work.choose_cluster && line.location().scope.empty()) PGHERD_CHECK(work.choose_cluster(location));
    PGHERD_TRY(auto remote, connect(location));
    Context context{*remote,        terminal,        location.scope,    location.login,
                    location.agent, location.detour, location.directory};
    return work.verb(context);
}

int exit_code(ErrorCode code) {
    switch (code) {
        case ErrorCode::invalid: return 2;
        case ErrorCode::not_found:
        case ErrorCode::unavailable:
        case ErrorCode::timeout:
        case ErrorCode::denied: return 3;
        case ErrorCode::failed:
        case ErrorCode::conflict:
        case ErrorCode::cancelled: break;
    }
    return 1;
}

int exit_with(const Status& done, ProcessTerminal& terminal) {
    const Status all = done ? terminal.print_status() : done;
    if (all) return 0;
    terminal.complain("Error: " + all.error().message);
    return exit_code(all.error().code);
}

std::vector<std::string> member_names(const std::vector<std::string>& names, const std::string& scope,
                                      const ClusterView& view) {
    bool cluster_first = !names.empty() && names.front() == scope && !view.member(MemberName(names.front()));
    return {names.begin() + (cluster_first ? 1 : 0), names.end()};
}

std::vector<const Member*> members_with_role(const ClusterView& view, RoleFilter role) {
    bool standby_cluster = view.leader_member() && view.leader_member()->role == Role::standby_leader;
    std::vector<const Member*> members;
    for (const auto& [name, member] : view.members) {
        bool leads = view.led_by(name);
        bool fits = role == RoleFilter::any || (role == RoleFilter::replica && !leads) ||
                    (role == RoleFilter::leader && leads) ||
                    (role == RoleFilter::primary && leads && !standby_cluster) ||
                    (role == RoleFilter::standby_leader && leads && standby_cluster);
        if (fits) members.push_back(&member);
    }
    return members;
}

std::vector<const Member*> leader_first(const ClusterView& view) {
    std::vector<const Member*> members;
    for (const auto& [name, member] : view.members)
        if (!member.api_url.empty())
            members.insert(view.led_by(name) ? members.begin() : members.end(), &member);
    return members;
}

Result<MemberReply> call_any_member(Context& context, const ClusterView& view, const api::Request& request) {
    for (const Member* member : leader_first(view)) {
        auto reply = context.remote.call(*member, request);
        if (reply) return MemberReply{std::move(*reply), member->name.text()};
        context.terminal.complain(reply.error().message);
    }
    return fail("no member of the cluster is reachable");
}

Duration loop_wait_of(const ClusterView& view) {
    return view.config ? view.config->loop_wait : Duration(std::chrono::seconds(10));
}

std::string listed(const std::vector<const Member*>& members) {
    std::vector<std::string> names;
    for (const Member* member : members) names.push_back(member->name.text());
    return join(names, ", ");
}

Result<std::vector<const Member*>> choose_members(Context& context, const ClusterView& view,
                                                  const MemberChoice& choice, std::string_view action) {
    auto eligible = members_with_role(view, choice.role);
    if (eligible.empty())
        return fail(choice.role == RoleFilter::any
                        ? "the cluster has no members"
                        : fmt::format("the cluster has no member with role {}", to_string(choice.role)));
    if (choice.shows_list && !context.terminal.yes) show_list(context, view);
    std::vector<std::string> names = member_names(choice.names, context.scope, view);
    if (names.empty() && choice.all_by_default) return eligible;
    if (names.empty()) {
        PGHERD_TRY(auto answer,
                   ask(context.terminal,
                       fmt::format("Which member do you want to {} ({})", action, listed(eligible)), ""));
        names.push_back(answer);
    }
    std::vector<const Member*> chosen;
    for (const std::string& name : names) {
        const Member* member = view.member(MemberName(name));
        if (!member)
            return fail(ErrorCode::invalid,
                        fmt::format("\"{}\" is not a member of the cluster; members: {}", name,
                                    listed(members_with_role(view, RoleFilter::any))));
        if (!std::ranges::contains(eligible, member))
            return fail(ErrorCode::invalid,
                        fmt::format("\"{}\" does not have role {}", name, to_string(choice.role)));
        if (!std::ranges::contains(chosen, member)) chosen.push_back(member);
    }
    return chosen;
}

Result<const Member*> one_member(const ClusterView& view, std::optional<RoleFilter> role,
                                 const std::string& name) {
    if (role && !name.empty())
        return fail(ErrorCode::invalid, "options --role and --member cannot be used together");
    const Member* found = nullptr;
    if (!name.empty()) {
        found = view.member(MemberName(name));
    } else if (auto members = members_with_role(view, role.value_or(RoleFilter::leader)); !members.empty()) {
        found = std::ranges::max(members, {}, [](const Member* member) {
            return std::tuple(member->running(), !health::turns_clients_away(health::ailment_in(*member)),
                              !is_delayed(member->tags));
        });
    }
    if (!found)
        return fail(view.members.empty() ? "no member of the cluster is running"
                    : name.empty()       ? "no member currently has that role"
                                         : fmt::format("\"{}\" is not a member of the cluster", name));
    if (found->host().empty())
        return fail(fmt::format("\"{}\" has not published an address", found->name.text()));
    return found;
}

void show_list(Context& context, const ClusterView& view) {
    context.terminal.print(render_list(view, context.scope, {}, wall_now()));
}

Result<std::optional<WallTime>> parse_scheduled(const std::string& text) {
    if (text.empty() || text == "now") return std::nullopt;
    auto time = parse_iso(text);
    if (!time)
        return fail(ErrorCode::invalid,
                    fmt::format("--scheduled: {}; expected for example 2026-01-31T04:00:00+01:00",
                                time.error().message));
    return *time;
}

void add_verbs(CommandLine& line) {
    const auto topic = [&line](const char* name, std::initializer_list<void (*)(CommandLine&)> verbs) {
        line.begin_topic(name);
        for (const auto add : verbs) add(line);
    };
    topic("monitoring",
          {add_status, add_list, add_topology, add_why, add_history, add_logs, add_version, add_report});
    topic("connecting", {add_psql, add_query, add_dsn});
    topic("members", {add_switchover, add_failover, add_restart, add_reload, add_reinit, add_replace,
                      add_pause, add_resume});
    topic("configuration", {add_apply, add_show_config, add_edit_config, add_parameters});
    topic("backups", {add_backup, add_backups, add_verify, add_restore});
    topic("upgrades and migration", {add_upgrade, add_import, add_adopt});
    topic("running and scheduled operations", {add_operations, add_cancel, add_flush});
    topic("a second site", {add_site, add_demote_cluster, add_promote_cluster});
    topic("installation and removal", {add_remove});
}

}  // namespace pgherd::ctl
