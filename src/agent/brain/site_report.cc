#include "agent/brain/site_report.h"

#include <algorithm>

#include <fmt/format.h>

#include "agent/brain/gate.h"
#include "agent/ha/facts.h"
#include "agent/site/key_change.h"
#include "agent/site/terms.h"
#include "cluster/model/default_ports.h"
#include "cluster/model/server_version.h"
#include "cluster/spec/site_accounts.h"

namespace pgherd::agent {
namespace {

// Each text follows the name of the site.
std::string own_switchover_obstacle(const AgentState& state, const SiteState& site, const SiteWish& wish) {
    const PostgresState& pg = state.seen.pg;
    if (state.paused()) return "is paused";
    if (const auto running = forbidding_operation(state, api::OperationKind::site_switchover))
        return fmt::format("has {} in progress", api::in_words(*running));
    if (site.is_primary() && accounts_are_unconfirmed(state.seen.config.document))
        return "may have outdated accounts; run `pgherd ctl status` there";
    if (site.is_primary()) return pg.primary() ? "" : "has no primary";
    if (wish.source == SiteSource::repository) return "does not stream; set site.source to `both` there";
    if (wish.delay > Duration::zero()) return "is delayed; remove site.delay there";
    if (!pg.standby() || !pg.streaming()) return "is not streaming";
    if (pg.replay_paused) return "has paused its replay";
    if (pg.room && *pg.room < ha::kRoomToTakeOver) return "has too little free disk space";
    return {};
}

void add_server(SiteReport& report, const AgentState& state) {
    const PostgresState& pg = state.seen.pg;
    report.takes_writes = pg.primary() && state.leads();
    report.checkpointed = state.published.checkpoint_after_promote.value_or(true);
    if (!pg.primary() && !pg.standby()) return;
    report.system_id = pg.system_id.value_or(report.system_id);
    report.major = major_of(pg.server_version);
    report.position = {pg.timeline, pg.position};
    report.replayed = pg.replayed;
    const auto slot = std::ranges::find(pg.slots, kSiteSlot, &SlotState::name);
    if (slot != pg.slots.end() && !slot->lost) report.slot = slot->restart_lsn.value_or(Lsn{});
    for (const SlotState& each : pg.slots)
        if (pg.primary() && each.logical && !each.lost) report.logical_slots.push_back(each.name);
}

}  // namespace

bool speaks_for_site(const AgentState& state) {
    return state.seen.cluster && !state.seen.doubt && (state.leads() || state.seen.initialize_mine);
}

std::string site_api_url(const Endpoint& endpoint) {
    return fmt::format("http://{}/patroni", to_string(endpoint));
}

SiteReport describe_site(const AgentState& state, const SiteState& site, const SiteWish& wish,
                         const std::vector<std::string>& lasting) {
    SiteReport report{.link = site.link, .site = site.name, .term = site.term};
    report.server = state.config.postgres.connect_address;
    if (const auto address = parse_endpoint(wish.address, kDefaultPostgresPort);
        !wish.address.empty() && address) {
        report.server = *address;
        report.addresses = {site_api_url({address->host, static_cast<std::uint16_t>(wish.api_port)})};
    } else {
        report.addresses = lasting;
        if (state.seen.cluster)
            for (const auto& [name, member] : state.seen.cluster->members)
                report.addresses.push_back(member.api_url);
    }
    report.from_leader = speaks_for_site(state);
    if (!report.from_leader) return report;
    report.system_id = state.seen.cluster->initialize.value_or(SystemId());
    report.restored = state.seen.cluster->claim.restored;
    add_server(report, state);
    report.streams = wish.source != SiteSource::repository;
    report.delay = wish.delay;
    report.key_step = site::lowest_key_step(*state.seen.cluster);
    report.requests = site.requested.has_value();
    report.wish = site::wish_in_force(site, wish);
    report.leaving = !site.leaving.empty();
    report.obstacle = own_switchover_obstacle(state, site, wish);
    return report;
}

}  // namespace pgherd::agent
