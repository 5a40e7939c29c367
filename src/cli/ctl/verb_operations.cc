// operations, cancel.
#include <algorithm>
#include <array>
#include <memory>

#include "cli/ctl/operations.h"
#include "lib/base/text.h"

namespace pgherd::ctl {
namespace {

// Finds the operation with this ID. Fails if there is none, or if it is automatic.
Result<api::Operation> ordered_operation(const std::vector<api::Operation>& all, const std::string& id) {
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
    PGHERD_TRY(const api::Operation operation, ordered_operation(list_operations(context, view), id));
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
    if (operation.kind == api::OperationKind::major_upgrade) return cancel_upgrade(context, view);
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

Status cancel_by_id(Context& context, const ClusterView& view, const std::vector<api::Operation>& all,
                    const std::string& id) {
    context.remote.catch_interrupts();
    PGHERD_TRY(const api::Operation operation, ordered_operation(all, id));
    if (!operation.open())
        return fail(ErrorCode::conflict, "the operation has already finished: " + operation.text);
    return cancel_one(context, view, operation);
}

// An import's check and its cut-over count as the import.
std::string_view kind_to_cancel(const api::Operation& operation) {
    return api::duty_of(operation.kind) == api::kImportDuty ? "import" : to_string(operation.kind);
}

// Cancels what was ordered from the stewards: all of it if `kind` is empty.
Status cancel_orders(Context& context, const ClusterView& view, const std::string& kind) {
    const std::string abandoned = kind.empty() || kind == "import" ? await_import(context, view) : "";
    context.remote.catch_interrupts();
    std::vector<api::Operation> orders = list_operations(context, view);
    std::erase_if(orders, [&](const api::Operation& operation) {
        if (!kind.empty() && kind_to_cancel(operation) != kind) return true;
        if (operation.id == abandoned) return false;
        return !operation.open() || operation.automatic || api::duty_of(operation.kind).empty();
    });
    if (orders.empty()) context.say("Nothing to cancel");
    // Otherwise a waiting order would begin when the one before it has been cancelled.
    std::ranges::sort(orders, {}, &api::Operation::state);
    for (const api::Operation& operation : orders) PGHERD_CHECK(cancel_one(context, view, operation));
    return {};
}

void mention_scheduled(Context& context, const ClusterView& view) {
    const auto has_restart = [](const auto& entry) { return entry.second.scheduled_restart.has_value(); };
    if (std::ranges::any_of(view.members, has_restart))
        context.terminal.complain("A restart is scheduled; `pgherd ctl cancel restart` cancels it");
    if (view.failover && view.failover->scheduled_at)
        context.terminal.complain("A switchover is scheduled; `pgherd ctl cancel switchover` cancels it");
}

bool is_kind(std::string_view word) {
    constexpr std::array kKinds{"backup",  "verify",     "import",  "restore",
                                "upgrade", "switchover", "restart", "site-switchover"};
    return std::ranges::count(kKinds, word) > 0;
}

struct CancelOptions {
    std::vector<std::string> words;  // [CLUSTER] [WHAT] [MEMBER...]
    std::string id;
    MemberChoice members;
};

// An SQLite file does not tell its cluster's name, but the members do. Empty if none of them answers.
Result<std::string> name_told_by_members(Location location) {
    PGHERD_TRY(const auto remote, connect(location));
    PGHERD_TRY(const Loaded loaded, remote->load());
    for (const Member* member : leader_first(loaded.view))
        if (const auto status = api::status_in(remote->call(*member, api::get("patroni"))))
            return status->agent.scope;
    return std::string();
}

// Selects the cluster that the first word names, if the store holds one.
Status prefer_cluster(const std::vector<std::string>& words, Location& location) {
    if (words.empty() || words[0].empty()) return {};
    const std::string& name = words[0];
    if (name == location.scope || location.detour) return {};
    if (location.store.kind == StoreKind::sqlite) {
        if (!location.scope.empty()) return {};
        PGHERD_TRY(location.scope, name_told_by_members(location));
        // A name that cannot be checked does no harm if the next word says what to cancel.
        if (location.scope.empty() && words.size() > 1 && !is_kind(name)) location.scope = name;
        return {};
    }
    Location named = location;
    named.scope = name;
    const auto found = connect(named);
    if (found) location = std::move(named);
    // A login may be limited to the records of its own cluster.
    const bool is_answered =
        found || found.error().code == ErrorCode::not_found || found.error().code == ErrorCode::denied;
    return is_answered ? Status() : std::unexpected(found.error());
}

// `cancel CLUSTER` keeps its meaning for a cluster that is named like a kind.
void drop_cluster_name(Context& context, std::vector<std::string>& words) {
    if (words.empty() || words[0] != context.scope) return;
    if (words[0] == "restart" && words.size() > 1 && !is_kind(words[1])) return;
    if (words.size() == 1 && is_kind(words[0]))
        context.terminal.complain(fmt::format(
            "\"{0}\" is taken as the cluster's name; for the kind, run `pgherd ctl cancel {0} {0}`",
            words[0]));
    words.erase(words.begin());
}

Status cancel(Context& context, CancelOptions options) {
    std::vector<std::string>& words = options.words;
    drop_cluster_name(context, words);
    // An empty word is a variable that is not set, and must not cancel everything.
    if (std::ranges::count(words, "") > 0) return invalid("the operation to cancel must not be empty");
    const std::string what = words.empty() ? "" : words[0];
    if (words.size() > 1 && what != "restart")
        return invalid(fmt::format("unexpected argument \"{}\"", words[1]));
    if (!what.empty() && !options.id.empty()) return invalid(fmt::format("unexpected argument \"{}\"", what));
    if (options.members.role != RoleFilter::any && what != "restart")
        return invalid("--role applies only to `cancel restart`");
    PGHERD_TRY(const Loaded loaded, context.remote.load());
    if (!options.id.empty())
        return cancel_by_id(context, loaded.view, list_operations(context, loaded.view), options.id);
    if (what == "upgrade") return cancel_upgrade(context, loaded.view);
    if (what == "switchover") return cancel_switchover(context, loaded, "cancel");
    if (what == "site-switchover") return cancel_site_switchover(context);
    if (what == "restart") {
        options.members.names.assign(words.begin() + 1, words.end());
        return cancel_restarts(context, loaded.view, options.members, "cancel");
    }
    if (what.empty()) mention_scheduled(context, loaded.view);
    if (what.empty() || is_kind(what)) return cancel_orders(context, loaded.view, what);
    const std::vector<api::Operation> all = list_operations(context, loaded.view);
    if (std::ranges::count(all, what, &api::Operation::id) == 0)
        return fail(
            ErrorCode::not_found,
            fmt::format("no cluster, kind or operation is named \"{}\"; see `pgherd ctl operations`", what));
    return cancel_by_id(context, loaded.view, all, what);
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
    auto options = std::make_shared<CancelOptions>();
    VerbLine verb = line.bare_verb(
        "cancel",
        "Cancel a running or scheduled operation\n"
        "Without WHAT, it cancels all requested backups, verifications, imports and restores. A restore can\n"
        "be cancelled until it replaces the data, and a major upgrade until it starts the new version.\n"
        "The cluster's name may come first, and takes precedence over a kind of the same name.");
    verb.word(
        "WHAT", options->words,
        "An ID or a kind: backup, verify, import, restore, upgrade, switchover, restart or site-switchover");
    verb.text("--id", options->id, "", "ID").replaced_by = "pgherd ctl cancel ID";
    verb.role(options->members.role);
    verb.yes();
    verb.examples(
        "  pgherd ctl cancel 1a2b3c4d5e6-4242   one from `pgherd ctl operations`\n"
        "  pgherd ctl cancel switchover         the scheduled switchover\n"
        "  pgherd ctl cancel restart member-2   its scheduled restart; without a name, those of all "
        "members\n");
    verb.chooses_cluster([options](Location& location) { return prefer_cluster(options->words, location); });
    verb.runs([options](Context& context) { return cancel(context, *options); });
}

}  // namespace pgherd::ctl
