// Operations: work that takes a while, has an id and a state, and can be followed from anywhere.
//
// A new kind needs an enumerator here, a row and a column in the table of operation.cc, a duty that runs it,
// and a command that orders it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/import.h"
#include "lib/base/result.h"
#include "lib/json/codec.h"

namespace pgherd::api {

enum class OperationKind : std::uint8_t {
    unknown,  // of a later release, or misspelled in an order
    backup,
    restore,
    verify,
    rolling_restart,  // for changed parameters or a minor version
    rolling_update,   // of pods
    major_upgrade,
    import,
    import_check,
    cutover,  // of the import
    // The agents run these, and do not list them.
    switchover,
    restart,  // of the leader
    site_switchover,
};
inline constexpr OperationKind kLastOperationKind = OperationKind::site_switchover;
std::string_view to_string(OperationKind kind);
std::optional<OperationKind> parse_operation_kind(std::string_view name);
std::string_view in_words(OperationKind kind);  // "an import"
// The steward's duty that takes orders of this kind. Empty if it is not started by an order.
std::string_view duty_of(OperationKind kind);

// What becomes of an operation that is wanted while another one runs.
enum class Conflict : std::uint8_t {
    none,      // both run
    waits,     // until the running one has ended
    preempts,  // the running one is ended
    refused,
};
Conflict conflict(OperationKind running, OperationKind wanted);
bool forbids_others(OperationKind running);
// For those who act without asking the leader. `running` is its Member::operations.
Status check_overlap(const std::vector<std::string>& running, OperationKind wanted);

enum class OperationState : std::uint8_t { waiting, running, done, failed };
std::string_view to_string(OperationState state);
std::optional<OperationState> parse_operation_state(std::string_view name);

struct Operation {
    std::string id;  // unique among those of a member
    OperationKind kind = OperationKind::unknown;
    OperationState state = OperationState::waiting;
    std::string text;        // its progress, its outcome, or what it waits for
    std::string began;       // ISO 8601; earlier releases do not report it
    std::string backup;      // the label of the backup that it has made
    std::string member;      // that runs it; empty = the whole cluster
    bool automatic = false;  // nobody has ordered it, so it can be neither followed nor cancelled
    bool ready = false;      // an import that only waits for its cut-over
    std::vector<ImportFinding> findings = {};

    bool open() const { return state == OperationState::waiting || state == OperationState::running; }
};

// An agent leaves this key of an order out of its events, and gives its value only to its steward.
inline constexpr std::string_view kOrderSecret = "secret";

// The body of POST /steward. A steward carries out each id once, so an order may be repeated.
struct Order {
    std::string duty;
    std::string id;
    OperationKind kind = OperationKind::unknown;
    bool cancels = false;              // the operation that has this id
    std::string type;                  // of a backup: "full", "diff" or "incr"
    std::string to;                    // the recovery target of a restore
    bool remove_absent_users = false;  // a restore need not keep the users of the cluster spec
    std::string claim;                 // the name of a repository that a backup may start anew or take over
    std::optional<ImportOptions> import = {};
    std::optional<ImportSource> secret = {};
    bool forget =
        false;  // the source is lost: a cancelled import does not clean it, and a cut-over does without it
    bool operator==(const Order&) const = default;

    static Order of(OperationKind kind, std::string id);
    Order cancellation() const { return {.duty = duty, .id = id, .cancels = true}; }
};

// `id`, `member` and `automatic` are not among the fields; the report that holds an operation has them.
void fields(Codec& codec, Operation& operation);
void fields(Codec& codec, Order& order);

}  // namespace pgherd::api
