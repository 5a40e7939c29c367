#include "postgres/operations/shutdown_watch.h"

#include <algorithm>
#include <utility>

namespace pgherd::postgres {

namespace {

constexpr Duration kSessionsEnd = std::chrono::seconds(5);
constexpr Duration kConsumersConfirm = std::chrono::seconds(2);
// Later than the consumers, who may be all that holds the standbys up.
constexpr Duration kStandbysFollow = std::chrono::seconds(3);
constexpr Duration kStandbysConfirm = std::chrono::seconds(1);
// A sender whose peer does not read blocks on its last message, until it gets the signal again.
constexpr Duration kSenderExits = std::chrono::seconds(1);
constexpr Duration kOneArchivedFile = std::chrono::seconds(2);
constexpr Duration kAllArchivedFiles = std::chrono::seconds(5);
constexpr Duration kUnhurriedArchiving = std::chrono::seconds(10);

bool is_among(pid_t pid, const std::vector<pid_t>& all) {
    return std::ranges::contains(all, pid);
}

std::vector<pid_t> of_kind(const std::vector<ServerProcess>& processes, ProcessKind kind) {
    std::vector<pid_t> found;
    for (const ServerProcess& process : processes)
        if (process.kind == kind) found.push_back(process.pid);
    return found;
}

}  // namespace

bool ShutdownWatch::is_awaited(pid_t sender, bool one_has_everything) const {
    if (plan_.successor != 0) return sender == plan_.successor;
    return is_among(sender, plan_.members) && !one_has_everything;
}

bool ShutdownWatch::archiver_is_late(Instant now, Instant written) const {
    if (!plan_.somebody_waits) return now - written >= kUnhurriedArchiving;
    return now - std::max(written, archived_at_) >= kOneArchivedFile || now - written >= kAllArchivedFiles;
}

ShutdownStep ShutdownWatch::look(Instant now, std::optional<ControlState> control,
                                 const std::vector<ServerProcess>& processes, const std::string& archived) {
    if (archived != std::exchange(archived_, archived)) archived_at_ = now;
    if (!written_ && (control == ControlState::shut_down || control == ControlState::shut_down_in_recovery))
        written_ = now;
    const std::vector<pid_t> senders = of_kind(processes, ProcessKind::sender);
    const auto has_ended = [&](pid_t member) { return !is_among(member, senders); };
    // Only a sender that ends after the checkpoint shows that its standby has it.
    if (!written_) std::erase_if(plan_.members, has_ended);
    if (!written_ && control == ControlState::shutting_down) return {};
    if (!of_kind(processes, ProcessKind::client).empty() || !of_kind(processes, ProcessKind::startup).empty())
        return {.gives_up = now - begun_ >= kSessionsEnd};

    const bool one_has_everything = std::ranges::any_of(plan_.members, has_ended);
    ShutdownStep step;
    for (const pid_t sender : senders) {
        const Instant due =
            written_ ? *written_ + kStandbysConfirm
                     : begun_ + (is_among(sender, plan_.standbys) ? kStandbysFollow : kConsumersConfirm);
        if (now < due || is_awaited(sender, one_has_everything)) continue;
        if (ended_.contains(sender) && now < ended_.at(sender) + kSenderExits) continue;
        step.senders.push_back(sender);
        ended_[sender] = now;
    }
    const std::vector<pid_t> archivers = of_kind(processes, ProcessKind::archiver);
    if (written_ && senders.empty() && !archivers.empty() && archiver_is_late(now, *written_))
        step.archiver = archivers.front();
    return step;
}

}  // namespace pgherd::postgres
