#include "cluster/api/operation.h"

#include <array>

#include "lib/base/enum_names.h"

namespace pgherd::api {
namespace {

struct KindRow {
    OperationKind value;
    std::string_view name;
    std::string_view duty = {};
};
constexpr auto kKinds = std::to_array<KindRow>({
    {OperationKind::unknown, ""},
    {OperationKind::backup, "backup", "backup"},
    {OperationKind::restore, "restore", "backup"},
    {OperationKind::verify, "verify", "verify"},
    {OperationKind::rolling_restart, "rolling-restart"},
    {OperationKind::rolling_update, "rolling-update"},
    {OperationKind::major_upgrade, "major-upgrade"},
    {OperationKind::import, "import", kImportDuty},
    {OperationKind::import_check, "import-check", kImportDuty},
    {OperationKind::cutover, "cutover", kImportDuty},
});

struct Exclusion {
    OperationKind running;
    OperationKind wanted;
    Conflict conflict;
};
// Two operations of one kind never run together on a member. These are the other pairs that do not.
constexpr auto kExclusions = std::to_array<Exclusion>({
    {OperationKind::backup, OperationKind::restore, Conflict::preempts},
    {OperationKind::restore, OperationKind::backup, Conflict::waits},
    // A switchover or a restart of the primary would end the restore.
    {OperationKind::restore, OperationKind::rolling_restart, Conflict::waits},
    {OperationKind::restore, OperationKind::rolling_update, Conflict::waits},
    // A change of the primary would end the cut-over, and the application would have paused for nothing.
    {OperationKind::cutover, OperationKind::rolling_restart, Conflict::waits},
    {OperationKind::cutover, OperationKind::rolling_update, Conflict::waits},
    // The members are stopped on purpose, and must not be taken for broken ones.
    {OperationKind::major_upgrade, OperationKind::rolling_restart, Conflict::waits},
    {OperationKind::major_upgrade, OperationKind::rolling_update, Conflict::waits},
    // Their work would be for the former version. They end once the data has been converted.
    {OperationKind::backup, OperationKind::major_upgrade, Conflict::preempts},
    {OperationKind::restore, OperationKind::major_upgrade, Conflict::preempts},
    {OperationKind::verify, OperationKind::major_upgrade, Conflict::preempts},
});

constexpr auto kStates = std::to_array<EnumName<OperationState>>({
    {OperationState::waiting, "waiting"},
    {OperationState::running, "running"},
    {OperationState::done, "done"},
    {OperationState::failed, "failed"},
});

constexpr std::string_view kCancel = "cancel";

std::optional<OperationKind> parse_operation_kind(std::string_view name) {
    return enum_value(kKinds, name);
}

}  // namespace

std::string_view to_string(OperationKind kind) {
    return enum_name(kKinds, kind);
}

std::string_view duty_of(OperationKind kind) {
    return std::ranges::find(kKinds, kind, &KindRow::value)->duty;
}

Conflict conflict(OperationKind running, OperationKind wanted) {
    for (const Exclusion& row : kExclusions)
        if (row.running == running && row.wanted == wanted) return row.conflict;
    return running == wanted ? Conflict::waits : Conflict::none;
}

std::string_view to_string(OperationState state) {
    return enum_name(kStates, state);
}

std::optional<OperationState> parse_operation_state(std::string_view name) {
    return enum_value(kStates, name);
}

Order Order::of(OperationKind kind, std::string id) {
    return {.duty = std::string(duty_of(kind)), .id = std::move(id), .kind = kind};
}

void fields(Codec& codec, Operation& operation) {
    codec.word("state", operation.state, parse_operation_state, OperationState::running);
    codec.always("text", operation.text);
    codec.word("do", operation.kind, parse_operation_kind, OperationKind::unknown);
    codec.field("began", operation.began);
    codec.field("backup", operation.backup);
    codec.field("ready", operation.ready);
    codec.field("findings", operation.findings);
}

void fields(Codec& codec, Order& order) {
    std::string verb(order.cancels ? kCancel : to_string(order.kind));
    codec.always("duty", order.duty);
    codec.always("id", order.id);
    codec.always("do", verb);
    codec.field("type", order.type);
    codec.field("to", order.to);
    codec.field("remove_absent_users", order.remove_absent_users);
    codec.field("claim", order.claim);
    codec.field("import", order.import);
    codec.field(kOrderSecret, order.secret);
    codec.field("forget", order.forget);
    if (!codec.reads()) return;
    order.cancels = verb == kCancel;
    order.kind = parse_operation_kind(verb).value_or(OperationKind::unknown);
}

}  // namespace pgherd::api
