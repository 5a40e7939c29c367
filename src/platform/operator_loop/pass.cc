#include "platform/operator_loop/pass.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "platform/operator/backup.h"
#include "platform/operator/events.h"
#include "platform/operator/reconcile.h"
#include "platform/operator/rendered.h"
#include "platform/operator/status.h"
#include "platform/operator/workload.h"
#include "platform/operator_loop/observe.h"
#include "platform/operator_loop/writes.h"

namespace pgherd::kube_operator {
namespace {

constexpr Duration kCallLimit =
    std::chrono::seconds(60);  // a switchover or a restart is answered when it has ended
constexpr const char* kRefused = "ConfigurationRefused";

// The log never has a body, which may hold a secret.
Async<void> carry_out(World& world, Write write, Subject& subject, Log& log) {
    using enum Write::Verb;
    const kube::Request request = request_for(write, subject.name_space);
    const auto done = co_await world.call(request);
    if (!done) co_return is_harmless(write, done.error()) ? Status{} : std::unexpected(done.error());
    if (write.verb == apply) subject.admitted[{write.kind, write.name}] = admission_mark(write.body, *done);
    if (write.verb != validate && write.verb != validate_new && write.verb != apply_status)
        log.info("changed", fmt::format("{}/{}: {} {} {}", subject.name_space, subject.name, request.method,
                                        to_string(write.kind), write.name));
    co_return Status{};
}

Async<void> carry_out(World& world, Call call, const Observed& observed, Subject& subject, Log& log) {
    const std::string url = api_url_of(observed.find(Kind::pod, call.member));
    const std::string what = fmt::format("{} /{}", call.request.method, call.request.path);
    call.request.timeout = kCallLimit;
    auto answer = co_await world.ask(url, call.request);
    if (!answer)
        co_return fail(
            fmt::format("{} did not respond to {}: {}", call.member, what, answer.error().message));
    if (answer->status == 400 && call.request.path.starts_with("config"))
        co_return invalid(std::string(trim(answer->body)));
    if (!answer->ok())
        co_return fail(fmt::format("{} returned status {} for {}: {}", call.member, answer->status, what,
                                   trim(answer->body)));
    if (!call.restart.empty()) subject.restarts.insert(call.restart);
    if (call.request.path != "config/check")
        log.info("changed",
                 fmt::format("{}/{}: {} at {}", subject.name_space, subject.name, what, call.member));
    co_return Status{};
}

// Gives the failure that has ended the pass, or else the first. A member that cannot be reached holds up no
// other change, since that may be the cure. A conflict is no failure: the object has changed meanwhile, and
// the next pass sees that.
asio::awaitable<std::optional<Finding>> carry_out(World& world, const Plan& plan, const Observed& observed,
                                                  Subject& subject, Log& log) {
    std::optional<Finding> failure;
    for (const Change& change : plan.changes) {
        if (const auto* call = std::get_if<Call>(&change)) {
            const Status done = co_await carry_out(world, *call, observed, subject, log);
            if (!done && done.error().code == ErrorCode::invalid)
                co_return Finding{kRefused, done.error().message};
            if (!done && !failure) failure = Finding{"MemberCallFailed", done.error().message};
            continue;
        }
        const auto& write = std::get<Write>(change);
        const Status done = co_await carry_out(world, write, subject, log);
        if (done) continue;
        Finding finding = done.error().code == ErrorCode::conflict
                              ? Finding{"Applying", "An object was modified concurrently."}
                              : Finding{"ApplyFailed", done.error().message};
        if (write.essential) co_return finding;
        if (!failure) failure = std::move(finding);
    }
    co_return failure;
}

Observed begin_observing(const Subject& subject, const std::string& cluster) {
    return {.name_space = subject.name_space,
            .name = cluster,
            .restarts = subject.restarts,
            .admitted = subject.admitted,
            .images = subject.images,
            .now = wall_now()};
}

Async<void> write_status(World& world, Kind kind, const JsonObject& resource, JsonObject status,
                         Subject& subject, Log& log) {
    const auto write = status_write(kind, resource, status);
    if (!write) co_return Status{};
    co_return co_await carry_out(world, *write, subject, log);
}

// Ends a pass that could not observe. The last status must not pass for the present one.
Async<Outcome> give_up(World& world, Kind kind, const JsonObject& resource, Error why, Subject& subject,
                       Log& log) {
    const JsonObject status = unknown_status(kind, resource, why.message, wall_now());
    if (const Status told = co_await write_status(world, kind, resource, status, subject, log); !told)
        why.message += "; " + told.error().message;
    co_return std::unexpected(std::move(why));
}

Outcome outcome_of(const JsonObject& status, const Observed& observed) {
    const auto condition = [&](const char* type) {
        return kubernetes::entry_with(list_in(status, "conditions"), "type", type);
    };
    const bool asleep = text_in(condition("Ready"), "reason") == "Hibernated" &&
                        text_in(condition("Synced"), "status") == "True";
    if (asleep || text_in(condition("Ready"), "status") == "True") return Outcome::settled;
    return observed.answers.empty() ? Outcome::waiting : Outcome::watching;
}

}  // namespace

Async<Outcome> pass_over_cluster(World& world, Subject& subject, Log& log) {
    Observed observed = begin_observing(subject, subject.name);
    PGHERD_CO_TRY(observed.resource,
                  co_await read_object(world, Kind::cluster, subject.name_space, subject.name));
    if (observed.resource.empty()) co_return Outcome::gone;
    if (const Status seen = co_await observe_cluster(world, observed); !seen)
        co_return co_await give_up(world, Kind::cluster, observed.resource, seen.error(), subject, log);
    subject.renewal = observed.gateway_certificate.renewal;
    const Plan plan = reconcile(observed);
    const std::optional<Finding> failure = co_await carry_out(world, plan, observed, subject, log);
    const PrimaryNews news = primary_news(observed);
    for (const Write& event : news.events)
        if (const Status told = co_await carry_out(world, event, subject, log); !told)
            log.warning("event", told.error().message);
    const JsonObject status = cluster_status(observed, plan, failure);
    PGHERD_CO_CHECK(co_await write_status(world, Kind::cluster, observed.resource, status, subject, log));
    const Outcome outcome = outcome_of(status, observed);
    if (outcome == Outcome::settled) subject.restarts.clear();
    co_return outcome;
}

Async<Outcome> pass_over_backup(World& world, Subject& subject, Log& log) {
    PGHERD_CO_TRY(const JsonObject backup,
                  co_await read_object(world, Kind::backup, subject.name_space, subject.name));
    if (backup.empty() || has_ended(backup)) co_return Outcome::gone;
    Observed cluster =
        begin_observing(subject, text_in(kubernetes::section_at(backup, {"spec", "cluster"}), "name"));
    if (const Status seen = co_await observe_for_backup(world, cluster); !seen)
        co_return co_await give_up(world, Kind::backup, backup, seen.error(), subject, log);
    BackupStep step = reconcile_backup(backup, cluster);
    if (step.order)
        if (const Status taken = co_await carry_out(world, *step.order, cluster, subject, log); !taken)
            step.status = undelivered_status(backup, taken.error().message, cluster.now);
    PGHERD_CO_CHECK(co_await write_status(world, Kind::backup, backup, step.status, subject, log));
    co_return cluster.answers.empty() ? Outcome::waiting : Outcome::watching;
}

Async<std::optional<Finding>> pass_over_rendered(World& world, Subject& subject, Log& log) {
    Observed observed = begin_observing(subject, subject.name);
    const std::string name = subject.name + "-settings";
    PGHERD_CO_TRY(const JsonObject settings,
                  co_await read_object(world, Kind::config_map, subject.name_space, name));
    if (!settings.empty()) observed.objects[{Kind::config_map, name}] = settings;
    PGHERD_CO_TRY(auto ids, rendered_objects_to_read(subject.name, settings));
    if (const Status seen = co_await observe_members(world, std::move(ids), observed); !seen)
        co_return Finding{"NotObserved", seen.error().message};
    PGHERD_CO_TRY(const Plan plan, reconcile_rendered(observed));
    const std::optional<Finding> failure = co_await carry_out(world, plan, observed, subject, log);
    if (failure && failure->reason == kRefused) co_return invalid(failure->message);
    if (failure) co_return failure;
    if (!plan.pending.empty()) co_return plan.pending.front();
    co_return plan.changes.empty() ? std::nullopt
                                   : std::optional(Finding{"Applying", "The changes are being applied."});
}

}  // namespace pgherd::kube_operator
