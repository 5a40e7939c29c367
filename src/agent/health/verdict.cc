#include "agent/health/verdict.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "agent/health/discarded_wal.h"
#include "cluster/model/apply_delay.h"
#include "cluster/model/server_version.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd::health {
namespace {

using Basis = Check::Basis;

struct UsualHint {
    std::string_view duty;
    std::string_view text;
};
// For a duty that fails and gives no hint itself. Those that are not here refer to the steward's log.
constexpr auto kUsualHints = std::to_array<UsualHint>({
    {"accounts", "Correct the configured databases and users, or the object named in the message."},
    {"backup", "Check that the repository is reachable and writable, and then run `pgherd ctl backup`."},
    {"access", "Check `pg_hba` and `ldap` in the cluster spec."},
    {"certificates", "Check the certificate files and the `tls` section of the cluster spec."},
    {"collations", "Rebuild the affected indexes with the script written by the primary's steward."},
    {"configuration", "Correct the `pgherd` section with `pgherd ctl edit-config`."},
    {"disk", "Free some space, or enlarge the volume."},
    {"gateway", "See the gateway's log: `pgherd ctl logs -s gateway`."},
    {"gateways",
     "The user's `from` and pg_hba must admit the gateways' addresses, with the method scram-sha-256 or "
     "md5."},
    {"pooler", "See PgBouncer's log: `pgherd ctl logs -s pooler`."},
    {"standby_pooler", "See PgBouncer's log: `pgherd ctl logs -s pooler`."},
    {"verify", "Take a new backup with `pgherd ctl backup --type full`, and run `pgherd ctl verify`."},
    {api::kSilentSteward,
     "Restart the steward, and see its log for the cause: `pgherd ctl logs -s steward`."},
});

std::string hint_for(const api::DutyReport& duty) {
    if (!duty.hint.empty()) return duty.hint;
    const auto* usual = std::ranges::find(kUsualHints, duty.name, &UsualHint::duty);
    return std::string(usual == kUsualHints.end() ? "See the steward's log: `pgherd ctl logs -s steward`."
                                                  : usual->text);
}

Check check_duty(const std::string& member, const api::DutyReport& duty) {
    if (duty.state == api::DutyState::starting)
        return {.name = duty.name,
                .member = member,
                .basis = Basis::duty_starting,
                .level = Level::failed,
                .text = "not checked yet since the steward started",
                .hint = "Try again in a moment. `pgherd ctl operations` shows what is running."};
    const Level level = duty.fails() ? Level::failed : duty.warning ? Level::warning : Level::ok;
    return {.name = duty.name,
            .member = member,
            .basis = Basis::duty,
            .level = level,
            .text = duty.text,
            .hint = level == Level::ok ? "" : hint_for(duty),
            .since = duty.since,
            .elsewhere = duty.elsewhere};
}

void check_steward(const std::string& member, const Result<api::StewardReport>& report, bool needed,
                   std::vector<Check>& checks) {
    const auto missing = [&](Basis basis, Level level, std::string text, std::string hint) {
        checks.push_back(
            {std::string(api::kSilentSteward), member, basis, level, std::move(text), std::move(hint)});
    };
    if (!report)
        return missing(Basis::steward_unreachable, Level::failed, report.error().message,
                       "Check the member's agent and the network.");
    if (report->duties.empty())
        return missing(Basis::no_steward, needed ? Level::failed : Level::ok,
                       "no steward has reported to this agent",
                       needed ? "Start `pgherd steward` on this member." : "");
    for (const api::DutyReport& duty : report->duties) checks.push_back(check_duty(member, duty));
}

void check_agent(const std::string& member, const api::MemberStatus& status, std::vector<Check>& checks) {
    const auto add = [&](std::string name, Level level, std::string text, std::string_view hint) {
        checks.push_back({std::move(name), member, Basis::agent, level, std::move(text), std::string(hint)});
    };
    constexpr std::string_view kSeeLog = "See the agent's log: `pgherd ctl logs -s agent`.";
    constexpr std::string_view kSeeGatewayLog =
        "See that gateway's log: `pgherd ctl logs -s gateway`, or `kubectl logs` for a pod of its own.";
    for (const auto& [topic, text] : status.troubles)
        add(topic, Level::failed, text, topic == "gateways" ? kSeeGatewayLog : kSeeLog);
    for (const auto& [topic, text] : status.warnings) add(topic, Level::warning, text, "");
    // Earlier releases have no topics.
    if (status.troubles.empty() && !status.needs_operator.empty())
        add("agent", Level::failed, status.needs_operator, kSeeLog);
    if (const auto& site = status.site)
        add("site",
            site->fails     ? Level::failed
            : site->warning ? Level::warning
                            : Level::ok,
            site->text, site->hint);
    for (const auto& [name, reason] : status.parameters_not_in_force)
        add("parameters", Level::failed, fmt::format("PostgreSQL is running without {}: {}", name, reason),
            "Correct or remove the parameter with `pgherd ctl edit-config`.");
    std::vector<std::string> pending;
    for (const auto& [name, values] : status.pending_restart_reason)
        if (name == kServerVersion)
            add("version", Level::warning,
                fmt::format("PostgreSQL {} is running, but {} is installed", values.old_value,
                            values.new_value),
                "Run `pgherd ctl upgrade`.");
        else
            pending.push_back(name);
    if (pending.empty()) return;
    add("parameters", Level::warning, "restart pending for " + join(pending, ", "),
        pending == status.awaited_limits
            ? "A standby can lower this only after it has replayed its primary's restart. In a standby "
              "cluster, lower it on the source first. Then run `pgherd ctl restart --rolling`."
            : "Run `pgherd ctl restart --rolling`, unless pgherd restarts the members automatically.");
}

std::string describe_healthy(const ClusterView& view) {
    const bool standby_cluster = view.config && view.config->standby_cluster;
    const std::size_t standbys = view.members.size() - 1;
    std::string text = fmt::format(
        "{} {}, with {} standby{}", view.unlocked() ? "" : view.leader->name.text(),
        standby_cluster ? "is the standby leader" : "accepts writes", standbys, standbys == 1 ? "" : "s");
    for (const auto& [name, member] : view.members)
        if (is_delayed(member.tags) && (standby_cluster || !view.led_by(name)))
            text +=
                fmt::format(". {} is delayed by {}{}", name.text(), text_in(member.tags.all, kApplyDelay),
                            waits_out_delay(member) ? ", and will stream once it has replayed its WAL" : "");
    if (view.upgrade && !view.upgrade->check_only) text += ". " + describe(*view.upgrade);
    return text;
}

}  // namespace

std::string_view to_string(Level level) {
    switch (level) {
        case Level::ok: return "OK";
        case Level::warning: return "WARNING";
        case Level::failed: return "FAILED";
    }
    std::unreachable();
}

// The key `pgherd.failover` does not count, because the agents apply it.
bool needs_stewards(const JsonObject& config) {
    const JsonObject& section = object_or_empty(config, "pgherd");
    return section.size() > section.count("failover");
}

std::vector<Check> check_member(const std::string& member, const MemberAnswers& answers, bool needs_steward) {
    std::vector<Check> checks;
    if (!answers.status) return checks;
    check_agent(member, *answers.status, checks);
    check_steward(member, answers.steward, needs_steward, checks);
    return checks;
}

std::vector<Check> check_cluster(const ClusterView& view, const ClusterAnswers& answers, bool whole) {
    Reports reports;
    bool needed = view.config && needs_stewards(view.config->document);
    for (const auto& [name, member] : answers) {
        reports.emplace(name, member.status);
        needed = needed || (member.steward && !member.steward->duties.empty());
    }
    std::vector<Check> checks;
    const auto add = [&](const MemberName& member, Level level, std::string text, std::string hint) {
        checks.push_back({std::string(kClusterCheck), member.text(), Basis::cluster, level, std::move(text),
                          std::move(hint)});
    };
    for (Problem& problem : judge(view, reports))
        if (whole || answers.contains(problem.member))
            add(problem.member, Level::failed, std::move(problem.text), std::move(problem.hint));
    if (whole && checks.empty()) add({}, Level::ok, describe_healthy(view), "");
    for (const auto& [name, member] : answers) {
        if (auto discarded = check_discarded_wal(view, name)) checks.push_back(std::move(*discarded));
        std::ranges::move(check_member(name.text(), member, needed), std::back_inserter(checks));
    }
    return checks;
}

Level worst_of(const std::vector<Check>& checks) {
    return checks.empty() ? Level::ok : std::ranges::max(checks, {}, &Check::level).level;
}

}  // namespace pgherd::health
