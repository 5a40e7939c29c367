// The gateways that report to this agent (PUT /gateway), and whether they are ready for a stop of PostgreSQL.
//
// `ready` counts for one wait only: the one during which the gateway's report changed from not ready to
// ready. A gateway that has missed the end of the previous stop therefore delays the next one, but is never
// taken to be ready for it. The same holds for `prepared`. Nothing here is stored: gateways repeat their
// reports.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "agent/ha/observation.h"
#include "cluster/api/gateway_report.h"
#include "lib/base/result.h"
#include "lib/base/time.h"

namespace pgherd {
struct GatewayWish;
}

namespace pgherd::agent {

class Gateways {
  public:
    static constexpr std::size_t kMaxGateways = 256;
    static constexpr std::size_t kMaxReportBytes = 16 * 1024;
    static constexpr Duration kLongestSilence = 5 * Duration(api::kGatewayReportInterval) / 2;

    struct Entry : api::ListedGateway {
        Instant heard;
        std::optional<Instant> ready_for;  // the wait that began then
        std::optional<Instant> prepared_for;
        Instant busy_at;  // when it last reported that
        // A gateway may move, but reports that alternate between two addresses come from two gateways.
        std::string former_address;
        std::optional<Instant> alternated;
    };

    void configure(const GatewayWish& wish);
    // `memory` is that of the latest decision. Fails if there are too many gateways.
    Status take(api::GatewayReport report, std::string host, Instant now, const ha::Memory& memory);
    void forget_silent(Instant now);
    void forget_all() { entries_.clear(); }

    // See Observation::gateway_patience.
    Duration patience(const ha::Memory& memory) const;
    Duration preparation_patience(const ha::Memory& memory) const;
    std::vector<api::GatewayPeer> peers_of(const std::string& name) const;
    const std::map<std::string, Entry>& entries() const { return entries_; }
    bool enabled() const { return enabled_; }
    // "2 gateways with 48 clients"
    std::string summary() const;
    // Gateways that cannot serve clients or that share a name. Empty if there are none.
    std::string troubles() const;
    std::string warnings() const;

  private:
    Duration patience_for(const Entry& entry, std::optional<Instant> since) const;

    std::map<std::string, Entry> entries_;
    bool enabled_ = false;
    Duration drain_{};
};

}  // namespace pgherd::agent
