#include "supervisor/daemon/checks.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/http/client.h"
#include "supervisor/daemon/services.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

using namespace supervise;

Checks::Checks(const Runtime& runtime, Services& services) : runtime_(runtime), services_(services) {
    const TaskKind kind{{}, [this](TaskId task) { aborted(task); }};
    runtime_.tasks.set_kind("perform-check", kind);
    runtime_.tasks.set_kind("recover-check", kind);
}

Checks::~Checks() = default;

namespace {

// An exec check also depends on the service whose context it runs in.
std::string context_of(const Plan& plan, const Check& check) {
    if (!check.exec || check.exec->service_context.empty()) return {};
    const auto found = plan.services.find(check.exec->service_context);
    if (found == plan.services.end()) return {};
    const UserGroup owner = effective_owner(plan, found->second);
    std::string text = fmt::format("{}|{}|{}|{}|{}", owner.user_id.value_or(-1), owner.user,
                                   owner.group_id.value_or(-1), owner.group, found->second.working_dir);
    for (const auto& [name, value] : effective_environment(plan, found->second))
        text += fmt::format("|{}={}", name, value);
    return text;
}

bool in_level(const Check& check, std::string_view level) {
    if (level.empty()) return true;
    // A workload that is not alive is not ready either.
    return check.level == "alive" || (level == "ready" && check.level == "ready");
}

}  // namespace

void Checks::plan_changed() {
    const Plan& plan = runtime_.plan;
    for (auto entry = entries_.begin(); entry != entries_.end();) {
        const auto planned = plan.checks.find(entry->first);
        const bool same = planned != plan.checks.end() && planned->second == entry->second.machine.config() &&
                          context_of(plan, planned->second) == entry->second.resolved;
        if (same) {
            ++entry;
            continue;
        }
        end(entry->second, "the check was changed");
        entry = entries_.erase(entry);
    }
    for (const auto& [name, check] : plan.checks) {
        const auto [found, fresh] = entries_.try_emplace(name, CheckMachine(name, check));
        if (!fresh) continue;
        found->second.resolved = context_of(plan, check);
        if (check.enabled() && !stopping_) begin(found->second);
    }
}

void Checks::begin(Entry& entry) {
    entry.machine.start();
    entry.change.reset();
    entry.previous_change.reset();
    add_change(entry);
    tick_later(entry);
}

void Checks::add_change(Entry& entry) {
    const std::string& name = entry.machine.name();
    const std::string kind = entry.machine.recovering() ? "recover-check" : "perform-check";
    NewChange change{.kind = kind, .summary = entry.machine.summary()};
    change.tasks.push_back({.kind = kind, .summary = change.summary, .subject = name});
    change.notice_data["check-name"] = name;
    entry.previous_change = entry.change;
    entry.change = runtime_.tasks.add(std::move(change));
    entry.task = runtime_.tasks.changes().find(*entry.change)->tasks.front();
}

void Checks::end(Entry& entry, std::string_view why) {
    entry.ticker.reset();
    entry.probe.reset();
    entry.machine.stop();
    for (const auto& done : std::exchange(entry.waiting, {})) done(std::string(why));
    const auto change = std::exchange(entry.change, std::nullopt);
    entry.previous_change.reset();
    if (!change) return;
    // The change of the check ends with this reason in its log.
    runtime_.tasks.info(entry.task, why);
    runtime_.tasks.done(entry.task);
}

void Checks::tick_later(Entry& entry) {
    const Duration period = entry.machine.config().effective_period();
    entry.ticker =
        runtime_.clock().call_at(runtime_.clock().now() + period, [this, name = entry.machine.name()] {
            const auto found = entries_.find(name);
            if (found == entries_.end()) return;
            tick_later(found->second);
            run(name);
        });
}

void Checks::run(const std::string& name) {
    Entry& entry = entries_.find(name)->second;
    if (entry.probe) return;  // the last run is not over
    if (!http_) {
        HttpClientOptions options;
        options.max_response = 16 * 1024 * 1024;  // a page of metrics can be long
        options.max_kept = 0;
        http_ = std::make_unique<HttpClient>(runtime_.loop, std::move(options));
    }
    entry.probe =
        start_probe(runtime_, *http_, entry.machine.config(),
                    [this, name](const std::optional<std::string>& error) { finished(name, error); });
}

void Checks::finished(const std::string& name, const std::optional<std::string>& error) {
    const auto found = entries_.find(name);
    if (found == entries_.end()) return;
    Entry& entry = found->second;
    const std::unique_ptr<Probe> over = std::move(entry.probe);
    bool act = false, recovered = false;
    for (const CheckEffect& effect : entry.machine.result(error)) {
        using namespace check_effect;
        if (const auto* failure = std::get_if<LogError>(&effect)) {
            runtime_.tasks.changes().log(entry.task, LogKind::error, failure->text, runtime_.clock().wall());
        } else if (const auto* info = std::get_if<LogInfo>(&effect)) {
            runtime_.tasks.info(entry.task, info->text);
        } else if (const auto* down = std::get_if<WentDown>(&effect)) {
            runtime_.log.warning("check", fmt::format("Check {} is down: {}", in_quotes(name), down->error));
            runtime_.tasks.failed(entry.task, down->error);
            add_change(entry);
        } else if (std::get_if<Recovered>(&effect)) {
            runtime_.log.info("check", fmt::format("Check {} is up again", in_quotes(name)));
            runtime_.tasks.done(entry.task);
            add_change(entry);
            recovered = true;
        } else if (std::get_if<ActionsDue>(&effect)) {
            act = true;
        }
    }
    for (const auto& done : std::exchange(entry.waiting, {})) done(error);
    if (recovered) services_.check_recovered(name);
    if (act) services_.check_failed(name);
    runtime_.tasks.settle();
}

// A client aborted the change of a check. The check stops.
void Checks::aborted(TaskId task) {
    for (auto& [name, entry] : entries_) {
        if (!entry.change || entry.task != task) continue;
        entry.ticker.reset();
        entry.probe.reset();
        entry.machine.stop();
        entry.change.reset();
        for (const auto& done : std::exchange(entry.waiting, {})) done("check aborted");
    }
    runtime_.tasks.failed(task, "check aborted");
}

Status Checks::find(const std::vector<std::string>& names) const {
    std::vector<std::string> unknown;
    for (const std::string& name : names)
        if (!entries_.contains(name)) unknown.push_back(name);
    if (unknown.empty()) return {};
    return fail(ErrorCode::invalid, fmt::format("cannot find checks in plan: {}", join(unknown, ", ")));
}

Result<std::vector<std::string>> Checks::start(const std::vector<std::string>& names) {
    if (auto known = find(names); !known) return std::unexpected(known.error());
    std::vector<std::string> started;
    for (const std::string& name : names) {
        Entry& entry = entries_.find(name)->second;
        if (entry.machine.active()) continue;
        begin(entry);
        started.push_back(name);
    }
    std::ranges::sort(started);
    return started;
}

Result<std::vector<std::string>> Checks::stop(const std::vector<std::string>& names) {
    if (auto known = find(names); !known) return std::unexpected(known.error());
    std::vector<std::string> stopped;
    for (const std::string& name : names) {
        Entry& entry = entries_.find(name)->second;
        if (!entry.machine.active()) continue;
        end(entry, "the check was stopped");
        stopped.push_back(name);
    }
    std::ranges::sort(stopped);
    return stopped;
}

void Checks::start_enabled() {
    for (auto& [name, entry] : entries_)
        if (entry.machine.config().enabled() && !entry.machine.active()) begin(entry);
}

void Checks::stop_all() {
    stopping_ = true;
    for (auto& [name, entry] : entries_)
        if (entry.machine.active()) end(entry, "the supervisor is stopping");
}

bool Checks::refresh(const std::string& name, std::function<void(const std::optional<std::string>&)> done) {
    const auto found = entries_.find(name);
    if (found == entries_.end()) return false;
    Entry& entry = found->second;
    entry.waiting.push_back(std::move(done));
    if (entry.machine.active()) tick_later(entry);
    run(name);
    return true;
}

bool Checks::healthy(std::string_view level, const std::vector<std::string>& names) const {
    return std::ranges::none_of(entries_, [&](const auto& named) {
        const CheckMachine& machine = named.second.machine;
        if (machine.status() != CheckStatus::down || !in_level(machine.config(), level)) return false;
        return names.empty() || std::ranges::contains(names, named.first);
    });
}

}  // namespace pgherd::supervisor
