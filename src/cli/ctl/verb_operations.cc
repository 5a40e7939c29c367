// operations, cancel.
#include <algorithm>
#include <memory>

#include "cli/ctl/operations.h"

namespace pgherd::ctl {
namespace {

// Finds the operation with this ID. Fails if there is none, or if it is automatic.
Result<api::Operation> ordered_operation(Context& context, const ClusterView& view, const std::string& id) {
    const std::vector<api::Operation> all = list_operations(context, view);
    const auto found = std::ranges::find(all, id, &api::Operation::id);
    if (found == all.end())
        return invalid(fmt::format("operation \"{}\" does not exist; see `pgherd ctl operations`", id));
    if (found->automatic) return fail("an automatic operation cannot be followed or cancelled");
    return *found;
}

std::unique_ptr<api::Caller> caller_for(Context& context, const ClusterView& view,
                                        const api::Operation& operation) {
    if (api::duty_of(operation.kind) == api::kImportDuty)
        return std::make_unique<LeaderWaiter>(context, operation.findings);
    return std::make_unique<Waiter>(context, view);
}

Status follow(Context& context, const ClusterView& view, const std::string& id) {
    PGHERD_TRY(const api::Operation operation, ordered_operation(context, view, id));
    if (operation.kind == api::OperationKind::major_upgrade)
        return follow_upgrade(context, view, std::nullopt);
    PGHERD_TRY(const api::Operation done,
               api::follow_order(*caller_for(context, view, operation), operation));
    context.say("{}", done.text);
    return {};
}

struct OperationsOptions {
    Format format = Format::pretty;
    std::string follow;
};

Status operations(Context& context, const OperationsOptions& options) {
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    if (!options.follow.empty()) return follow(context, loaded.view, options.follow);
    Table table{.columns = {{"ID"}, {"Kind"}, {"Member"}, {"State"}, {"Started"}, {"Text"}}};
    for (const api::Operation& operation : list_operations(context, loaded.view))
        table.rows.push_back({Json(operation.id), Json(to_string(operation.kind)), Json(operation.member),
                              Json(to_string(operation.state)), Json(to_seconds(operation.began)),
                              Json(operation.text)});
    if (table.rows.empty() && options.format == Format::pretty)
        context.say("No operations");
    else
        context.terminal.print(render(table, options.format, true));
    return {};
}

Status cancel_one(Context& context, const ClusterView& view, const api::Operation& operation) {
    if (operation.kind == api::OperationKind::major_upgrade) {
        PGHERD_TRY(const std::string text, ask_about_upgrade(context, view, api::cancel_upgrade()));
        context.say("{}", text);
        return {};
    }
    const auto ended = api::run_order(*caller_for(context, view, operation), operation.member,
                                      api::Order::of(operation.kind, operation.id).cancellation());
    if (ended) return fail(ErrorCode::conflict, "too late to cancel: " + ended->text);
    if (ended.error().code != ErrorCode::failed) return std::unexpected(ended.error());
    context.say("{} on {}: {}", to_string(operation.kind), operation.member, ended.error().message);
    return {};
}

// Gives the id of an abandoned import that still holds the names of its databases, if there is one. A steward
// that has just started, or has just become the primary's, does not list any import yet, and is waited for.
std::string await_import(Context& context, const ClusterView& view) {
    if (!view.leader_member() || !view.leader_member()->takes_writes()) return {};
    LeaderWaiter leader(context);
    const auto report = api::ask_steward(leader, kTheLeader);
    if (!report || report->duty(api::kImportDuty).name.empty()) return {};
    const auto duty = api::ask_import_duty(leader, kTheLeader);
    if (!duty)
        context.terminal.complain("warning: cannot tell whether an import is running: " +
                                  duty.error().message);
    return duty && duty->warning ? duty->import->id : "";
}

Status cancel(Context& context, const std::string& id) {
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    const std::string abandoned = id.empty() ? await_import(context, loaded.view) : "";
    context.remote.catch_interrupts();
    if (!id.empty()) {
        PGHERD_TRY(const api::Operation operation, ordered_operation(context, loaded.view, id));
        if (!operation.open())
            return fail(ErrorCode::conflict, "the operation has already finished: " + operation.text);
        return cancel_one(context, loaded.view, operation);
    }
    std::vector<api::Operation> orders = list_operations(context, loaded.view);
    std::erase_if(orders, [&](const api::Operation& operation) {
        if (operation.id == abandoned) return false;
        return !operation.open() || operation.automatic || api::duty_of(operation.kind).empty();
    });
    if (orders.empty()) context.say("Nothing to cancel");
    // Otherwise a waiting order would begin when the one before it has been cancelled.
    std::ranges::sort(orders, {}, &api::Operation::state);
    for (const api::Operation& operation : orders) PGHERD_CHECK(cancel_one(context, loaded.view, operation));
    return {};
}

}  // namespace

void add_operations(CommandLine& line) {
    auto options = std::make_shared<OperationsOptions>();
    VerbLine verb = line.verb(
        "operations", "Show running and recent backups, restores, verifications, imports and upgrades");
    verb.format("-f,--format", options->format);
    verb.text("--follow", options->follow,
              "Show this operation's progress until it ends; Ctrl-C leaves it running", "ID");
    verb.examples(
        "  pgherd ctl operations\n"
        "  pgherd ctl operations --follow 1a2b3c4d5e6-4242   fails if the operation fails\n");
    verb.runs([options](Context& context) { return operations(context, *options); });
}

void add_cancel(CommandLine& line) {
    auto id = std::make_shared<std::string>();
    VerbLine verb = line.verb(
        "cancel",
        "Cancel a backup, a verification, an import, or a restore that has not yet replaced the data");
    verb.text("--id", *id, "Only this operation, which may also be a major upgrade", "ID");
    verb.examples(
        "  pgherd ctl cancel                         cancels all that were requested\n"
        "  pgherd ctl cancel --id 1a2b3c4d5e6-4242   cancels one from `pgherd ctl operations`\n");
    verb.runs([id](Context& context) { return cancel(context, *id); });
}

}  // namespace pgherd::ctl
