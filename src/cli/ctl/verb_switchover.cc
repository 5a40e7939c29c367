// switchover, failover: another leader, planned or not.
#include <algorithm>

#include "agent/health/judgement.h"
#include "agent/health/risky_steps.h"
#include "agent/health/verdict.h"
#include "cli/ctl/operations.h"
#include "cli/ctl/verb.h"
#include "cluster/api/gateway_report.h"
#include "cluster/api/operation.h"
#include "cluster/model/apply_delay.h"
#include "cluster/patroni/records.h"
#include "cluster/spec/cluster_document.h"
#include "lib/base/characters.h"
#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::ctl {
namespace {

// An application's gateway is not trusted with the terminal.
std::vector<Json> row_of(const std::string& gateway, const api::BlockedSession& session) {
    const auto cell = [](const std::string& text) { return Json(visible(text)); };
    const auto loss = api::parse_session_loss(session.cause);
    const std::string reason = fmt::format("{}{}{}", loss ? describe(*loss) : session.cause,
                                           session.detail.empty() ? "" : ": ", session.detail);
    return {cell(gateway),         Json(session.pid),         cell(session.user), cell(session.database),
            cell(session.address), cell(session.application), cell(reason)};
}

// What --dry-run prints.
std::string dry_run_text(const std::string& leader, const api::DryRunResult& result) {
    Table table{
        .caption = "Sessions that would be ended",
        .columns = {
            {"Gateway"}, {"PID", true}, {"User"}, {"Database"}, {"Client"}, {"Application"}, {"Reason"}}};
    std::uint64_t moved = 0, ended = 0;
    std::string notes;
    for (const auto& [gateway, forecast] : result.gateways) {
        if (!forecast) {
            notes += fmt::format("Gateway {} has not answered, so its sessions are not counted.\n",
                                 visible(gateway));
            continue;
        }
        moved += forecast->sessions.moved;
        for (const auto& [cause, count] : forecast->sessions.ended) ended += count;
        for (const api::BlockedSession& session : forecast->examples)
            table.rows.push_back(row_of(gateway, session));
    }
    if (ended > table.rows.size()) notes += fmt::format("Only {} of them are listed.\n", table.rows.size());
    return fmt::format(
        "{}A switchover from {} to {} would move {} of the gateways' sessions, and end {}.\n{}"
        "It would also end all direct connections to {}. Nothing was changed.\n",
        table.rows.empty() ? "" : render(table, Format::pretty, false), leader, result.successor, moved,
        ended, notes, leader);
}

struct SwitchoverOptions {
    bool failover = false;
    std::string leader;
    std::string candidate;
    std::string scheduled;
    bool dry_run = false;

    std::string_view action() const { return failover ? "failover" : "switchover"; }
};

std::vector<std::string> candidates(const ClusterView& view) {
    std::vector<std::string> names;
    for (const auto& [name, member] : view.members)
        if (!view.led_by(name) && member.tags.may_lead()) names.push_back(name.text());
    return names;
}

std::string_view why_no_candidate(const Member* member) {
    if (!member) return "is not running, or is not a member of the cluster";
    return member->tags.nofailover ? "is tagged nofailover" : "has a failover_priority below 1";
}

// Fills in what the command line left open, by a question where more than one answer is possible.
Status complete(Context& context, const ClusterView& view, SwitchoverOptions& options) {
    auto eligible = candidates(view);
    std::string leader = view.unlocked() ? "" : view.leader->name.text();
    if (!options.failover) {
        if (leader.empty())
            return fail("the cluster has no leader to switch over from; use `failover` with a --candidate");
        if (options.leader.empty() && context.terminal.yes) options.leader = leader;
        if (options.leader.empty()) {
            PGHERD_TRY(
                options.leader,
                ask(context.terminal,
                    view.config && view.config->standby_cluster ? "Standby Leader" : "Primary", leader));
        }
        if (options.leader != leader)
            return fail(fmt::format("\"{}\" is not the leader of the cluster; the leader is \"{}\"",
                                    options.leader, leader));
    }
    if (const Member* named = view.member(MemberName(options.candidate));
        named && is_delayed(named->tags) && !named->tags.may_lead())
        return fail(fmt::format(
            "\"{}\" is a delayed standby; to promote it, set its tag nofailover to false and reload it",
            options.candidate));
    if (eligible.empty())
        return fail(fmt::format("no candidate to {} to: all other members are missing or tagged nofailover",
                                options.action()));
    if (options.candidate.empty() && !context.terminal.yes) {
        PGHERD_TRY(options.candidate,
                   ask(context.terminal,
                       fmt::format("Candidate ({}{})", join(eligible, ", "),
                                   options.failover ? "" : "; leave empty for the best one"),
                       ""));
    }
    if (options.candidate.empty() && options.failover)
        return fail(ErrorCode::invalid, "a failover requires --candidate");
    if (!options.candidate.empty() && options.candidate == leader)
        return fail(fmt::format("\"{}\" is already the leader", leader));
    if (!options.candidate.empty() && !std::ranges::contains(eligible, options.candidate))
        return fail(fmt::format("\"{}\" {}; candidates: {}", options.candidate,
                                why_no_candidate(view.member(MemberName(options.candidate))),
                                join(eligible, ", ")));
    if (!options.failover && options.scheduled.empty() && !context.terminal.yes) {
        PGHERD_TRY(
            options.scheduled,
            ask(context.terminal, "When should the switchover take place (a time with time zone)", "now"));
    }
    return {};
}

Status ask_whether(Context& context, const ClusterView& view, const SwitchoverOptions& options,
                   const std::optional<WallTime>& at) {
    bool synchronous =
        view.config && view.config->synchronous_mode != SynchronousMode::off && !view.sync.empty();
    MemberName candidate(options.candidate);
    if (options.failover && synchronous && !view.sync.contains(candidate) && view.sync.leader != candidate)
        PGHERD_CHECK(context.confirm(options.action(),
                                     "Are you sure you want to failover to the asynchronous node {}?",
                                     options.candidate));
    std::string demoting =
        view.unlocked() ? "" : fmt::format(", demoting current leader {}", view.leader->name.text());
    if (at)
        return context.confirm(options.action(),
                               "Are you sure you want to schedule switchover of cluster {} at {}{}?",
                               context.scope, to_iso(*at), demoting);
    return context.confirm(options.action(), "Are you sure you want to {} cluster {}{}?", options.action(),
                           context.scope, demoting);
}

std::string request_body(const SwitchoverOptions& options, const std::optional<WallTime>& at) {
    JsonObject body;
    if (!options.candidate.empty()) body["candidate"] = options.candidate;
    if (!options.failover) body["leader"] = options.leader;
    if (at) body["scheduled_at"] = to_iso(*at);
    return to_text(body);
}

// The member answers when the switchover is over. It gives up after two loops, or 20 s if that is more,
// counted from the end of the preparation.
Duration patience(const ClusterView& view) {
    Duration loop_wait = loop_wait_of(view);
    const GatewayWish gateway =
        view.config ? read_care(view.config->document).value_or(Care()).gateway : GatewayWish();
    static_assert(api::kLongestWarmUp <= api::kGatewayOvertime);
    const Duration preparation = gateway.drain + api::kGatewayOvertime;
    return 2 * std::max<Duration>(loop_wait, std::chrono::seconds(10)) + std::chrono::seconds(10) +
           preparation;
}

// No member answers. The request goes into the store, where the leader finds it, or the candidate if there is
// no leader.
Status write_request(Context& context, const Loaded& loaded, const SwitchoverOptions& options,
                     const std::optional<WallTime>& at) {
    if (const Member* leader = loaded.view.leader_member(); leader && !options.failover && !at)
        PGHERD_CHECK(api::check_overlap(leader->operations, api::OperationKind::switchover));
    FailoverRequest request{.leader = MemberName(options.failover ? "" : options.leader),
                            .candidate = MemberName(options.candidate),
                            .scheduled_at = at};
    const Record* record = loaded.record("failover");
    Expectation expect = IfAbsent{};
    if (record) expect = IfRevision{record->modified};
    auto written =
        context.remote.swap({.key = "failover", .expect = expect, .value = write_failover(request)});
    if (!written)
        return std::unexpected(with_context(
            written.error(), fmt::format("cannot write the request for a {}", options.action())));
    context.say("The {} request was written to the store; the cluster will act on it as soon as possible.",
                options.action());
    return {};
}

// Patroni and earlier releases report success as soon as another member has the lock.
Status wait_for_writes(Context& context) {
    constexpr Duration kPause = std::chrono::milliseconds(200);
    constexpr int kLooks = 150;
    for (int look = 1;; ++look) {
        PGHERD_TRY(const Loaded loaded, context.remote.load());
        const auto problem = health::why_no_writes(loaded.view);
        if (!problem) return {};
        if (look == kLooks)
            return fail("the leader has changed, but is not accepting writes. " + problem->with_hint());
        context.remote.sleep(kPause);
    }
}

// The answer comes when the new leader is there. The old one is just starting then, and a list would show it
// as stopped.
void wait_for_return(Context& context, const MemberName& old_leader) {
    constexpr Duration kPause = std::chrono::milliseconds(200);
    constexpr int kQuietLooks = 10;
    constexpr int kLooks = 75;
    for (int look = 0; look < kLooks; ++look) {
        auto loaded = context.remote.load();
        const Member* member = loaded ? loaded->view.member(old_leader) : nullptr;
        if (member && member->running() && member->role == Role::replica) return;
        if (look == kQuietLooks) context.say("Waiting for {} to rejoin as a replica", old_leader.text());
        context.remote.sleep(kPause);
    }
    context.say("{} has not rejoined yet; see `pgherd ctl list`", old_leader.text());
}

Status perform(Context& context, const Loaded& loaded, const SwitchoverOptions& options,
               const std::optional<WallTime>& at) {
    const ClusterView& view = loaded.view;
    const Member* member =
        view.unlocked() ? view.member(MemberName(options.candidate)) : view.leader_member();
    if (!member)
        return fail(fmt::format("cannot {}: the leader \"{}\" has no member record in the store",
                                options.action(), view.leader->name.text()));
    api::Request call{"POST", std::string(options.action()), request_body(options, at), patience(view)};
    auto answer = context.remote.call(*member, call);
    if (!answer && answer.error().maybe_done())
        return fail(fmt::format("the outcome of the {} is unknown: {}; check `pgherd ctl list`",
                                options.action(), answer.error().message));
    if (!answer) {
        context.terminal.complain(answer.error().message);
        return write_request(context, loaded, options, at);
    }
    // The agent's text of a failed attempt already says what has failed.
    if (answer->reason == api::Reason::attempt_failed)
        return fail(fmt::format("{} ({})", answer->body, answer->status));
    if (!answer->ok())
        return fail(fmt::format("{} failed: {} ({})", options.failover ? "Failover" : "Switchover",
                                answer->body, answer->status));
    if (answer->status == 200 && answer->reason != api::Reason::not_as_asked)
        PGHERD_CHECK(wait_for_writes(context));
    context.say("{} {}", to_iso_with_blank(wall_now()), answer->body);
    if (answer->status == 200 && !view.unlocked()) wait_for_return(context, view.leader->name);
    return {};
}

void warn_of_unlogged_tables(Context& context, const ClusterView& view) {
    if (!view.config || !health::needs_stewards(view.config->document)) return;
    Waiter waiter(context, view);
    const auto report = api::ask_steward(waiter, view.leader->name.text());
    if (report && !report->duty("durability").unlogged.empty())
        context.terminal.complain(
            fmt::format("Warning: the switchover empties the unlogged tables in these databases: {}. The "
                        "gateway ends the sessions that use them.",
                        join(report->duty("durability").unlogged, ", ")));
}

Status dry_run(Context& context, const ClusterView& view, SwitchoverOptions options) {
    if (!options.scheduled.empty()) return invalid("--dry-run and --scheduled cannot be used together");
    context.terminal.yes = true;
    PGHERD_CHECK(complete(context, view, options));
    const Member* leader = view.leader_member();
    if (!leader) return fail("the leader has no member record in the store");
    const auto reply = context.remote.call(
        *leader, {"POST", "switchover/check", request_body(options, std::nullopt), patience(view)});
    if (reply && reply->status == 501) return fail("the leader runs a release that has no dry run");
    PGHERD_TRY(const auto result, api::accepted_as<api::DryRunResult>(reply));
    warn_of_unlogged_tables(context, view);
    context.terminal.print(dry_run_text(options.leader, result));
    return {};
}

Status change_leader(Context& context, SwitchoverOptions options) {
    PGHERD_TRY(auto loaded, context.remote.load());
    if (options.dry_run) return dry_run(context, loaded.view, std::move(options));
    context.terminal.print("Current cluster topology\n");
    show_list(context, loaded.view);
    PGHERD_CHECK(complete(context, loaded.view, options));
    PGHERD_TRY(auto at, parse_scheduled(options.scheduled));
    if (at && loaded.view.config && loaded.view.config->pause)
        return fail("a switchover cannot be scheduled while the cluster is paused");
    if (const Member* candidate = loaded.view.member(MemberName(options.candidate));
        options.failover && candidate)
        for (const std::string& risk : health::failover_risks(loaded.view, *candidate))
            context.terminal.complain("Warning: " + risk);
    if (const auto damage = health::damaged_successor(loaded.view, MemberName(options.candidate)))
        context.terminal.complain("Warning: " + *damage);
    if (!options.failover) warn_of_unlogged_tables(context, loaded.view);
    PGHERD_CHECK(ask_whether(context, loaded.view, options, at));
    auto performed = perform(context, loaded, options, at);
    if (auto after = context.remote.load()) show_list(context, after->view);
    return performed;
}

void add(VerbLine verb, const std::shared_ptr<SwitchoverOptions>& options) {
    verb.text("--candidate", options->candidate, "The member to promote", "MEMBER");
    verb.yes();
    verb.runs([options](Context& context) { return change_leader(context, *options); });
}

}  // namespace

void add_switchover(CommandLine& line) {
    auto options = std::make_shared<SwitchoverOptions>();
    VerbLine verb =
        line.verb("switchover", "Make another member the leader without data loss, now or at a given time");
    verb.text("--leader,--primary", options->leader, "The current leader, as a safeguard", "MEMBER");
    verb.text("--scheduled", options->scheduled, "A time with time zone, or now", "TIME");
    verb.dry_run(options->dry_run, "Only list the sessions that would be ended, and why");
    verb.examples(
        "  pgherd ctl switchover         asks for the candidate and the time\n"
        "  pgherd ctl switchover --yes   to the best standby, immediately\n"
        "  pgherd ctl switchover --candidate member-2 --scheduled 2026-01-31T04:00+01:00\n");
    add(verb, options);
}

void add_failover(CommandLine& line) {
    auto options = std::make_shared<SwitchoverOptions>();
    options->failover = true;
    VerbLine verb =
        line.verb("failover", "Make another member the leader, even if the current leader is down");
    verb.examples("  pgherd ctl failover --candidate member-2\n");
    add(verb, options);
}

}  // namespace pgherd::ctl
