#include "agent/brain/gateways.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cluster/spec/care.h"
#include "lib/base/endpoint.h"
#include "lib/base/text.h"
#include "postgres/scram/scram.h"

namespace pgherd::agent {
namespace {

// For a gateway to hear of the stop and to answer.
constexpr Duration kGatewayRoundTrip = std::chrono::seconds(1);

// When the wait that is in progress began.
std::optional<Instant> current_wait(const ha::Memory& memory) {
    return memory.poolers_done ? std::nullopt : memory.poolers_asked;
}

std::string address_of(const Gateways::Entry& entry) {
    return to_string(Endpoint{entry.host, entry.report.port});
}

std::vector<std::string> troubles_of(const Gateways::Entry& entry) {
    const std::string &name = entry.report.name, address = address_of(entry);
    std::vector<std::string> all;
    if (!entry.report.trouble.empty())
        all.push_back(fmt::format("gateway {} cannot serve clients: {}", name, entry.report.trouble));
    if (entry.alternated)
        all.push_back(fmt::format(
            "the gateways at {} and {} are both named {}, so a switchover may end sessions",
            std::min(address, entry.former_address), std::max(address, entry.former_address), name));
    return all;
}

}  // namespace

void Gateways::configure(const Care& care) {
    enabled_ = care.gateway.enabled;
    drain_ = care.gateway.drain;
    passwords_.clear();
    for (const auto& [name, user] : care.users)
        if (const auto verifier = read_scram_verifier(user.password); verifier && user.login && !user.absent)
            passwords_[name] = derived_password(verifier->server_key, api::kGatewayReportPurpose);
}

std::string Gateways::password_of(const std::string& user) const {
    const auto found = passwords_.find(user);
    return found == passwords_.end() ? "" : found->second;
}

std::optional<Instant> Gateways::current_preparation(const ha::Memory& memory) const {
    const auto& preparation = memory.preparation ? memory.preparation : dry_run_;
    return preparation ? std::optional(preparation->since) : std::nullopt;
}

api::DryRunResult Gateways::end_dry_run() {
    api::DryRunResult result{.successor = dry_run_->successor.text()};
    for (const auto& [name, entry] : entries_)
        result.gateways[name] = entry.prepared_for == dry_run_->since ? entry.forecast : std::nullopt;
    dry_run_.reset();
    return result;
}

Status Gateways::take(api::GatewayReport report, std::string host, Instant now, const ha::Memory& memory) {
    if (report.leaving) {
        entries_.erase(report.name);
        return {};
    }
    const auto has_same_user = [&](const auto& entry) { return entry.second.report.user == report.user; };
    if (!entries_.contains(report.name) &&
        std::cmp_greater_equal(std::ranges::count_if(entries_, has_same_user), kMaxGateways))
        return fail(ErrorCode::unavailable,
                    fmt::format("too many gateways: {} are already reporting to this member", kMaxGateways));
    Entry& entry = entries_[report.name];
    if (report.ready != entry.report.ready)
        entry.ready_for = report.ready ? current_wait(memory) : std::nullopt;
    if (report.prepared != entry.report.prepared)
        entry.prepared_for = report.prepared == true ? current_preparation(memory) : std::nullopt;
    const std::string before = address_of(entry);
    entry.forecast = std::exchange(report.forecast, std::nullopt);
    entry.report = std::move(report);
    entry.host = std::move(host);
    entry.heard = now;
    if (entry.report.busy) entry.busy_at = now;
    if (const std::string address = address_of(entry);
        address != before && std::exchange(entry.former_address, before) == address)
        entry.alternated = now;
    return {};
}

void Gateways::forget_silent(Instant now) {
    std::erase_if(entries_, [&](const auto& entry) { return now - entry.second.heard > kLongestSilence; });
    for (auto& [name, entry] : entries_)
        if (entry.alternated && now - *entry.alternated > kLongestSilence) entry.alternated.reset();
}

Duration Gateways::patience_for(const Entry& entry, std::optional<Instant> since) const {
    const Duration busy = since ? entry.busy_at - *since : Duration();
    return std::clamp(busy, drain_, drain_ + api::kGatewayOvertime) + kGatewayRoundTrip;
}

// One that has been silent throughout the preparation is gone, and would only prolong the others' pause.
bool Gateways::is_gone(const Entry& entry, const ha::Memory& memory) {
    return memory.poolers_asked && memory.preparation && entry.report.prepared &&
           entry.heard < memory.preparation->since;
}

Duration Gateways::patience(const ha::Memory& memory) const {
    const auto wait = current_wait(memory);
    Duration longest{};
    for (const auto& [name, entry] : entries_) {
        if (!wait || (entry.ready_for != wait && !is_gone(entry, memory)))
            longest = std::max(longest, patience_for(entry, wait));
    }
    return longest;
}

Duration Gateways::preparation_patience(const ha::Memory& memory) const {
    const auto since = current_preparation(memory);
    Duration longest{};
    for (const auto& [name, entry] : entries_) {
        if (entry.report.prepared && (!since || entry.prepared_for != since))
            longest = std::max(longest, patience_for(entry, since));
    }
    return longest;
}

// A cancel request holds another session's secret, so none is forwarded to an application's gateway.
std::vector<api::GatewayPeer> Gateways::peers_of(const std::string& name, const ha::Memory& memory) const {
    std::vector<api::GatewayPeer> peers;
    for (const auto& [other, entry] : entries_) {
        const api::GatewayReport& report = entry.report;
        const std::uint16_t port = report.user.empty() ? report.port : 0;
        if (other != name && (port != 0 || report.listens) && !is_gone(entry, memory))
            peers.push_back({other, entry.host, port, report.listens, report.user});
    }
    return peers;
}

std::string Gateways::summary() const {
    if (entries_.empty()) return "no gateway is reporting";
    std::uint64_t clients = 0;
    for (const auto& [name, entry] : entries_) clients += entry.report.clients;
    return fmt::format("{} gateway{} with {} client{}", entries_.size(), entries_.size() == 1 ? "" : "s",
                       clients, clients == 1 ? "" : "s");
}

std::string Gateways::troubles() const {
    std::vector<std::string> all;
    for (const auto& [name, entry] : entries_)
        if (entry.report.user.empty()) std::ranges::move(troubles_of(entry), std::back_inserter(all));
    return join(all, "; ");
}

std::string Gateways::warnings() const {
    std::vector<std::string> all;
    for (const auto& [name, entry] : entries_) {
        if (!entry.report.user.empty()) std::ranges::move(troubles_of(entry), std::back_inserter(all));
        if (!entry.report.warning.empty())
            all.push_back(fmt::format("gateway {}: {}", name, entry.report.warning));
    }
    return join(all, "; ");
}

}  // namespace pgherd::agent
