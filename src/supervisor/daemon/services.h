// The services as they run: a ServiceMachine each, and the process, timer and tasks that belong to it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "supervisor/daemon/runtime.h"
#include "supervisor/logs/hub.h"
#include "supervisor/plan/service_machine.h"

namespace pgherd::supervisor {

class Services {
  public:
    // Called when the end of a service is to end the supervisor, too.
    using ShutDown = std::function<void(int code, std::string_view why)>;
    // `end_with_us`: services get SIGTERM when the supervisor is gone.
    Services(const Runtime& runtime, LogHub& logs, bool end_with_us, ShutDown shut_down);
    ~Services();

    // A process that has run this long ends a series of failures.
    static constexpr Duration kSteadyRun = std::chrono::seconds(10);

    struct Entry {
        explicit Entry(supervise::ServiceMachine given) : machine(std::move(given)) {}
        supervise::ServiceMachine machine;
        int pid = 0;  // 0 = none
        Timer timer;
        std::string_view current = "inactive";
        std::optional<WallTime> since;               // when `current` changed
        std::vector<supervise::TaskId> start_tasks;  // several changes may want the same
        std::vector<supervise::TaskId> stop_tasks;
        supervise::UserGroup owner;  // as the last start had them, with the workload's
        supervise::StringMap environment;
        Instant launched;
        int failures = 0;     // in a row
        std::string failure;  // the latest: "exited with code 1: " and the last line of output
    };
    const Entry* find(std::string_view name) const;
    const std::map<std::string, Entry, std::less<>>& all() const { return entries_; }

    bool running(std::string_view name) const;  // or waiting to be started again
    std::vector<std::string> all_running() const;
    // Whether the configuration differs from that of the last start.
    bool changed(const std::string& name) const;
    Status signal(const std::string& name, int number) const;

    // Called after each event of a service.
    std::function<void()> on_event;
    // Called when what clients see of a service has changed.
    std::function<void()> on_change;
    std::string listing;  // the API's answer about all services; empty when one of them has changed since

    void check_failed(const std::string& check);
    void check_recovered(const std::string& check);

  private:
    void start(supervise::TaskId task);
    void stop(supervise::TaskId task);
    void abort_start(supervise::TaskId task);
    void handle(const std::string& name, const supervise::ServiceEvent& event);
    supervise::ServiceEvent launch(Entry& entry);
    Result<int> start_process(Entry& entry, const supervise::Service& service);
    void finished(Entry& entry, const supervise::service_effect::Finished& effect);
    void arm(Entry& entry, const supervise::service_effect::Arm& effect);
    void exited(const std::string& name, int pid, int code);
    void note_exit(Entry& entry, int code);

    const Runtime& runtime_;
    LogHub& logs_;
    bool end_with_us_;
    ShutDown shut_down_;
    std::map<std::string, Entry, std::less<>> entries_;
};

}  // namespace pgherd::supervisor
