#include "postgres/server/upgrading.h"

#include <utility>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/eventloop/wakeup.h"
#include "postgres/host/child.h"
#include "postgres/host/conf_file.h"
#include "postgres/host/datadir.h"
#include "postgres/server/parameters.h"
#include "postgres/server/rendering.h"
#include "postgres/upgrade/parameters.h"
#include "postgres/upgrade/pg_upgrade.h"
#include "postgres/upgrade/statistics.h"

namespace pgherd::postgres {

namespace {

constexpr Duration kSurveyLimit = std::chrono::seconds(30);
constexpr Duration kRestartpointLimit = std::chrono::minutes(1);
constexpr Duration kCancelAgain = std::chrono::milliseconds(200);
constexpr Duration kPieceLimit = std::chrono::minutes(1);  // the agent's own limit is shorter

Async<std::string> fetch_piece(const UpgradePlan& plan, std::size_t number) {
    struct Shared {
        explicit Shared(const asio::any_io_executor& executor) : arrived(executor) {}
        Wakeup arrived;
        Result<std::string> bytes = fail(ErrorCode::timeout, "the leader is not responding");
    };
    const auto shared = std::make_shared<Shared>(co_await asio::this_coro::executor);
    plan.fetch(number, [shared](Result<std::string> bytes) {
        shared->bytes = std::move(bytes);
        shared->arrived.notify();
    });
    co_await shared->arrived.wait_for(kPieceLimit);
    if (!shared->bytes)
        co_return std::unexpected(with_context(shared->bytes.error(), "cannot fetch the new catalogs"));
    co_return std::move(shared->bytes);
}

// Those that an upgrade has noted come first.
Result<Binaries> noted_programs(PostgresConfig config, int major) {
    config.bin_dir.clear();
    return find_binaries(config, major);
}

ConfFiles read_settings(const std::string& config_dir, const std::string& data_dir) {
    ConfFiles files;
    files.read(config_dir + "/postgresql.conf");
    if (const std::string altered = data_dir + "/postgresql.auto.conf"; exists(altered)) files.read(altered);
    return files;
}

}  // namespace

Upgrade::Upgrade(Runtime& runtime, const Host& host, ControlFile& control, const Process& process,
                 UnarchivedWal& unarchived, Settings& settings, Sessions& sessions, Observer& observer,
                 Monitor& monitor, Checkpoints& checkpoints, Copying& copying)
    : runtime_(runtime),
      host_(host),
      control_(control),
      process_(process),
      unarchived_(unarchived),
      settings_(settings),
      sessions_(sessions),
      observer_(observer),
      monitor_(monitor),
      checkpoints_(checkpoints),
      copying_(copying) {}

asio::awaitable<void> Upgrade::recover() {
    if (!exists(workspace_.root())) co_return;
    Status recovered = co_await end_processes_with(workspace_.mark());
    if (recovered) recovered = workspace_.restore_control_file();
    if (!recovered) runtime_.log().error("upgrade", recovered.error().message);
}

Async<PostgresState> Upgrade::observe(Instant deadline) {
    if (while_converting_) co_return *while_converting_;
    PGHERD_CO_TRY(PostgresState state, co_await monitor_.poll(deadline));
    state.has_upgrade_files = cancelled_ != nullptr || exists(workspace_.root());
    state.upgraded.reset();
    state.statistics_pending = rehearsed_ && exists(workspace_.statistics());
    if (state.has_upgrade_files) {
        PGHERD_CO_TRY(state.upgraded, workspace_.upgraded(state.control));
    }
    co_return state;
}

// A step that still runs belongs to an upgrade that has ended, so it is ended, too.
Async<void> Upgrade::step(UpgradeStep step, UpgradePlan plan, Postgres::Progress progress) {
    while (cancelled_) {
        *cancelled_ = true;
        PGHERD_CO_CHECK(co_await end_processes_with(workspace_.mark()));
        if (cancelled_) co_await step_ended_.wait(after(kCancelAgain));
    }
    cancelled_ = std::make_shared<bool>(false);
    const Status done = co_await run(step, std::move(plan), std::move(progress));
    while_converting_.reset();
    if (step == UpgradeStep::statistics) rehearsed_.reset();
    cancelled_.reset();
    step_ended_.notify();
    co_return done;
}

Async<void> Upgrade::run(UpgradeStep step, UpgradePlan plan, Postgres::Progress progress) {
    if (step == UpgradeStep::discard) co_return co_await discard();
    if (step == UpgradeStep::exchange) co_return exchange();
    PGHERD_CO_TRY(const upgrade::Job job, job_for(step, plan.upgrade, std::move(progress)));
    if (step == UpgradeStep::rehearse) co_return co_await rehearse(job, plan);
    if (step == UpgradeStep::convert) co_return co_await convert(job);
    if (step == UpgradeStep::copy) co_return co_await copy(job, plan);
    if (step == UpgradeStep::statistics) {
        if (!rehearsed_) co_return fail("the planner statistics were discarded");
        co_return co_await upgrade::restore_statistics(job, *rehearsed_);
    }
    PGHERD_CO_CHECK(
        remember_programs(job.identity, host_.data_dir(), {job.target.directory(), job.former.directory()}));
    co_return co_await copying_.quarantine();
}

Result<upgrade::Job> Upgrade::job_for(UpgradeStep step, const UpgradeRecord& upgrade,
                                      Postgres::Progress progress) const {
    PGHERD_TRY(Binaries former, host_.binaries());
    // The record may be of a later attempt than the upgrade that this member has missed.
    const PostgresConfig& config = host_.config().postgres;
    const bool later = step == UpgradeStep::abandon && upgrade.phase != UpgradePhase::done;
    Result<Binaries> found = former;  // the statistics go into the version that runs
    if (step != UpgradeStep::statistics)
        found = later ? noted_programs(config, upgrade.from)
                      : find_other_version(config, former, upgrade.to, upgrade.bin_dir);
    if (later && !found) found = find_other_version(config, former, upgrade.from, "");
    PGHERD_TRY(Binaries target, std::move(found));
    return upgrade::Job{.loop = &runtime_.loop(),
                        .identity = host_.identity(),
                        .workspace = workspace_,
                        .former = std::move(former),
                        .target = std::move(target),
                        .superuser = host_.config().postgres.superuser.username,
                        .password_file = password_file_path(host_.config()),
                        .progress = std::move(progress),
                        .cancelled = cancelled_};
}

// --- settings

Result<upgrade::Settings> Upgrade::settings_in_files() const {
    const ConfFiles files = read_settings(host_.config_dir(), host_.data_dir());
    if (!files.faults.empty()) return fail(join(files.faults, "; "));
    upgrade::Settings settings;
    for (const auto& [name, setting] : files.settings) settings[name] = setting.value;
    return settings;
}

Status Upgrade::write_scratch_settings(const upgrade::Job& job, const std::string& sockets) const {
    if (sockets.empty()) return fail("cannot create a directory in /tmp");
    const upgrade::ScratchPlace place{.hba_file = workspace_.path("hba.conf"),
                                      .ident_file = workspace_.path("ident.conf"),
                                      .socket_dir = sockets};
    PGHERD_TRY(const upgrade::Settings settings, settings_in_files());
    // The former server keeps its archive_mode, and so the WAL that it has not archived.
    const upgrade::Settings former = upgrade::for_scratch_server(settings, place);
    upgrade::Settings target = upgrade::for_version(former, job.target.major());
    target["archive_mode"] = "off";
    // All of its WAL would go to the standbys.
    target["wal_keep_size"] = "0";
    const auto write = [&](const std::string& path, const std::string& text) {
        return write_file(job.identity, path, text, 0600, Sync::later);
    };
    PGHERD_CHECK(write(workspace_.path(upgrade::kSocketsNote), sockets));
    PGHERD_CHECK(write(place.hba_file, "local all all trust\n"));
    PGHERD_CHECK(write(place.ident_file, "\n"));
    PGHERD_CHECK(write(workspace_.path(upgrade::kFormerConf), conf_lines(former)));
    return write(workspace_.path(upgrade::kTargetConf), conf_lines(target));
}

// pgherd converts what it writes itself, and the files in the data directory. Others belong to their owners.
Async<void> Upgrade::check_settings(const upgrade::Job& job) {
    const ConfFiles files = read_settings(host_.config_dir(), host_.data_dir());
    const std::string own_file = host_.config_dir() + "/postgresql.conf:";
    upgrade::Settings converted;
    upgrade::Settings as_they_are;
    for (const auto& [name, setting] : files.settings) {
        const bool converts =
            setting.place.starts_with(own_file) || setting.place.starts_with(host_.data_dir() + "/");
        (converts ? converted : as_they_are)[name] = setting.value;
    }
    as_they_are.merge(upgrade::for_version(std::move(converted), job.target.major()));
    as_they_are.erase("data_directory");
    PGHERD_CO_TRY(const Parameters refused,
                  co_await refused_by(job.identity, job.target.path("postgres"),
                                      workspace_.path("check.conf"), std::move(as_they_are)));
    std::vector<std::string> sentences;
    for (const auto& [name, why] : refused) {
        const auto found = files.settings.find(name);
        const bool in_own_file = found == files.settings.end() || found->second.place.starts_with(own_file);
        sentences.push_back(fmt::format("PostgreSQL {} rejects parameter {}: {}. Change or remove it in {}.",
                                        job.target.major(), name, why,
                                        in_own_file ? "the cluster's configuration" : found->second.place));
    }
    if (!sentences.empty()) co_return fail(join(sentences, " "));
    co_return Status{};
}

// --- steps

Async<void> Upgrade::rehearse(const upgrade::Job& job, const UpgradePlan& plan) {
    PGHERD_CO_CHECK(co_await discard());
    upgrade::RunningServer running{.socket_dir = settings_.socket_dir(),
                                   .port = host_.config().postgres.port};
    {
        PGHERD_CO_TRY(const auto session,
                      co_await sessions_.connect(after(kSurveyLimit), {{"dbname", "postgres"}}));
        PGHERD_CO_TRY(running.survey, co_await upgrade::survey(*session, after(kSurveyLimit)));
    }
    const auto obstacles = upgrade::obstacles(running.survey, job.former.major(), plan.member_slots);
    if (!obstacles.empty()) co_return fail(join(obstacles, " "));
    PGHERD_CO_CHECK(make_directory(job.identity, workspace_.root()));
    PGHERD_CO_CHECK(co_await check_settings(job));
    const upgrade::SocketDirectory sockets(job.identity);
    PGHERD_CO_CHECK(write_scratch_settings(job, sockets.path()));
    PGHERD_CO_CHECK(co_await upgrade::rehearse(job, running, sockets.path()));
    if (plan.upgrade.check_only) co_return Status{};
    // A standby makes a restartpoint now, so that its stop does not compete with pg_upgrade for the disk. One
    // with an archive_cleanup_command does not, because a restartpoint waits for that command.
    if (!running.survey.primary && !observer_.has_cleanup_command())
        if (const Status done = co_await checkpoints_.write_dirty_buffers(after(kRestartpointLimit)); !done)
            runtime_.log().warning("checkpoint", done.error().message);
    rehearsed_ = std::move(running);
    // From now on the agent's file may name either version, whichever this member's data has.
    co_return remember_programs(job.identity, host_.data_dir(),
                                {job.former.directory(), job.target.directory()});
}

Async<void> Upgrade::convert(const upgrade::Job& job) {
    PGHERD_CO_TRY(const bool used, process_.in_use());
    if (used) co_return fail(ErrorCode::conflict, "cannot upgrade: PostgreSQL is running");
    // Afterwards the repository takes only WAL of the new version.
    PGHERD_CO_CHECK(co_await unarchived_.archive_complete_files());
    PGHERD_CO_TRY(while_converting_, co_await observe(after(kSurveyLimit)));
    const upgrade::SocketDirectory sockets(job.identity);
    PGHERD_CO_CHECK(write_scratch_settings(job, sockets.path()));
    PGHERD_CO_TRY(upgrade::Manifest manifest, co_await upgrade::convert(job, sockets.path()));
    manifest_ = std::make_shared<const upgrade::Manifest>(std::move(manifest));
    co_return Status{};
}

Async<void> Upgrade::copy(const upgrade::Job& job, const UpgradePlan& plan) {
    PGHERD_CO_TRY(const bool used, process_.in_use());
    if (used) co_return fail(ErrorCode::conflict, "cannot upgrade: PostgreSQL is running");
    // An agent that was restarted may find half a copy.
    PGHERD_CO_CHECK(co_await job.with_files([this] { return workspace_.discard(); }));
    PGHERD_CO_CHECK(make_directory(job.identity, workspace_.root()));
    co_return co_await upgrade::copy(job, plan.upgrade.system_id,
                                     [&plan](std::size_t number) { return fetch_piece(plan, number); });
}

Async<std::string> Upgrade::piece(std::size_t number) {
    const auto manifest = manifest_;
    if (!manifest || number > manifest->pieces())
        co_return fail("this member does not have the requested part of the catalogs");
    std::string bytes;
    PGHERD_CO_CHECK(co_await upgrade::with_files(runtime_.loop(), host_.identity(), [&]() -> Status {
        PGHERD_TRY(bytes, number == 0 ? upgrade::write_manifest(*manifest)
                                      : upgrade::read_piece(*manifest, workspace_.beside(), number - 1));
        return {};
    }));
    co_return bytes;
}

Status Upgrade::exchange() {
    PGHERD_TRY(const bool used, process_.in_use());
    if (used) return fail(ErrorCode::conflict, "cannot swap the data directory: PostgreSQL is running");
    PGHERD_TRY(const Binaries present, host_.binaries());
    PGHERD_TRY(const std::optional<int> major, data_version(workspace_.beside()));
    if (!major) return fail(fmt::format("there is no data directory in {}", workspace_.beside()));
    PGHERD_TRY(const Binaries next, noted_programs(host_.config().postgres, *major));
    PGHERD_CHECK(
        remember_programs(host_.identity(), host_.data_dir(), {next.directory(), present.directory()}));
    manifest_.reset();
    control_.forget();
    settings_.forget_checks();
    settings_.drop_setback();
    observer_.invalidate();
    return workspace_.exchange();
}

Async<void> Upgrade::discard() {
    manifest_.reset();
    rehearsed_.reset();
    if (!exists(workspace_.root())) co_return Status{};
    PGHERD_CO_CHECK(co_await end_processes_with(workspace_.mark()));
    co_return co_await upgrade::with_files(runtime_.loop(), host_.identity(),
                                           [this] { return workspace_.discard(); });
}

}  // namespace pgherd::postgres
