// PUT /gateway: what a gateway tells an agent, and the agent's answer.
//
// A gateway reports to the leader and to each standby on which it has sessions: when something changes, and
// every kGatewayReportInterval otherwise. Before an agent stops PostgreSQL in order, it waits until the
// gateways that report to it are `ready`. docs/reference/rest-api.md describes each key.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/json/codec.h"

namespace pgherd::api {

inline constexpr std::chrono::seconds kGatewayReportInterval{15};
// How much longer than `drain` a stop, or its preparation, waits for a gateway that keeps reporting `busy`.
inline constexpr std::chrono::seconds kGatewayOvertime{15};

// An application's gateway has no credentials for the REST API. It authenticates as its PostgreSQL user, with
// the derived_password() for this purpose of that user's SCRAM ServerKey.
inline constexpr std::string_view kGatewayReportPurpose = "gateway report";

// Why a gateway ended a session instead of moving it.
enum class SessionLoss : std::uint8_t {
    transaction,
    advisory_lock,
    temporary_object,
    held_cursor,
    unlogged_table,
    replication,
    computed_setting,
    unreadable_state,
    restore_failed,
    missing_state,
    no_server,
    server_lost,
};
// The key in `SessionCounts::ended`, and the label of the metric.
std::string_view to_string(SessionLoss loss);
// Completes "the session ...", or "3 sessions ...": "held an advisory lock".
std::string_view describe(SessionLoss loss);
std::optional<SessionLoss> parse_session_loss(std::string_view name);

struct SessionCounts {
    std::uint64_t moved = 0;
    std::map<std::string, std::uint64_t> ended;  // by SessionLoss
    bool operator==(const SessionCounts&) const = default;
};

// What a change or restart of the primary did to the sessions of the primary port.
struct GatewayMove {
    std::string at;  // when clients went on, in ISO 8601
    std::string from;
    std::string to;
    SessionCounts sessions;
    bool operator==(const GatewayMove&) const = default;
};

// A session that a switchover would end.
struct BlockedSession {
    std::string user;
    std::string database;
    std::string address;
    std::string application;
    std::uint32_t pid = 0;
    std::string cause;  // a SessionLoss
    std::string detail;
    bool operator==(const BlockedSession&) const = default;
};

// What a dry run has found in one gateway.
struct Forecast {
    static constexpr std::size_t kMostExamples = 20;
    SessionCounts sessions;
    std::vector<BlockedSession> examples;
    bool operator==(const Forecast&) const = default;
};

struct GatewayReport {
    std::string name;
    std::string user;  // of an application's gateway; the agent sets it
    // For the primary; other gateways forward cancel requests there. 0: it accepts no connections from them.
    std::uint16_t port = 0;
    // The gateway knows that the recipient is about to stop, and has no session left to wait for.
    bool ready = false;
    // It knows that the recipient is preparing a stop, and could hold all sessions at once. Absent: it is of
    // a release that does not prepare.
    std::optional<bool> prepared;
    // It is working towards one of the two, and says so several times a second.
    bool busy = false;
    // The last report to this recipient, which forgets the gateway.
    bool leaving = false;
    bool listens = false;  // some session has run LISTEN
    std::string trouble;   // why it cannot serve clients
    std::string warning;   // why it could not serve some client that it had admitted

    std::uint64_t clients = 0;
    std::uint64_t waiting = 0;  // sessions and logins that are waiting for a server
    // Since the gateway started:
    std::uint64_t logins = 0;
    std::uint64_t refused_logins = 0;
    std::uint64_t canceled_commits = 0;  // whose wait for the standbys was canceled
    SessionCounts sessions;
    std::optional<GatewayMove> move;   // the latest
    std::optional<Forecast> forecast;  // during a dry run

    bool operator==(const GatewayReport&) const = default;
};

// GET /gateway.
struct ListedGateway {
    GatewayReport report;
    std::string host;  // from which its report came
};
struct GatewayList {
    std::vector<ListedGateway> gateways;
};

// POST /switchover/check.
struct DryRunResult {
    std::string successor;
    std::map<std::string, std::optional<Forecast>> gateways;  // null: it has not answered in time
};

struct GatewayPeer {
    std::string name;
    std::string host;  // from which its report came
    std::uint16_t port = 0;
    bool listens = false;
    std::string user = {};
};

struct GatewayAnswer {
    std::vector<GatewayPeer> peers;  // the other gateways that report to this agent
    std::string login;               // DutyReport::login of this member's steward, if it is known
};

void fields(Codec& codec, SessionCounts& counts);
void fields(Codec& codec, GatewayMove& move);
void fields(Codec& codec, BlockedSession& session);
void fields(Codec& codec, Forecast& forecast);
void fields(Codec& codec, GatewayReport& report);
void fields(Codec& codec, DryRunResult& result);
void fields(Codec& codec, ListedGateway& gateway);
void fields(Codec& codec, GatewayList& list);
void fields(Codec& codec, GatewayPeer& peer);
void fields(Codec& codec, GatewayAnswer& answer);

}  // namespace pgherd::api
