#include "platform/machine/keeper.h"

#include <algorithm>

#include <fmt/format.h>
#include <unistd.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/files.h"
#include "lib/base/service_manager.h"
#include "lib/base/text.h"
#include "lib/eventloop/spawn.h"
#include "platform/machine/certificates.h"
#include "platform/machine/shared_files.h"
#include "platform/roster/resilience.h"
#include "postgres/host/replaced_binary.h"

namespace pgherd::machine {
namespace {

// Changes of the roster arrive as events. Nothing announces the death of a machine or of its etcd.
constexpr Duration kCalmPause = std::chrono::seconds(10);
constexpr Duration kShortestPause = std::chrono::milliseconds(200);
constexpr Duration kTroubledPause = std::chrono::seconds(2);

// While a change or a fault lasts, the pause starts short and grows up to kTroubledPause.
Duration next_pause(Duration previous, bool calm) {
    if (calm) return kCalmPause;
    return previous == kCalmPause ? kShortestPause : std::min(previous * 9 / 8, kTroubledPause);
}

bool has_outdated_process() {
    const pid_t supervisor = ::getppid();
    return postgres::is_outdated(supervisor) || !postgres::outdated_children_of(supervisor).empty();
}

}  // namespace

Keeper::Keeper(EventLoop& loop, Log& log, Home home, Registry registry, std::unique_ptr<Store> config)
    : loop_(loop),
      log_(log),
      home_(std::move(home)),
      registry_(std::move(registry)),
      config_(std::move(config)),
      etcd_(loop, log, home_.identity.self),
      peers_(loop),
      pass_due_(loop.context().get_executor()),
      survey_due_(loop.context().get_executor()) {}

void Keeper::start() {
    const auto wake = [this](const Result<SnapshotPtr>&) { pass_due_.notify(); };
    roster_watch_ = registry_.watch(wake);
    config_watch_ = config_->watch(wake);
    spawn(loop_, keep());
}

State Keeper::state() const {
    State state = state_;
    state.id = home_.identity.self.id;
    state.version = home_.roster.version;
    state.time = unix_seconds(wall_now());
    return state;
}

Status Keeper::accept(const Roster& roster) {
    if (roster.version < home_.roster.version || roster == home_.roster) return {};
    const bool new_epoch = roster.version.epoch != home_.roster.version.epoch;
    const Entry& self = home_.identity.self;
    if (!roster.with_id(self.id) && (new_epoch || roster.named(self.name) || roster.at(self.address))) {
        retire();
        return {};
    }
    if (new_epoch) PGHERD_CHECK(put_file(kEtcdHostsFile, with_seated_hosts("", roster)));
    PGHERD_CHECK(put_file(kRosterFile, write_json(roster)));
    if (new_epoch || roster.machines != home_.roster.machines) state_.settled = false;
    home_.roster = roster;
    pass_due_.notify();
    survey_due_.notify();
    return write_shared_files(roster.files);
}

Async<void> Keeper::update(Registry::Change change) {
    PGHERD_CO_TRY(const Roster roster, co_await registry_.update(home_.roster, std::move(change)));
    co_return accept(roster);
}

asio::awaitable<void> Keeper::keep() {
    // Machines that were given up in a recovery must not bring their old etcd back to life.
    co_await survey();
    spawn(loop_, watch_machines());
    for (Duration pause = kCalmPause; !removed_;) {
        // Each part is tried, whether or not another has failed.
        const Status supervised = home_.roster.own_etcd ? co_await etcd_.supervise(home_.roster) : Status();
        const Status reconciled = co_await reconcile();
        const Status written = write_shared_files(home_.roster.files);
        const Result<WallTime> renewal = renew_member_certificate(home_.roster.ca, home_.identity.self);
        const bool votes = co_await etcd_.votes();
        std::string trouble = renewal ? "" : renewal.error().message;
        for (const Status& status : {written, reconciled, supervised})
            if (!status) trouble = split(status.error().message, '\n').front();
        if (trouble != state_.trouble && !trouble.empty()) log_.warning("machine-trouble", trouble);
        if (trouble != state_.trouble || votes != state_.votes) survey_due_.notify();
        state_.trouble = trouble;
        state_.votes = votes;
        // On a member, the steward checks the binaries.
        state_.outdated = home_.identity.self.witness && has_outdated_process();
        const Entry* self = home_.roster.with_id(home_.identity.self.id);
        pause = next_pause(pause, trouble.empty() && state_.settled && self && self->seated == votes);
        const Duration until_renewal = renewal ? Duration(*renewal - wall_now()) : pause;
        co_await pass_due_.wait_for(std::clamp(until_renewal, kShortestPause, pause));
    }
}

Async<void> Keeper::reconcile() {
    const Entry& self = home_.identity.self;
    const std::int64_t epoch = home_.roster.version.epoch;
    const Result<EtcdMembers> members = home_.roster.own_etcd ? co_await etcd_.members() : EtcdMembers();
    if (epoch != home_.roster.version.epoch) co_return Status();
    PGHERD_CO_CHECK(write_hosts(members));
    PGHERD_CO_CHECK(members);
    PGHERD_CO_CHECK(co_await maintain_records());
    if (epoch != home_.roster.version.epoch) co_return Status();
    // A removed machine serves etcd until the others have done without it.
    if (!home_.roster.with_id(self.id) && !member_at(*members, self.address)) retire();
    state_.settled = is_settled(home_.roster, *members);
    if (removed_ || !home_.roster.own_etcd) co_return Status();
    co_return co_await etcd_.take_step(home_.roster, *members, unreachable_in(states_));
}

// The roster is read after the configuration, so the compare-and-swap never writes an outdated membership.
Async<void> Keeper::maintain_records() {
    PGHERD_CO_TRY(const SnapshotPtr snapshot, co_await load_records(*config_));
    const auto record = snapshot->records.find("");
    const auto config = parse_json_object(record == snapshot->records.end() ? "" : record->second.value);
    if (auto care = config ? read_care(*config) : std::unexpected(config.error())) care_ = std::move(*care);
    const std::int64_t epoch = home_.roster.version.epoch;
    PGHERD_CO_CHECK(co_await update([this, epoch](Roster& roster) {
        const Identity& identity = home_.identity;
        if (roster.founder == identity.self.id && roster.version.epoch == epoch && state_.votes)
            roster.founder.clear();
        mark_joined(roster, identity.self.id, unreachable_in(states_));
        if (care_) set_lifetimes(roster.ca, care_->tls);
        // One machine with a wrong clock must not replace the CA of all.
        return clock_is_confirmed(roster, states_, wall_now()) ? renew_ca(roster.ca, identity.cluster.scope)
                                                               : Status();
    }));
    if (!config) co_return Status();
    const JsonObject wanted = with_membership(*config, home_.roster);
    if (wanted == *config) co_return Status();
    const auto written = co_await swap_record(
        *config_, {.expect = IfRevision{record->second.modified}, .value = to_text(wanted)});
    if (!written && written.error().code != ErrorCode::conflict) co_return std::unexpected(written.error());
    co_return Status();
}

asio::awaitable<void> Keeper::survey() {
    states_ = co_await peers_.survey(home_.roster, [this](const Roster& roster) {
        if (const Status accepted = accept(roster); !accepted)
            log_.warning("machine-trouble", accepted.error().message);
    });
}

asio::awaitable<void> Keeper::watch_machines() {
    for (Duration pause = kCalmPause;;) {
        const api::DutyReport report = assess(home_.roster, states_, wall_now());
        if (const Status written = put_file(kReportFile, write_json(report), 0644); !written)
            log_.warning("machine-trouble", written.error().message);
        // On a member, the steward does this.
        if (const Entry& self = home_.identity.self; self.witness)
            report_status(
                fmt::format("{}: witness{}", self.name, report.fails() ? "; FAILED: " + report.text : ""));
        pause = next_pause(pause, !report.fails());
        co_await survey_due_.wait_for(pause);
        co_await survey();
    }
}

Status Keeper::write_hosts(const Result<EtcdMembers>& members) const {
    if (!home_.roster.own_etcd) return {};
    return put_file(kEtcdHostsFile,
                    members ? voter_hosts(*members, home_.identity.self)
                            : with_seated_hosts(read_file(kEtcdHostsFile).value_or(""), home_.roster));
}

void Keeper::retire() {
    log_.warning("machine-removed",
                 "this machine was removed from the cluster, and is shutting down; its data is kept");
    if (const Status noted = put_file(kRemovedFile, ""); !noted)
        log_.error("machine-trouble", noted.error().message);
    removed_ = true;
    loop_.stop();
}

}  // namespace pgherd::machine
