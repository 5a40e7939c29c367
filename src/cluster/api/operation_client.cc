#include "cluster/api/operation_client.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace pgherd::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBetweenLooks = 250ms;
constexpr Duration kBetweenRepeats = 1s;
constexpr Duration kStewardPatience = 30s;
constexpr Duration kUpgradePatience = 5min;  // an upgrade outlives a restart of the agents

struct Watch {
    // An error is the reason why the operation cannot be seen.
    std::function<Result<Operation>()> look;
    std::function<void()> cancel;
    // Called once a second; an error ends the wait.
    std::function<Status()> repeat = [] { return Status{}; };
    Duration patience;
    OperationState until = OperationState::done;
    bool past_ready = false;
};

void show_new_findings(Caller& caller, const Operation& operation, std::vector<ImportFinding>& shown) {
    for (const ImportFinding& finding : operation.findings)
        if (std::ranges::count(shown, finding) == 0) caller.show(shown.emplace_back(finding).lines());
}

Result<Operation> watch_operation(Caller& caller, const Watch& watch) {
    std::string shown;
    std::vector<ImportFinding> findings;
    Duration unseen{};
    bool cancelled = false;
    for (Duration waited = kBetweenLooks;; waited += kBetweenLooks) {
        if (caller.interrupts() > 0 && !std::exchange(cancelled, true)) watch.cancel();
        if (caller.interrupts() > 1)
            return fail(ErrorCode::cancelled,
                        "the operation may still be running; see `pgherd ctl operations`");
        caller.wait(kBetweenLooks);
        auto seen = watch.look();
        unseen = seen ? Duration{} : unseen + kBetweenLooks;
        if (unseen >= watch.patience)
            return fail(ErrorCode::timeout,
                        fmt::format("lost track of the operation, which may still be running: {}",
                                    seen.error().message));
        if (seen) show_new_findings(caller, *seen, findings);
        if (seen && seen->state == OperationState::failed) return fail(seen->text);
        if (seen && (seen->state >= watch.until || (seen->ready && !watch.past_ready))) return seen;
        if (seen && !seen->text.empty() && std::exchange(shown, seen->text) != seen->text) caller.show(shown);
        if (waited % kBetweenRepeats == Duration{}) PGHERD_CHECK(watch.repeat());
    }
}

// An operation of one steward.
class StewardWatch {
  public:
    // `to_send`: whether the order has to be sent, or the steward has it already.
    StewardWatch(Caller& caller, std::string member, Order order, bool to_send)
        : caller_(caller), member_(std::move(member)), order_(std::move(order)), to_send_(to_send) {}

    Result<Operation> run(OperationState until, bool past_ready) {
        // The agent of an earlier release would publish the secret in its events.
        if (order_.secret) PGHERD_CHECK(ask_import_duty(caller_, member_));
        if (to_send_) PGHERD_CHECK(deliver());
        return watch_operation(
            caller_, {.look = [this] { return look(); },
                      .cancel = [this] { cancel(); },
                      .repeat = [this] { return to_send_ && steward_answers_ ? deliver() : Status{}; },
                      .patience = kStewardPatience,
                      .until = until,
                      .past_ready = past_ready});
    }

  private:
    // A member that has just started has no steward yet.
    Status deliver() {
        for (Duration waited{};; waited += kBetweenLooks) {
            PGHERD_TRY(const Reply reply, caller_.call(member_, post_order(order_)));
            if (reply.ok()) return {};
            if (reply.reason != Reason::no_steward || waited >= kStewardPatience || caller_.interrupts() > 0)
                return fail(ErrorCode::unavailable, fmt::format("{}: {}", member_, reply.body));
            caller_.wait(kBetweenLooks);
        }
    }

    // Nothing shows that a cancellation has arrived, so it is repeated until the operation ends.
    Result<Operation> look() {
        const auto report = ask_steward(caller_, member_);
        steward_answers_ = report.has_value();
        if (!report) return std::unexpected(report.error());
        auto operation = find_operation(*report, member_, order_.id);
        // The check of an import's source does not outlive its steward.
        if (!operation && order_.secret) to_send_ = true;
        if (!operation) return fail(fmt::format("{} does not list it", member_));
        to_send_ = order_.cancels;
        return std::move(*operation);
    }

    void cancel() {
        caller_.show("Cancelling; a restore that has started replacing the data will continue");
        order_ = order_.cancellation();
        to_send_ = true;
        static_cast<void>(deliver());
    }

    Caller& caller_;
    std::string member_;
    Order order_;
    bool to_send_;
    bool steward_answers_ = false;
};

}  // namespace

Result<StewardReport> ask_steward(Caller& caller, const std::string& member) {
    PGHERD_TRY(Reply reply, caller.call(member, get("steward")));
    auto report = accepted_as<StewardReport>(std::move(reply));
    if (report && !report->duty(kSilentSteward).fails()) return report;
    return fail(
        ErrorCode::unavailable,
        fmt::format("{}: {}", member, report ? report->duty(kSilentSteward).text : report.error().message));
}

Result<DutyReport> ask_import_duty(Caller& caller, const std::string& member) {
    for (Duration waited{};; waited += kBetweenLooks) {
        const auto report = ask_steward(caller, member);
        if (report && report->duty(kImportDuty).import) return report->duty(kImportDuty);
        if (waited < kStewardPatience) {
            caller.wait(kBetweenLooks);
            continue;
        }
        if (!report) return std::unexpected(report.error());
        return fail(ErrorCode::unavailable,
                    member + (report->duty(kImportDuty).name.empty()
                                  ? " cannot import; upgrade pgherd on all members first"
                                  : " is not running as the primary"));
    }
}

std::optional<Operation> find_operation(const StewardReport& report, const std::string& member,
                                        const std::string& id) {
    for (Operation& operation : report.operations(member))
        if (operation.id == id) return std::move(operation);
    return std::nullopt;
}

Result<Operation> run_order(Caller& caller, const std::string& member, const Order& order,
                            OperationState until) {
    return StewardWatch(caller, member, order, true).run(until, order.cancels);
}

Result<Operation> follow_order(Caller& caller, const Operation& operation) {
    return StewardWatch(caller, operation.member, Order::of(operation.kind, operation.id), false)
        .run(OperationState::done, true);
}

Result<Operation> follow_until_ready(Caller& caller, const Operation& import) {
    return StewardWatch(caller, import.member, Order::of(import.kind, import.id), false)
        .run(OperationState::done, false);
}

// The operation may have ended long before, so its state does not show that this order has been carried out.
Status forget_import(Caller& caller, const std::string& member, const std::string& id) {
    Order order = Order::of(OperationKind::import, id).cancellation();
    order.forget = true;
    for (Duration waited{};; waited += kBetweenLooks) {
        const auto ended = run_order(caller, member, order);
        if (!ended && ended.error().code != ErrorCode::failed) return std::unexpected(ended.error());
        PGHERD_TRY(const DutyReport duty, ask_import_duty(caller, member));
        if (duty.import->id != id || !duty.import->active) return {};
        if (duty.fails() && waited >= kStewardPatience)
            return fail(ErrorCode::timeout, "the import has not finished cleaning up: " + duty.text);
    }
}

Result<Operation> follow_upgrade(Caller& caller, const std::function<std::optional<Operation>()>& look,
                                 const std::function<Status()>& cancel) {
    const auto see = [&]() -> Result<Operation> {
        if (auto operation = look()) return std::move(*operation);
        return fail("no member reports the upgrade");
    };
    const auto give_up = [&] {
        if (const Status cancelled = cancel(); !cancelled) caller.show(cancelled.error().message);
    };
    return watch_operation(caller, {.look = see, .cancel = give_up, .patience = kUpgradePatience});
}

}  // namespace pgherd::api
