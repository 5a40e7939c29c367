#include "platform/machine/keeper.h"

#include <algorithm>

#include <fmt/format.h>
#include <unistd.h>

#include "cluster/patroni/dynamic_config.h"
#include "cluster/spec/cluster_document.h"
#include "lib/base/files.h"
#include "lib/base/service_manager.h"
#include "lib/base/text.h"
#include "lib/eventloop/spawn.h"
#include "platform/machine/certificates.h"
#include "platform/machine/own_passwords.h"
#include "platform/machine/shared_files.h"
#include "platform/roster/key_change.h"
#include "platform/roster/resilience.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/identity.h"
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

Keeper::Keeper(EventLoop& loop, Log& log, Home& home, Registry registry, std::unique_ptr<Store> config)
    : loop_(loop),
      log_(log),
      home_(home),
      registry_(std::move(registry)),
      config_(std::move(config)),
      etcd_(loop, log, home_.identity.self),
      peers_(loop),
      unverified_(loop, {.verify = false}),
      keys_(loop, log, home_, etcd_, peers_),
      pass_due_(loop.context().get_executor()),
      survey_due_(loop.context().get_executor()),
      links_due_(loop.context().get_executor()) {}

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
    state.replaces_keys = true;
    state.unconfined = !postgres::exists(kSandboxDropIn);
    state.time = unix_seconds(wall_now());
    return state;
}

Status Keeper::accept(const Roster& roster) {
    if (roster.version < home_.roster.version || roster == home_.roster) return {};
    const bool new_epoch = roster.version.epoch != home_.roster.version.epoch;
    const Entry& self = home_.identity.self;
    const Entry* entry = roster.with_id(self.id);
    // If its entry has another address, this is a copy that was left behind when the machine moved.
    if (entry ? entry->address != self.address && !home_.identity.moves.contains(self.name)
              : new_epoch || roster.named(self.name) || roster.at(self.address)) {
        retire();
        return {};
    }
    if (new_epoch) PGHERD_CHECK(put_file(kEtcdHostsFile, with_seated_hosts("", roster)));
    PGHERD_CHECK(put_file(kRosterFile, write_json(roster)));
    if (new_epoch || roster.machines != home_.roster.machines) {
        state_.settled = false;
        links_due_.notify();
    }
    home_.roster = roster;
    pass_due_.notify();
    survey_due_.notify();
    return write_shared_files(roster.files);
}

Async<void> Keeper::update(Registry::Change change) {
    PGHERD_CO_TRY(const Roster roster, co_await registry_.update(std::move(change)));
    co_return accept(roster);
}

Status Keeper::receive_keys(const ClusterKeys& keys) {
    const bool had_them = home_.identity.spare == keys;
    PGHERD_CHECK(keys_.receive(keys));
    if (!had_them) pass_due_.notify();
    return {};
}

asio::awaitable<void> Keeper::keep() {
    // Machines that were given up in a recovery must not bring their old etcd back to life.
    co_await survey();
    spawn(loop_, watch_machines());
    spawn(loop_, watch_links());
    for (Duration pause = kCalmPause; !removed_;) {
        const KeyStep step = home_.roster.keys.step;
        const Result<WallTime> renewal = co_await pass();
        const bool votes = co_await etcd_.votes();
        const std::string alarm = co_await etcd_.alarm();
        const std::string trouble = renewal ? "" : split(renewal.error().message, '\n').front();
        if (trouble != state_.trouble && !trouble.empty()) log_.warning("machine-trouble", trouble);
        if (trouble != state_.trouble || votes != state_.votes || alarm != state_.alarm) survey_due_.notify();
        state_.trouble = trouble;
        state_.votes = votes;
        state_.alarm = alarm;
        state_.unmanaged_password = unmanaged_password();
        // On a member, the steward checks the binaries.
        state_.outdated = home_.identity.self.witness && has_outdated_process();
        const Entry* self = home_.roster.with_id(home_.identity.self.id);
        pause = next_pause(step == home_.roster.keys.step ? pause : kCalmPause,
                           trouble.empty() && state_.settled && self && self->seated == votes &&
                               home_.roster.keys.step <= KeyStep::due);
        const Duration until_renewal = renewal ? Duration(*renewal - wall_now()) : pause;
        co_await pass_due_.wait_for(std::clamp(until_renewal, kShortestPause, pause));
    }
}

// Each part is tried, whether or not another has failed.
Async<WallTime> Keeper::pass() {
    const Entry self = home_.identity.self;
    // A clone that was made while the machine ran must not act for it.
    PGHERD_CO_CHECK(check_own_address(self));
    const Status keyed = keys_.write_files();
    // The other voters know this machine's etcd by its address, so that stays down after a move.
    const Entry* entry = home_.roster.with_id(self.id);
    const bool runs_etcd = home_.roster.own_etcd && (!entry || entry->address == self.address);
    const Status supervised = runs_etcd ? co_await etcd_.supervise(home_.roster) : Status();
    const Status reconciled = co_await reconcile();
    const Status written = write_shared_files(home_.roster.files);
    const Result<WallTime> renewal = renew_member_certificate(home_.roster.ca, self);
    for (const Status& status : {keyed, supervised, reconciled, written}) PGHERD_CO_CHECK(status);
    co_return renewal;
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
    if (removed_) co_return Status();
    if (home_.roster.own_etcd)
        PGHERD_CO_CHECK(co_await etcd_.take_step(home_.roster, *members, unreachable_in(states_)));
    if (!follows_remote_) co_return Status();
    PGHERD_CO_TRY(Registry::Change progress, co_await keys_.take_step(states_, *follows_remote_));
    co_return progress ? co_await update(std::move(progress)) : Status();
}

// The roster is read after the configuration, so the compare-and-swap never writes an outdated membership.
Async<void> Keeper::maintain_records() {
    PGHERD_CO_TRY(const SnapshotPtr snapshot, co_await load_records(*config_));
    const auto record = snapshot->records.find("");
    const auto config = parse_json_object(record == snapshot->records.end() ? "" : record->second.value);
    if (auto care = config ? read_care(*config) : std::unexpected(config.error())) care_ = std::move(*care);
    if (const auto dynamic = config ? parse_dynamic_config(*config) : std::unexpected(config.error()))
        follows_remote_ = dynamic->standby_cluster.has_value();
    const std::int64_t epoch = home_.roster.version.epoch;
    PGHERD_CO_CHECK(co_await update([this, epoch](Roster& roster) {
        const Identity& identity = home_.identity;
        if (roster.founder == identity.self.id && roster.version.epoch == epoch && state_.votes)
            roster.founder.clear();
        if (roster.with_id(identity.self.id)) record_move(roster, identity.self.name, identity.moves);
        mark_joined(roster, identity.self.id, unreachable_in(states_));
        if (care_) set_lifetimes(roster.ca, care_->tls);
        // One machine with a wrong clock must not replace the CA of all.
        return clock_is_confirmed(roster, states_, wall_now()) ? renew_ca(roster.ca, identity.cluster.scope)
                                                               : Status();
    }));
    PGHERD_CO_CHECK(forget_moves());
    if (!config) co_return Status();
    const JsonObject wanted = with_membership(*config, home_.roster);
    if (wanted == *config) co_return Status();
    const auto written = co_await swap_record(
        *config_, {.expect = IfRevision{record->second.modified}, .value = to_text(wanted)});
    if (!written && written.error().code != ErrorCode::conflict) co_return std::unexpected(written.error());
    co_return Status();
}

// With etcd in reach, the other machines record their own moves.
Status Keeper::forget_moves() {
    Identity identity = home_.identity;
    identity.moves.clear();
    return replace_identity(home_, std::move(identity));
}

asio::awaitable<void> Keeper::survey() {
    const Roster asked = home_.located();
    states_ = co_await peers_.survey(asked, [this](const Roster& roster) {
        if (const Status accepted = accept(roster); !accepted)
            log_.warning("machine-trouble", accepted.error().message);
    });
    for (const Entry& entry : asked.machines)
        if (const Result<State>& state = states_.at(entry.name);
            !state && state.error().code == ErrorCode::denied && co_await is_told_of_removal(entry.address))
            co_return retire();
    if (home_.roster.keys.step != KeyStep::none) pass_due_.notify();
}

// After a change of the keys, this is all that a removed machine can learn.
asio::awaitable<bool> Keeper::is_told_of_removal(std::string address) {
    const Identity identity = home_.identity;
    if (!identity.moves.empty()) co_return false;  // The others do not know its address yet.
    const Inquiry inquiry{identity.self.id, identity.self.address, fingerprint_of(identity.cluster)};
    const auto standing =
        co_await unverified_.call<Standing>(std::move(address), "/standing", write_json(inquiry));
    co_return standing && standing->removal == proof_of_removal(inquiry, identity.cluster.roster_key);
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
        const bool changing = std::ranges::any_of(
            states_, [](const auto& entry) { return entry.second && !entry.second->settled; });
        pause = next_pause(pause, !report.fails() && !changing);
        co_await survey_due_.wait_for(pause);
        co_await survey();
    }
}

// Apart from the survey, so that a voter that is down does not delay that.
asio::awaitable<void> Keeper::watch_links() {
    for (Duration pause = kCalmPause;;) {
        auto broken = co_await peers_.broken_links(home_.roster, home_.identity.self.name);
        if (broken != state_.broken_links) survey_due_.notify();
        state_.broken_links = std::move(broken);
        pause = next_pause(pause, state_.broken_links.empty());
        co_await links_due_.wait_for(pause);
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
