#include "agent/brain/upgrades.h"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agent/brain/gate.h"
#include "agent/brain/rest_auth.h"
#include "agent/ha/slots.h"
#include "cluster/patroni/record_upgrade.h"
#include "cluster/spec/cluster_document.h"

namespace pgherd::agent {

namespace {

constexpr const char* kUpgradeKey = "upgrade";
constexpr Duration kPieceLimit = std::chrono::seconds(20);
constexpr Duration kDiscardAgain = std::chrono::seconds(30);  // after a failure

// Null if the store has none.
const UpgradeRecord* upgrade_in(const AgentState& state) {
    if (!state.seen.cluster) return nullptr;
    const auto& upgrade = state.seen.cluster->upgrade;
    return upgrade ? &*upgrade : nullptr;
}

// With a member_slots_ttl of 0, the agent retains none.
std::vector<std::string> member_slots(const ClusterView& view, std::vector<std::string> retained) {
    retained.insert(retained.end(), view.status.retain_slots.begin(), view.status.retain_slots.end());
    for (const auto& [name, member] : view.members) retained.push_back(ha::slot_name(name));
    if (view.config)
        for (const auto& [name, slot] : view.config->slots)
            if (slot.logical || name == kSiteSlot) retained.push_back(name);
    return retained;
}

std::optional<Duration> shortest_hold(const ClusterView& view) {
    if (!view.config) return std::nullopt;
    const auto care = read_care(view.config->document);
    if (!care || (!care->pooler.enabled && !care->gateway.enabled)) return std::nullopt;
    return std::min(care->pooler.enabled ? care->pooler.hold : Duration::max(),
                    care->gateway.enabled ? care->gateway.hold : Duration::max());
}

}  // namespace

std::string upgrade_refusal(const ClusterView& view) {
    if (view.upgrade && view.upgrade->under_way()) return describe(*view.upgrade);
    if (view.config && view.config->pause) return "The cluster is paused. Run `pgherd ctl resume` first.";
    if (view.config && view.config->site && !view.config->site->is_primary())
        return fmt::format("Upgrade the primary site {}. This one then copies it again.",
                           view.config->site->other);
    if (view.config && view.config->standby_cluster)
        return "A standby cluster cannot be upgraded. Upgrade its source, and then re-create the standby "
               "cluster.";
    const Member* leader = view.leader_member();
    if (leader == nullptr || !leader->takes_writes()) return "The cluster has no running primary.";
    for (const auto& [name, member] : view.members) {
        if (!member.build)
            return fmt::format("{} runs Patroni or pgherd 0.1. Upgrade it to this pgherd release first.",
                               name.text());
        if (name != leader->name && !member.streams())
            return fmt::format("{} is not streaming. Repair it, or stop its agent.", name.text());
    }
    for (const MemberName& name : view.sync.standbys)
        if (view.member(name) == nullptr)
            return fmt::format("The synchronous standby {} is missing. Bring it back online first.",
                               name.text());
    return {};
}

Upgrades::Upgrades(const AgentState& state, StoreMirror& mirror, Instance& instance, Peers& peers,
                   Clock& clock, Random& random, Log& log)
    : state_(state),
      mirror_(mirror),
      instance_(instance),
      peers_(peers),
      clock_(clock),
      random_(random),
      log_(log) {}

// --- requests

void Upgrades::begin(UpgradeRequest request, Commands::Answer answer) {
    const auto view = mirror_.view();
    if (!view || !mirror_.ok() || state_.seen.doubt)
        return answer({503, "The store is currently unavailable."});
    if (std::string why = upgrade_refusal(*view); !why.empty()) return answer({409, std::move(why)});
    if (auto refused = refuse_overlap(state_, api::OperationKind::major_upgrade))
        return answer(std::move(*refused));
    const int from = instance_.state().server_version / 10000;
    if (from == 0) return answer({503, "PostgreSQL is not responding on this member."});
    if (request.to <= from)
        return answer(
            {400, fmt::format("The cluster runs PostgreSQL {}, so {} is not an upgrade.", from, request.to)});
    UpgradeRecord record{.began = clock_.wall(),
                         .from = from,
                         .to = request.to,
                         .bin_dir = std::move(request.bin_dir),
                         .check_only = request.check_only,
                         .leader = view->leader_member()->name,
                         .secret = fmt::format("{:016x}{:016x}", random_.next(), random_.next())};
    for (const auto& [name, member] : view->members)
        if (name != record.leader) record.standbys.push_back(name);
    if (const auto& former = view->upgrade) record.former_system_ids = former->former_system_ids;
    write(record, 202, std::move(answer));
}

void Upgrades::cancel(Commands::Answer answer) {
    const auto view = mirror_.view();
    const std::optional<UpgradeRecord> found = view ? view->upgrade : std::nullopt;
    if (!found || !found->under_way()) return answer({404, "No upgrade is in progress."});
    if (found->phase >= UpgradePhase::switch_over)
        return answer({409, "It is too late to cancel. " + describe(*found)});
    UpgradeRecord record = *found;
    record.phase = UpgradePhase::failed;
    record.why = "It was cancelled.";
    write(record, 200, std::move(answer));
}

void Upgrades::write(const UpgradeRecord& record, int status, Commands::Answer answer) {
    if (mirror_.writing(kUpgradeKey)) return answer({409, "The upgrade is being updated. Try again."});
    const Record* stored = mirror_.record(kUpgradeKey);
    const Expectation as_seen =
        stored != nullptr ? Expectation(IfRevision{stored->modified}) : Expectation(IfAbsent{});
    mirror_.write(
        {kUpgradeKey, as_seen, write_upgrade(record), {}}, kWriteLimit,
        [status, text = describe(record), answer = std::move(answer)](Result<Revision> result) mutable {
            if (result) return answer({status, text});
            if (result.error().code == ErrorCode::conflict)
                return answer({409, "The upgrade was updated concurrently. Try again."});
            answer({502, "Could not write to the store: " + result.error().message});
        });
}

void Upgrades::piece(const std::string& secret, std::size_t number, Commands::Answer answer) {
    const UpgradeRecord* upgrade = upgrade_in(state_);
    if (upgrade == nullptr || !equal_in_constant_time(secret, upgrade->secret))
        return answer({403, "invalid upgrade secret"});
    // A standby may hear of the phase `copy` before this member does.
    if (!upgrade->holds() || upgrade->phase > UpgradePhase::copy)
        return answer({409, "the upgraded catalogs are not available at this step"});
    instance_.port().upgrade_piece(
        number, scope_.bind([answer = std::move(answer)](Result<std::string> bytes) mutable {
            answer(bytes ? CommandAnswer{200, std::move(*bytes)} : CommandAnswer{503, bytes.error().message});
        }));
}

// --- steps

UpgradePlan Upgrades::plan() {
    const UpgradeRecord* upgrade = upgrade_in(state_);
    if (upgrade == nullptr) return {};
    const Member* leader = state_.seen.cluster->member(upgrade->leader);
    auto fetch = [this, secret = upgrade->secret, url = leader != nullptr ? leader->api_url : ""](
                     std::size_t number, Done<std::string> done) {
        peers_.upgrade_piece(url, secret, number, clock_.now() + kPieceLimit, std::move(done));
    };
    return {.upgrade = *upgrade,
            .member_slots = member_slots(*state_.seen.cluster, state_.retained_slots),
            .fetch = scope_.bind(std::move(fetch)),
            .hold = shortest_hold(*state_.seen.cluster),
            .remark = scope_.bind([this, began = upgrade->began](const std::string& text) {
                if (rehearsal_ && rehearsal_->began == began) remark(text);
            })};
}

void Upgrades::run(UpgradeStep step, std::string_view rule) {
    instance_.run(ha::Operation::upgrade, rule, [this, step](Postgres& postgres, Done<void> done) {
        postgres.upgrade(step, plan(), instance_.progress_sink(), std::move(done));
    });
}

void Upgrades::run_beside(UpgradeStep step) {
    if (step == UpgradeStep::rehearse) return rehearse();
    step == UpgradeStep::statistics ? restore_statistics() : discard();
}

// The steward knows which versions its pgBackRest can back up.
std::string Upgrades::backups_refusal(int to) const {
    const auto& obstacles = state_.steward.report.duty("backup").upgrade_to;
    const std::string version = std::to_string(to);
    return obstacles && obstacles->contains(version) ? obstacles->at(version) : "";
}

void Upgrades::remark(const std::string& text) {
    log_.info("upgrade", text);
    if (rehearsal_) rehearsal_->remarks += (rehearsal_->remarks.empty() ? "" : " ") + text;
}

void Upgrades::rehearse() {
    const UpgradeRecord* upgrade = upgrade_in(state_);
    if (upgrade == nullptr) return;
    rehearsal_ = {.began = upgrade->began, .over = false, .refusal = backups_refusal(upgrade->to)};
    if (!rehearsal_->refusal.empty()) return instance_.observe();
    log_.info("upgrade", describe(*upgrade));
    if (upgrade->leader == state_.config.name && state_.steward.report.duty("backup").newest_backup.empty())
        remark(fmt::format(
            "Warning: pgherd knows of no backup of this cluster, and once PostgreSQL {} has started, a "
            "backup is the only way back.",
            upgrade->to));
    instance_.port().upgrade(
        UpgradeStep::rehearse, plan(), {}, scope_.bind([this, began = upgrade->began](const Status& passed) {
            if (!rehearsal_ || rehearsal_->began != began) return;
            rehearsal_->over = true;
            rehearsal_->refusal = passed ? "" : passed.error().message;
            if (!passed) log_.warning("upgrade", "the rehearsal failed: " + passed.error().message);
            instance_.observe();
        }));
}

void Upgrades::restore_statistics() {
    if (std::exchange(restores_statistics_, true)) return;
    instance_.port().upgrade(UpgradeStep::statistics, {}, {}, scope_.bind([this](const Status& restored) {
        if (restored)
            log_.info("upgrade", "restored the planner statistics");
        else
            log_.warning("upgrade", restored.error().message);
        instance_.observe_anew([this] { restores_statistics_ = false; });
    }));
}

void Upgrades::discard() {
    if (clock_.now() < next_discard_) return;
    next_discard_ = Instant::max();
    instance_.port().upgrade(UpgradeStep::discard, {}, {}, scope_.bind([this](const Status& removed) {
        if (!removed) log_.warning("upgrade", removed.error().message);
        // The next decision must not go by a look from before.
        instance_.observe_anew([this, failed = !removed] {
            next_discard_ = clock_.now() + (failed ? kDiscardAgain : Duration::zero());
        });
    }));
}

}  // namespace pgherd::agent
