#include "postgres/server/instance.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <system_error>

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "lib/base/assert.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/eventloop/call_on.h"
#include "postgres/host/conf_file.h"
#include "postgres/host/controldata.h"
#include "postgres/host/datadir.h"
#include "postgres/server/adoption.h"
#include "postgres/server/common_wal.h"
#include "postgres/server/crash_watch.h"
#include "postgres/server/installed_version.h"
#include "postgres/server/login_watch.h"
#include "postgres/server/own_accounts.h"
#include "postgres/server/replay.h"
#include "postgres/server/slots.h"
#include "postgres/server/unarchived_wal.h"
#include "postgres/server/upgrading.h"
#include "postgres/server/write_back.h"
#include "postgres/sql/own_session.h"

namespace pgherd::postgres {

namespace {

std::string fill_mark(const std::string& data_dir) {
    return "PGHERD_FILLS=" + data_dir;
}

// The server understands a relative path from its data directory. "@…" is no directory.
std::string socket_path(const std::string& data_dir, std::string_view directory) {
    if (directory.empty() || directory.starts_with('@')) return std::string(directory);
    return (std::filesystem::path(data_dir) / directory).lexically_normal().string();
}

// Tools and the server have other working directories than this process.
AgentConfig with_absolute_paths(AgentConfig config) {
    PostgresConfig& postgres = config.postgres;
    for (std::string* path :
         {&postgres.data_dir, &postgres.config_dir, &postgres.bin_dir, &postgres.pgpass, &config.log.dir}) {
        std::error_code error;
        if (const auto absolute = std::filesystem::absolute(*path, error); !path->empty() && !error)
            *path = absolute.lexically_normal().string();
    }
    return config;
}

}  // namespace

Result<std::shared_ptr<LocalPostgres>> LocalPostgres::create(EventLoop& loop, AgentConfig config,
                                                             guard::Client guard, Log& log) {
    config = with_absolute_paths(std::move(config));
    PGHERD_TRY(Identity identity, find_identity(config.postgres.run_as));
    PGHERD_TRY(const Binaries programs,
               find_binaries(config.postgres, data_version(config.postgres.data_dir).value_or(std::nullopt)));
    log.debug("postgres-found",
              "PostgreSQL " + std::to_string(programs.major()) + " in " + programs.directory());
    auto instance =
        std::make_shared<Instance>(loop, std::move(config), std::move(guard), log, std::move(identity));
    instance->open();
    // Coroutines that are being cancelled use the instance for a moment after its owner has let go of it.
    return std::shared_ptr<LocalPostgres>(instance.get(), [instance](LocalPostgres*) { instance->close(); });
}

Instance::Instance(EventLoop& loop, AgentConfig config, guard::Client guard, Log& log, Identity identity)
    : loop_(loop),
      config_(std::move(config)),
      log_(log),
      identity_(std::move(identity)),
      tasks_(loop.context()),
      guard_(loop.context(), std::move(guard), [this](const guard::Report& report) { on_report(report); }),
      slots_(std::make_unique<Slots>(*this)),
      accounts_(std::make_unique<OwnAccounts>(*this)),
      replay_(std::make_unique<Replay>(*this)),
      logins_(std::make_unique<LoginWatch>(*this)),
      crashes_(std::make_unique<CrashWatch>(*this)),
      unarchived_(std::make_unique<UnarchivedWal>(*this)),
      installed_(std::make_unique<InstalledVersion>(*this)),
      upgrade_(std::make_unique<Upgrade>(*this)) {
    adopting_ = inspect(data_dir()) == DataDirectory::valid && awaits_adoption(config_.postgres);
    callback_ = std::make_unique<Tasks>(loop.context());
    on_reload_ = std::make_unique<Tasks>(loop.context());
    if (const auto known = read_file(password_file_path(config_)))
        former_passwords_.remember(config_.postgres, read_password_file(*known));
}

Instance::~Instance() = default;

void Instance::in_background(asio::awaitable<void> task) {
    const auto keep = [](std::shared_ptr<Instance>, asio::awaitable<void> kept) -> asio::awaitable<void> {
        co_await std::move(kept);
    };
    tasks_.spawn(keep(shared_from_this(), std::move(task)));
}

void Instance::open() {
    in_background(guard_.read_reports());
    in_background(begin());
    in_background(remove_spare_wal());
}

void Instance::close() {
    closed_ = true;
    callback_->close();
    on_reload_->close();
    tasks_.close();
}

void Instance::reconfigure(AgentConfig config) {
    config = with_absolute_paths(std::move(config));
    config.postgres.data_dir = config_.postgres.data_dir;
    former_passwords_.change(config_.postgres, config.postgres);
    accounts_->reloaded();
    config_ = std::move(config);
}

void Instance::configure(const InstanceConfig& config) {
    wanted_ = config;
    answer_holds_ = false;
    if (!wanted_.member) return;
    AgentConfig agent = config_;
    agent.postgres = *std::exchange(wanted_.member, std::nullopt);
    agent = with_absolute_paths(std::move(agent));
    agent.postgres.data_dir = config_.postgres.data_dir;
    config_ = std::move(agent);
}

void Instance::await_standbys(std::vector<std::string> slots, Done<void> done) {
    run(slots_->await_standbys(std::move(slots)), done);
}

asio::awaitable<void> Instance::begin() {
    co_await upgrade_->recover();
    const auto status = co_await guard_.confirmed(guard_.client().status());
    if (!status) {
        log_.error("guard", fmt::format("cannot ask the guard: {}", status.error().message));
    } else if (status->phase == guard::PostmasterPhase::none) {
        if (const auto pid = running_postmaster(data_dir()); pid && *pid) {
            const auto adopted = co_await adopt(**pid);
            if (!adopted) log_.error("guard", adopted.error().message);
        }
    }
    may_be_primary_ = !gone();
    begun_ = true;
    begun_changed_.notify();
}

Result<bool> Instance::in_use() const {
    PGHERD_TRY(const auto postmaster, running_postmaster(data_dir()));
    PGHERD_TRY(const auto single, running_single_user(data_dir()));
    return !gone() || postmaster || single;
}

// When an agent is killed, its tools end with it, but not what these have started: the WAL receiver of
// pg_basebackup, which keeps the slot, or the server that pg_rewind recovers with. They would write into the
// next copy, so they are killed here.
Async<void> Instance::take_directory(std::string_view purpose) {
    PGHERD_CO_TRY(const bool interrupted, is_there(journal_path(data_dir())));
    if (interrupted || has_rewind_scratch(data_dir()))
        if (const Status ended = co_await end_processes_with(fill_mark(data_dir())); !ended)
            co_return std::unexpected(with_context(ended.error(), fmt::format("cannot {}", purpose)));
    PGHERD_CO_TRY(const bool used, in_use());
    if (used) co_return fail(ErrorCode::conflict, fmt::format("cannot {}: PostgreSQL runs", purpose));
    if (inspect(data_dir()) == DataDirectory::valid && !exists(unregistered_path(data_dir())))
        co_await unarchived_->keep();
    PGHERD_CO_CHECK(co_await remove_files(drop_rewind_scratch));
    co_return remove_file(secret_path(data_dir()));
}

Status Instance::remove_former_locks() const {
    std::vector<std::string> socket_dirs =
        directories_in(file_parameters(render_input())["unix_socket_directories"]);
    for (std::string& directory : socket_dirs) {
        directory = socket_path(data_dir(), directory);
        // One below /run is gone after a reboot. If it cannot be made, PostgreSQL will say so.
        if (directory.starts_with('/')) static_cast<void>(make_directory(identity_, directory, 0755));
    }
    return remove_stale_locks(data_dir(), socket_dirs, config_.postgres.port);
}

std::vector<std::string> Instance::filling_environment(std::vector<std::string> extra) const {
    extra.push_back(fill_mark(data_dir()));
    return tool_environment(identity_, extra);
}

void Instance::on_report(const guard::Report& report) {
    if (report.type == guard::ReportType::fenced) {
        log_.error("postgres-fenced", "the guard has killed PostgreSQL: its deadline had passed");
        if (events_) events_(PostgresEvent::guard_fenced);
        return;
    }
    if (report.type == guard::ReportType::killed) return note_end_of_writes();
    writes_ended_ = false;
    last_exit_ = report.status.last_exit;
    // With restart_after_crash off, the postmaster exits with an error when one of its processes crashes.
    if (may_be_primary_ && !told_to_end_ && WIFEXITED(last_exit_) && WEXITSTATUS(last_exit_) != 0)
        crashes_->note();
    exit_text_ = report.text;
    crashed_ = !told_to_end_;
    may_be_primary_ = false;
    session_.reset();
    seen_timeline_ = {};
    identified_ = {};
    names_in_force_.reset();
    standbys_.clear();
    replay_->forget();
    if (told_to_end_) return;
    log_.warning("postgres-died", fmt::format("PostgreSQL has ended by itself: it {}", why_it_ended()));
    if (events_) events_(PostgresEvent::postmaster_died);
}

std::string Instance::why_it_ended() const {
    if (!exit_text_.empty()) return fmt::format("could not be executed: {}", exit_text_);
    if (WIFSIGNALED(last_exit_)) return fmt::format("was ended by signal {}", WTERMSIG(last_exit_));
    return fmt::format("exited with code {} (its log says why)", WEXITSTATUS(last_exit_));
}

Result<Binaries> Instance::binaries() const {
    PGHERD_TRY(const auto version, data_version(data_dir()));
    return find_binaries(config_.postgres, version);
}

std::string Instance::socket_dir() const {
    if (!config_.postgres.socket_dir.empty()) return socket_path(data_dir(), config_.postgres.socket_dir);
    const Parameters shared = settings().parameters;
    if (const auto list = shared.find("unix_socket_directories");
        list != shared.end() && !list->second.empty())
        return socket_path(data_dir(), directories_in(list->second).front());
    return may_write(identity_, "/var/run/postgresql") ? "/var/run/postgresql" : "/tmp";
}

RenderInput Instance::render_input() const {
    RenderInput input{.agent = config_,
                      .settings = settings(),
                      .synchronous_standby_names = wanted_.synchronous_standby_names,
                      .socket_dir = socket_dir(),
                      .user = identity_.user};
    if (spec_) {
        input.standby = spec_->standby;
        input.upstream = spec_->upstream;
    }
    input.control = control_;
    const auto logical = [](const auto& slot) { return slot.second.logical; };
    input.logical_slots = std::ranges::any_of(wanted_.dynamic.slots, logical);
    input.keeps_wal_files = unarchived_->waits();
    input.rewinds = rewinds_;
    input.paused = wanted_.dynamic.pause;
    input.checkpoint_share = checkpoint_share_;
    input.awaited_slots = slots_->awaited();
    input.restored = restored_;
    input.custom_recovery = custom_recovery_;
    return input;
}

ConnectionParameters Instance::local_conninfo() const {
    const PostgresConfig& postgres = config_.postgres;
    ConnectionParameters parameters = postgres.superuser.options;
    // A pg_hba.conf of users may have no line for the socket. The examples of Patroni have none.
    const bool own_lines =
        settings().hba.empty() && (postgres.superuser.password.empty() || !users_decide_who_logs_in());
    const bool by_socket = postgres.use_unix_socket || restored_ || own_lines;
    parameters["host"] = by_socket ? socket_dir() : local_host(config_.postgres);
    // A member's certificate names the address at which others reach it, and seldom the loopback address.
    if (const auto mode = parameters.find("sslmode");
        mode != parameters.end() && mode->second == "verify-full" &&
        (parameters["host"] == "127.0.0.1" || parameters["host"] == "::1"))
        mode->second = "verify-ca";
    parameters["port"] = std::to_string(postgres.port);
    parameters["user"] = postgres.superuser.username;
    parameters["dbname"] = "postgres";
    return parameters;
}

Async<std::unique_ptr<Connection>> Instance::connect_local(Instant deadline, ConnectionParameters extra) {
    const Credentials superuser = former_passwords_.in_force(config_.postgres.superuser);
    ConnectionParameters parameters = local_conninfo();
    parameters["password"] = superuser.password;
    parameters["application_name"] = "pgherd";
    parameters["gssencmode"] = "disable";
    parameters["options"] = sql::superuser_settings() + " -c statement_timeout=10s";
    for (auto& [key, value] : extra) parameters[key] = value;
    parameters["options"] += sql::newer_superuser_settings(data_version(data_dir()).value_or(0).value_or(0));
    std::string host = parameters["host"];
    auto connection = co_await Connection::open(parameters, deadline);
    const bool any_database = !extra.contains("dbname");
    while (!connection &&
           (co_await accounts_->locked_out(connection.error(), parameters, any_database)).value_or(false))
        connection = co_await Connection::open(parameters, deadline);
    if (!connection && sql::refused_as_full(connection.error()))
        connection = co_await connect_despite_crowd(std::move(parameters), any_database, deadline);
    constexpr std::size_t kRemembered = 64;
    if (connection) own_sessions_.push_back((*connection)->session_process());
    if (own_sessions_.size() > kRemembered) own_sessions_.pop_front();
    if (connection || !refused_by_hba(connection.error())) co_return connection;
    co_return std::unexpected(with_context(
        std::move(connection).error(),
        fmt::format("postgresql.pg_hba must let the agent in, as \"{}\" from {}", superuser.username, host)));
}

Async<Table> Instance::query(std::string sql, Instant deadline, ConnectionParameters extra) {
    PGHERD_CO_TRY(const auto connection, co_await connect_local(deadline, std::move(extra)));
    co_return co_await connection->query(std::move(sql), deadline);
}

Async<ControlData> Instance::read_control() {
    struct stat info{};
    if (::stat((data_dir() + "/global/pg_control").c_str(), &info) != 0)
        co_return fail(ErrorCode::not_found, fmt::format("cannot read pg_control in {}", data_dir()));
    const std::int64_t changed = info.st_mtim.tv_sec * 1'000'000'000 + info.st_mtim.tv_nsec;
    if (control_ && changed == control_changed_) co_return *control_;
    PGHERD_CO_TRY(const Binaries programs, binaries());
    PGHERD_CO_TRY(const ChildResult result,
                  co_await run_child(identity_,
                                     {.argv = {programs.path("pg_controldata"), data_dir()},
                                      .environment = tool_environment(identity_, {"LC_ALL=C", "LANGUAGE=C"})},
                                     after(std::chrono::seconds(10))));
    if (!result.succeeded())
        co_return fail(
            fmt::format("cannot read pg_control in {}: pg_controldata {}", data_dir(), result.describe()));
    PGHERD_CO_TRY(control_, parse_controldata(result.output));
    control_changed_ = changed;
    co_return *control_;
}

// One flush for each file system takes less time than one for each file. It runs in a child process, as it
// may block.
Async<void> Instance::sync_data(std::string place) {
    if (place.empty()) place = data_dir();
    std::vector<std::string> argv{"/bin/sync", "-f", place, place + "/pg_wal/"};
    std::error_code error;
    for (const auto& tablespace : std::filesystem::directory_iterator(place + "/pg_tblspc", error))
        argv.push_back(tablespace.path().string() + "/");
    PGHERD_CO_TRY(
        const ChildResult result,
        co_await run_child(identity_, {.argv = argv, .environment = tool_environment(identity_, {})},
                           after(std::chrono::hours(1))));
    if (!result.succeeded())
        co_return fail(fmt::format("cannot bring {} to disk: sync {}", place, result.describe()));
    co_return Status{};
}

Async<void> Instance::sync_copy(std::string place) {
    Worker worker(loop_, "write-back", 1);
    static_cast<void>(co_await call_on(
        worker,
        [place] {
            write_back(place);
            return Status{};
        },
        std::chrono::hours(1)));
    co_return co_await sync_data(std::move(place));
}

Async<void> Instance::remove_files(Status (*how)(const std::string&)) {
    constexpr Duration kRemoval = std::chrono::hours(24);
    Worker worker(loop_, "remove-files", 1);
    auto done = co_await call_on(worker, [how, directory = data_dir()] { return how(directory); }, kRemoval);
    if (!done)
        co_return fail(ErrorCode::timeout,
                       fmt::format("cannot remove files of {}: the disk does not answer", data_dir()));
    co_return std::move(*done);
}

Async<void> Instance::prepare_directory() {
    PGHERD_CO_TRY(const DataDirectory state, examine(data_dir()));
    if (state != DataDirectory::absent && state != DataDirectory::incomplete)
        co_return fail(
            ErrorCode::conflict,
            fmt::format("cannot fill {}: it is {}", data_dir(),
                        state == DataDirectory::valid ? "an instance already" : "not empty, and not ours"));
    PGHERD_ASSERT(gone(), "the data of a running server is about to be removed");
    if (state == DataDirectory::incomplete) PGHERD_CO_CHECK(co_await remove_files(clear_incomplete));
    co_return make_directory(identity_, data_dir());
}

}  // namespace pgherd::postgres
