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
struct Care;
}

namespace pgherd::agent {

class Gateways {
  public:
    static constexpr std::size_t kMaxGateways = 256;  // of the cluster, and of each application's user
    static constexpr std::size_t kMaxReportBytes = 16 * 1024;
    static constexpr Duration kLongestSilence = 5 * Duration(api::kGatewayReportInterval) / 2;

    struct Entry : api::ListedGateway {
        Instant heard;
        std::optional<Instant> ready_for;  // the wait that began then
        std::optional<Instant> prepared_for;
        Instant busy_at;                        // its latest report with `busy`
        std::optional<api::Forecast> forecast;  // kept out of `report`, which everybody may read
        // A gateway may move, but reports that alternate between two addresses come from two gateways.
        std::string former_address;
        std::optional<Instant> alternated;
    };

    void configure(const Care& care);
    // The password that this user's gateways send with their reports. Empty if the spec has no such login.
    std::string password_of(const std::string& user) const;
    // `memory` is that of the latest decision. Fails if there are too many gateways.
    Status take(api::GatewayReport report, std::string host, Instant now, const ha::Memory& memory);
    void forget_silent(Instant now);
    void forget_all() { entries_.clear(); }

    // A preparation that no stop follows.
    const std::optional<ha::Preparation>& dry_run() const { return dry_run_; }
    void begin_dry_run(MemberName successor, Instant now) { dry_run_ = {now, now, std::move(successor)}; }
    api::DryRunResult end_dry_run();

    // See Observation::gateway_patience.
    Duration patience(const ha::Memory& memory) const;
    Duration preparation_patience(const ha::Memory& memory) const;
    std::vector<api::GatewayPeer> peers_of(const std::string& name, const ha::Memory& memory) const;
    const std::map<std::string, Entry>& entries() const { return entries_; }
    bool enabled() const { return enabled_; }
    // "2 gateways with 48 clients"
    std::string summary() const;
    // Gateways that cannot serve clients or that share a name. Empty if there are none. An application's
    // gateway only causes warnings.
    std::string troubles() const;
    std::string warnings() const;

  private:
    static bool is_gone(const Entry& entry, const ha::Memory& memory);
    std::optional<Instant> current_preparation(const ha::Memory& memory) const;
    Duration patience_for(const Entry& entry, std::optional<Instant> since) const;

    std::map<std::string, Entry> entries_;
    std::map<std::string, std::string> passwords_;  // by user
    std::optional<ha::Preparation> dry_run_;
    bool enabled_ = false;
    Duration drain_{};
};

}  // namespace pgherd::agent
