#include "supervisor/daemon/services.h"

#include <csignal>
#include <deque>

#include <fmt/format.h>

#include "lib/base/descriptor.h"
#include "lib/base/text.h"
#include "supervisor/plan/command.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

using namespace supervise;

namespace {

constexpr std::size_t kOutputLines = 20;

double random_fraction(void* context) {
    return static_cast<double>(static_cast<Random*>(context)->below(1'000'000)) / 1e6;
}

std::string indented(std::string_view text) {
    std::string result;
    while (!text.empty()) {
        const std::size_t end = text.find('\n');
        result += fmt::format("\n    {}", text.substr(0, end));
        text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    }
    return result;
}

}  // namespace

Services::Services(const Runtime& runtime, LogHub& logs, bool end_with_us, ShutDown shut_down)
    : runtime_(runtime), logs_(logs), end_with_us_(end_with_us), shut_down_(std::move(shut_down)) {
    runtime_.tasks.set_kind("start",
                            {[this](TaskId id) { start(id); }, [this](TaskId id) { abort_start(id); }});
    runtime_.tasks.set_kind("stop", {[this](TaskId id) { stop(id); }, {}});
}

Services::~Services() {
    for (const auto& [name, entry] : entries_)
        if (entry.pid != 0) runtime_.processes.forget(entry.pid);
}

const Services::Entry* Services::find(std::string_view name) const {
    const auto found = entries_.find(name);
    return found == entries_.end() ? nullptr : &found->second;
}

bool Services::running(std::string_view name) const {
    const Entry* entry = find(name);
    return entry && entry->machine.stoppable();
}

std::vector<std::string> Services::all_running() const {
    std::vector<std::string> names;
    for (const auto& [name, entry] : entries_)
        if (entry.machine.stoppable()) names.push_back(name);
    return names;
}

bool Services::changed(const std::string& name) const {
    const Entry* entry = find(name);
    const auto planned = runtime_.plan.services.find(name);
    if (!entry || !entry->machine.started_with() || planned == runtime_.plan.services.end()) return false;
    return *entry->machine.started_with() != planned->second ||
           entry->environment != effective_environment(runtime_.plan, planned->second) ||
           entry->owner != effective_owner(runtime_.plan, planned->second);
}

Status Services::signal(const std::string& name, int number) const {
    const Entry* entry = find(name);
    if (!entry || entry->pid == 0) return fail(ErrorCode::not_found, "service is not running");
    return runtime_.processes.signal(entry->pid, number);
}

void Services::start(TaskId id) {
    const std::string name = runtime_.tasks.changes().find_task(id)->subject;
    const auto planned = runtime_.plan.services.find(name);
    if (planned == runtime_.plan.services.end())
        return runtime_.tasks.failed(id, fmt::format("cannot find service {} in plan", in_quotes(name)));
    auto [found, fresh] =
        entries_.try_emplace(name, ServiceMachine(name, random_fraction, &runtime_.loop.random()));
    Entry& entry = found->second;
    entry.start_tasks.push_back(id);
    if (entry.start_tasks.size() == 1) handle(name, service_event::Start{planned->second});
}

void Services::stop(TaskId id) {
    const std::string name = runtime_.tasks.changes().find_task(id)->subject;
    const auto found = entries_.find(name);
    if (found == entries_.end()) {
        runtime_.tasks.info(id, fmt::format("Service {} has never been started.", in_quotes(name)));
        return runtime_.tasks.done(id);
    }
    Entry& entry = found->second;
    entry.failures = 0;
    entry.stop_tasks.push_back(id);
    if (entry.stop_tasks.size() == 1) return handle(name, service_event::Stop{});
    runtime_.tasks.info(id, fmt::format("Service {} already stopping.", in_quotes(name)));
}

void Services::abort_start(TaskId id) {
    const std::string name = runtime_.tasks.changes().find_task(id)->subject;
    const auto found = entries_.find(name);
    if (found == entries_.end() || found->second.start_tasks == std::vector{id})
        return handle(name, service_event::AbortStart{});
    // Another change still wants the service to start.
    std::erase(found->second.start_tasks, id);
    runtime_.tasks.failed(id, "start aborted");
}

void Services::check_failed(const std::string& check) {
    std::vector<std::string> names;
    for (const auto& [name, entry] : entries_) names.push_back(name);
    for (const std::string& name : names) handle(name, service_event::CheckFailed{check});
}

void Services::check_recovered(const std::string& check) {
    for (auto& [name, entry] : entries_)
        entry.machine.handle(service_event::CheckRecovered{check}, runtime_.clock().now());
}

void Services::handle(const std::string& name, const ServiceEvent& first) {
    const auto found = entries_.find(name);
    if (found == entries_.end()) return;
    Entry& entry = found->second;
    std::deque<ServiceEvent> events{first};
    while (!events.empty()) {
        const ServiceEvent event = std::move(events.front());
        events.pop_front();
        for (const ServiceEffect& effect : entry.machine.handle(event, runtime_.clock().now())) {
            if (std::get_if<service_effect::Spawn>(&effect))
                events.push_back(launch(entry));
            else if (const auto* signal = std::get_if<service_effect::Signal>(&effect))
                static_cast<void>(runtime_.processes.signal_group(entry.pid, signal->number));
            else if (const auto* timer = std::get_if<service_effect::Arm>(&effect))
                arm(entry, *timer);
            else if (const auto* done = std::get_if<service_effect::Finished>(&effect))
                finished(entry, *done);
            else if (const auto* shutdown = std::get_if<service_effect::Shutdown>(&effect))
                shut_down_(shutdown->code, shutdown->why);
            else if (const auto* note = std::get_if<service_effect::Note>(&effect))
                runtime_.log.write(
                    {note->error ? LogLevel::warning : LogLevel::info, "service", note->text, {}});
        }
    }
    if (entry.machine.current() != entry.current) {
        entry.current = entry.machine.current();
        entry.since = runtime_.clock().wall();
        listing.clear();
        if (on_change) on_change();
    }
    if (on_event) on_event();
    runtime_.tasks.settle();
}

void Services::arm(Entry& entry, const service_effect::Arm& effect) {
    entry.timer.reset();
    if (!effect.when) return;
    entry.timer = runtime_.clock().call_at(
        *effect.when, [this, name = entry.machine.name()] { handle(name, service_event::TimePassed{}); });
}

void Services::finished(Entry& entry, const service_effect::Finished& effect) {
    const auto tasks = std::exchange(effect.start ? entry.start_tasks : entry.stop_tasks, {});
    const std::string output =
        effect.with_output ? logs_.last_lines(entry.machine.name(), kOutputLines) : std::string();
    for (const TaskId task : tasks) {
        if (!effect.info.empty()) runtime_.tasks.info(task, effect.info);
        if (!output.empty()) runtime_.tasks.info(task, "Most recent service output:" + indented(output));
        if (effect.error.empty())
            runtime_.tasks.done(task);
        else
            runtime_.tasks.failed(task, effect.error);
    }
}

ServiceEvent Services::launch(Entry& entry) {
    const Service service = *entry.machine.started_with();
    entry.owner = effective_owner(runtime_.plan, service);
    entry.environment = effective_environment(runtime_.plan, service);
    const Result<int> pid = start_process(entry, service);
    if (!pid) {
        runtime_.log.warning("service", fmt::format("Service {} cannot be started: {}",
                                                    in_quotes(entry.machine.name()), pid.error().message));
        ++entry.failures;
        entry.failure = "cannot be started: " + pid.error().message;
        return service_event::SpawnFailed{pid.error().message};
    }
    entry.pid = *pid;
    entry.launched = runtime_.clock().now();
    runtime_.log.info(
        "service", fmt::format("Service {} starting: {}", in_quotes(entry.machine.name()), service.command));
    return service_event::Spawned{};
}

Result<int> Services::start_process(Entry& entry, const Service& service) {
    const std::string name = entry.machine.name();
    PGHERD_TRY(const ServiceCommand command, parse_service_command(name, service.command));
    ProcessOptions options;
    options.command = command.words();
    options.environment = runtime_.environment_of(service);
    options.working_dir = service.working_dir;
    if (end_with_us_) options.parent_death_signal = SIGTERM;
    const UserGroup& owner = entry.owner;
    PGHERD_TRY(options.user, resolve_user(owner.user_id, owner.user, owner.group_id, owner.group));
    if (options.user) {
        const auto user = find_user(options.user->uid);
        // Our own HOME and USER would be wrong for another user; those of the layer are kept.
        if (user && !entry.environment.contains("HOME")) options.environment["HOME"] = user->home;
        if (user && !entry.environment.contains("USER")) options.environment["USER"] = user->name;
    }
    PGHERD_TRY(const int writer, logs_.open_writer(name, service.effective_kill_delay() / 10 * 9));
    const Descriptor output(writer);
    options.standard_output = options.standard_error = output.get();
    // `exited` is called from the loop, so the process id is known by then.
    const auto pid = std::make_shared<int>(0);
    Result<int> started =
        runtime_.processes.start(options, [this, name, pid](int code) { exited(name, *pid, code); });
    if (started) *pid = *started;
    return started;
}

void Services::exited(const std::string& name, int pid, int code) {
    const auto found = entries_.find(name);
    if (found == entries_.end() || found->second.pid != pid) return;
    found->second.pid = 0;
    logs_.process_ended(name);
    note_exit(found->second, code);
    handle(name, service_event::Exited{code});
}

void Services::note_exit(Entry& entry, int code) {
    constexpr int kSignalled = 128;
    const bool intended = code == 0 || !entry.stop_tasks.empty();
    if (intended || runtime_.clock().now() - entry.launched >= kSteadyRun) entry.failures = 0;
    if (intended) return;
    ++entry.failures;
    if (code > kSignalled && code < kSignalled + NSIG) {
        entry.failure = fmt::format("was terminated by signal {}", code - kSignalled);
        return;
    }
    const std::string last = split(trim(logs_.last_lines(entry.machine.name(), 1)), '\n').back();
    entry.failure = fmt::format("exited with code {}{}{}", code, last.empty() ? "" : ": ", last);
}

}  // namespace pgherd::supervisor
