#include "steward/duties/binaries_duty.h"

#include <algorithm>
#include <span>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/environment.h"
#include "lib/base/process_info.h"
#include "postgres/host/replaced_binary.h"
#include "postgres/host/server_processes.h"

namespace pgherd::steward {
namespace {

constexpr Duration kLookAtBinaries = std::chrono::seconds(30);
constexpr Duration kLookForRestart = std::chrono::seconds(10);

// A wrapper, such as a script or `nice`, executes another program with the last of its own arguments.
bool is_started_by(std::span<const std::string> running, std::span<const std::string> command) {
    if (running.empty() || running.size() > command.size()) return false;
    if (running.size() == 1) return std::ranges::equal(running, command);
    return std::ranges::ends_with(command, running.subspan(1));
}

}  // namespace

Async<Report> BinariesDuty::attend(News& /*news*/) {
    if (tools_.settings.supervisor_socket.empty()) co_return Report{};
    const Instant now = tools_.loop.clock().now();
    if (now >= next_look_) {
        PGHERD_CO_TRY(const care::BinaryFacts facts, co_await gather());
        plan_ = care::plan_for_binaries(facts);
        for (const std::string& service : plan_.restart) {
            tools_.log.info("binaries", fmt::format("restarting {}: a new binary is installed", service));
            PGHERD_CO_CHECK(co_await services_.restart(service));
        }
        next_look_ = now + (plan_.warning.empty() ? kLookAtBinaries : kLookForRestart);
    }
    co_return Report{.text = plan_.warning,
                     .again = next_look_ - now,
                     .warning = !plan_.warning.empty(),
                     .hint = plan_.hint};
}

Async<care::BinaryFacts> BinariesDuty::gather() {
    const pid_t parent = ::getppid();
    const std::vector<pid_t> outdated = postgres::outdated_children_of(parent);
    const bool parent_outdated = postgres::is_outdated(parent);
    if (outdated.empty() && !parent_outdated) co_return care::BinaryFacts{};

    care::BinaryFacts facts{.under_systemd = current_environment().contains("INVOCATION_ID"),
                            .service_prefix = tools_.settings.service_prefix,
                            .supervisor_socket = tools_.settings.supervisor_socket};
    PGHERD_CO_TRY(const auto commands, co_await services_.commands());
    const std::vector<std::string> own = process_arguments(::getpid());
    for (const auto& [service, command] : commands)
        if (is_started_by(own, command)) facts.supervisor_outdated = parent_outdated;
    for (const pid_t pid : outdated) {
        const std::vector<std::string> running = process_arguments(pid);
        for (const auto& [service, command] : commands)
            if (is_started_by(running, command))
                facts.services.push_back({service, !postgres::children_of(pid).empty()});
    }
    std::ranges::sort(facts.services, {}, &care::OutdatedService::name);
    co_return facts;
}

}  // namespace pgherd::steward
