#include "cluster/api/operation.h"

#include <array>
#include <utility>

#include "lib/base/enum_names.h"

namespace pgherd::api {
namespace {

constexpr std::size_t kKindCount = std::to_underlying(kLastOperationKind) + 1;

struct KindRow {
    OperationKind value;
    std::string_view name;
    std::string_view words;
    std::string_view duty;
    // While it runs, what becomes of each kind, in the order of the rows: it runs (.), waits (w), is refused
    // (R), or preempts this one (p).
    std::string_view others;
};
// A restore and a cut-over end if the primary changes or restarts. An import survives that, but its record
// and its slots belong to one database and one major version. During a major upgrade the members are stopped
// on purpose, and work for the former version ends once the data has been converted.
// clang-format off
constexpr auto kKinds = std::to_array<KindRow>({
    {OperationKind::unknown,         "",                "an operation",        "",          "w............"},
    {OperationKind::backup,          "backup",          "a backup",            "backup",    ".wp...p......"},
    {OperationKind::restore,         "restore",         "a restore",           "backup",    ".ww.wwpR.RRRR"},
    {OperationKind::verify,          "verify",          "a verification",      "verify",    "...w..p......"},
    {OperationKind::rolling_restart, "rolling-restart", "a rolling restart",   "",          "....w........"},
    {OperationKind::rolling_update,  "rolling-update",  "a rolling update",    "",          ".....w......."},
    {OperationKind::major_upgrade,   "major-upgrade",   "a major upgrade",     "",          "....wwRR.R..R"},
    {OperationKind::import,          "import",          "an import",           kImportDuty, "..R...RR....R"},
    {OperationKind::import_check,    "import-check",    "an import check",     kImportDuty, "........w...."},
    {OperationKind::cutover,         "cutover",         "a cut-over",          kImportDuty, "..R.wwRR.wRRR"},
    {OperationKind::switchover,      "switchover",      "a switchover",        "",          "..R...R..RR.R"},
    {OperationKind::restart,         "restart",         "a restart",           "",          "...........R."},
    {OperationKind::site_switchover, "site-switchover", "a change of sites",   "",          "..R...RR.R..."},
});
// clang-format on

constexpr bool covers_every_pair() {
    for (std::size_t row = 0; row < kKinds.size(); ++row)
        if (std::to_underlying(kKinds.at(row).value) != row || kKinds.at(row).others.size() != kKindCount ||
            kKinds.at(row).others.find_first_not_of(".wpR") != std::string_view::npos)
            return false;
    return kKinds.size() == kKindCount;
}
static_assert(covers_every_pair());

const KindRow& row_of(OperationKind kind) {
    return kKinds.at(std::to_underlying(kind));
}

constexpr auto kStates = std::to_array<EnumName<OperationState>>({
    {OperationState::waiting, "waiting"},
    {OperationState::running, "running"},
    {OperationState::done, "done"},
    {OperationState::failed, "failed"},
});

constexpr std::string_view kCancel = "cancel";

}  // namespace

std::string_view to_string(OperationKind kind) {
    return row_of(kind).name;
}

std::optional<OperationKind> parse_operation_kind(std::string_view name) {
    return enum_value(kKinds, name);
}

std::string_view in_words(OperationKind kind) {
    return row_of(kind).words;
}

std::string_view duty_of(OperationKind kind) {
    return row_of(kind).duty;
}

Conflict conflict(OperationKind running, OperationKind wanted) {
    switch (row_of(running).others.at(std::to_underlying(wanted))) {
        case 'w': return Conflict::waits;
        case 'p': return Conflict::preempts;
        case 'R': return Conflict::refused;
        default: return Conflict::none;
    }
}

bool forbids_others(OperationKind running) {
    return row_of(running).others.contains('R');
}

Status check_overlap(const std::vector<std::string>& running, OperationKind wanted) {
    for (const std::string& name : running)
        if (const auto kind = parse_operation_kind(name);
            kind && conflict(*kind, wanted) == Conflict::refused)
            return fail(ErrorCode::conflict, std::string(in_words(*kind)) + " is in progress");
    return {};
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
