#include "cluster/api/gateway_report.h"

#include <algorithm>
#include <array>

#include "lib/base/enum_names.h"

namespace pgherd::api {
namespace {

struct LossWords {
    SessionLoss value;
    std::string_view name;
    std::string_view description;
};

constexpr auto kLossWords = std::to_array<LossWords>({
    {SessionLoss::transaction, "transaction", "had a transaction open for longer than gateway.drain"},
    {SessionLoss::advisory_lock, "advisory_lock", "held an advisory lock"},
    {SessionLoss::temporary_object, "temporary_object", "had a temporary object"},
    {SessionLoss::held_cursor, "held_cursor", "had a cursor WITH HOLD"},
    {SessionLoss::unlogged_table, "unlogged_table", "may have used an unlogged table"},
    {SessionLoss::replication, "replication", "used the replication protocol"},
    {SessionLoss::computed_setting, "computed_setting", "may have set a parameter with a computed name"},
    {SessionLoss::unreadable_state, "unreadable_state", "had state that could not be read back"},
    {SessionLoss::restore_failed, "restore_failed", "could not be restored on the new server"},
    {SessionLoss::missing_state, "missing_state",
     "used a sequence value, an unlogged table or an invalid prepared statement from before the move"},
    {SessionLoss::no_server, "no_server", "waited for a server for longer than gateway.hold"},
    {SessionLoss::server_lost, "server_lost", "ran on a server that failed"},
});

}  // namespace

std::string_view to_string(SessionLoss loss) {
    return enum_name(kLossWords, loss);
}

std::string_view describe(SessionLoss loss) {
    return std::ranges::find(kLossWords, loss, &LossWords::value)->description;
}

std::optional<SessionLoss> parse_session_loss(std::string_view name) {
    return enum_value(kLossWords, name);
}

void fields(Codec& codec, SessionCounts& counts) {
    codec.always("moved", counts.moved);
    codec.always("ended", counts.ended);
}

void fields(Codec& codec, GatewayMove& move) {
    codec.always("at", move.at);
    codec.always("from", move.from);
    codec.always("to", move.to);
    codec.always("sessions", move.sessions);
}

void fields(Codec& codec, BlockedSession& session) {
    codec.always("user", session.user);
    codec.always("database", session.database);
    codec.always("address", session.address);
    codec.always("application", session.application);
    codec.always("pid", session.pid);
    codec.always("cause", session.cause);
    codec.field("detail", session.detail);
}

void fields(Codec& codec, Forecast& forecast) {
    codec.always("sessions", forecast.sessions);
    codec.always("examples", forecast.examples);
}

void fields(Codec& codec, GatewayReport& report) {
    codec.always("name", report.name);
    codec.field("user", report.user);
    codec.always("port", report.port);
    codec.field("ready", report.ready);
    codec.field("prepared", report.prepared);
    codec.field("busy", report.busy);
    codec.field("leaving", report.leaving);
    codec.field("listens", report.listens);
    codec.field("trouble", report.trouble);
    codec.field("warning", report.warning);
    codec.always("clients", report.clients);
    codec.always("waiting", report.waiting);
    codec.always("logins", report.logins);
    codec.always("refused_logins", report.refused_logins);
    codec.always("canceled_commits", report.canceled_commits);
    codec.always("sessions", report.sessions);
    codec.field("move", report.move);
    codec.field("forecast", report.forecast);
}

void fields(Codec& codec, DryRunResult& result) {
    codec.always("successor", result.successor);
    codec.always("gateways", result.gateways);
}

void fields(Codec& codec, ListedGateway& gateway) {
    fields(codec, gateway.report);
    codec.always("host", gateway.host);
}

void fields(Codec& codec, GatewayList& list) {
    codec.always("gateways", list.gateways);
}

void fields(Codec& codec, GatewayPeer& peer) {
    codec.always("name", peer.name);
    codec.always("host", peer.host);
    codec.always("port", peer.port);
    codec.always("listens", peer.listens);
    codec.field("user", peer.user);
}

void fields(Codec& codec, GatewayAnswer& answer) {
    codec.always("peers", answer.peers);
    codec.field("login", answer.login);
}

}  // namespace pgherd::api
