#include "agent/brain/rest_gateway.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/brain/rest_auth.h"

namespace pgherd::agent {
namespace {

using api::GatewayReport;

constexpr std::size_t kMaxGatewayName = 255;

// It appears in the status, in the history and as a label.
bool is_gateway_name(std::string_view name) {
    return !name.empty() && name.size() <= kMaxGatewayName &&
           std::ranges::none_of(name, [](unsigned char c) { return c < ' ' || c == 0x7f; });
}

void add_per_gateway(Exposition& out, const Gateways& gateways, MetricName metric, auto value_of) {
    out.family(metric);
    for (const auto& [name, entry] : gateways.entries())
        out.sample(std::invoke(value_of, entry.report), {{"gateway", name}});
}

// A series that began with the first ended session would hide that session from rate().
std::map<std::string, std::uint64_t> ended_with_zeros(const GatewayReport& report) {
    std::map<std::string, std::uint64_t> ended = report.sessions.ended;
    for (int loss = 0; loss <= static_cast<int>(api::SessionLoss::server_lost); ++loss)
        ended.try_emplace(std::string(to_string(static_cast<api::SessionLoss>(loss))), 0);
    return ended;
}

}  // namespace

void put_gateway(WriteCall call) {
    if (call.request.body.size() > Gateways::kMaxReportBytes)
        return call.reply(text_answer(
            413, fmt::format("a gateway's report must not exceed {} bytes", Gateways::kMaxReportBytes)));
    auto report = parse_as<GatewayReport>(call.request.body);
    if (!report) return call.reply(text_answer(400, report.error().message));
    if (!is_gateway_name(report->name))
        return call.reply(text_answer(
            400, fmt::format("\"name\" must have 1 to {} printable characters", kMaxGatewayName)));
    report->user = gateway_user(call.state, call.request);
    const std::string prefix = report->user + "/";
    if (!report->user.empty() &&
        (!report->name.starts_with(prefix) || report->name.find('/', prefix.size()) != std::string::npos))
        return call.reply(
            text_answer(400, fmt::format(R"("name" must be "{}" and a name without a slash)", prefix)));
    const api::GatewayAnswer answer{
        .peers = call.state.gateways.peers_of(report->name, call.state.decision.memory),
        .login = call.state.steward.report.duty("pooler_login").login};
    const Status taken = call.commands.take_gateway_report(std::move(*report), call.request.peer_address);
    if (!taken) return call.reply(text_answer(503, taken.error().message));
    call.reply({200, write_json(answer), "application/json", {}});
}

HttpResponse get_gateway(const AgentState& state, const HttpRequest&) {
    api::GatewayList list;
    for (const auto& [name, entry] : state.gateways.entries())
        list.gateways.push_back({entry.report, entry.host});
    return {200, write_json(list), "application/json", {}};
}

void add_gateway_metrics(Exposition& out, const AgentState& state) {
    const Gateways& gateways = state.gateways;
    if (!state.serves_as_leader() || gateways.entries().empty()) return;
    add_per_gateway(out, gateways, "pgherd_gateway_clients", &GatewayReport::clients);
    add_per_gateway(out, gateways, "pgherd_gateway_waiting_clients", &GatewayReport::waiting);
    add_per_gateway(out, gateways, "pgherd_gateway_logins_total", &GatewayReport::logins);
    add_per_gateway(out, gateways, "pgherd_gateway_refused_logins_total", &GatewayReport::refused_logins);
    add_per_gateway(out, gateways, "pgherd_gateway_canceled_commits_total", &GatewayReport::canceled_commits);
    add_per_gateway(out, gateways, "pgherd_gateway_trouble",
                    [](const GatewayReport& report) { return int(!report.trouble.empty()); });
    add_per_gateway(out, gateways, "pgherd_gateway_sessions_moved_total",
                    [](const GatewayReport& report) { return report.sessions.moved; });
    out.family("pgherd_gateway_sessions_ended_total");
    for (const auto& [name, entry] : gateways.entries())
        for (const auto& [reason, count] : ended_with_zeros(entry.report))
            out.sample(count, {{"gateway", name}, {"reason", reason}});
}

}  // namespace pgherd::agent
