// Orders an operation, follows it to its end, and cancels it when the user interrupts. `ctl` and the charm's
// actions block in these functions. The operator, which cannot wait, calls find_operation() in each pass and
// repeats the order until it is found.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/api/request.h"
#include "cluster/api/steward_report.h"

namespace pgherd::api {

// Whoever waits for an operation.
class Caller {
  public:
    virtual ~Caller() = default;
    // Any HTTP status is a reply.
    virtual Result<Reply> call(const std::string& member, const Request& request) = 0;
    virtual void wait(Duration duration) = 0;
    // Gets each new text of the operation, and notices about its cancellation.
    virtual void show(const std::string& text) = 0;
    // The first interrupt cancels the operation, and the second one ends the wait.
    virtual int interrupts() const { return 0; }
};

// Error: unavailable, if no steward reports there.
Result<StewardReport> ask_steward(Caller& caller, const std::string& member);
// Waits until the steward has read the record of the import, as a new one must. Its `import` is then set,
// with an empty id if there has never been one.
Result<DutyReport> ask_import_duty(Caller& caller, const std::string& member);
std::optional<Operation> find_operation(const StewardReport& report, const std::string& member,
                                        const std::string& id);

// The functions below return the operation once it is done. If it has failed, the error has the code `failed`
// and the operation's text. With any other code, the operation may still be running.

// A steward that is restarting misses an order, so the order is repeated until the steward lists it.
// `until`: `running` returns as soon as the operation has begun. An import is also returned once it is
// ready for its cut-over.
Result<Operation> run_order(Caller& caller, const std::string& member, const Order& order,
                            OperationState until = OperationState::done);
// Follows an operation that a steward runs already.
Result<Operation> follow_order(Caller& caller, const Operation& operation);
// The same for an import, but only until it is ready for its cut-over.
Result<Operation> follow_until_ready(Caller& caller, const Operation& import);
// Ends an import without its source, and waits until its copy has been deleted.
Status forget_import(Caller& caller, const std::string& member, const std::string& id);

// `look` returns nothing while it does not see the attempt. `cancel` asks the agents to give it up,
// and is called only after an interrupt.
Result<Operation> follow_upgrade(Caller& caller, const std::function<std::optional<Operation>()>& look,
                                 const std::function<Status()>& cancel);

}  // namespace pgherd::api
