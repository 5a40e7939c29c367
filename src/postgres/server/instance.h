// The implementation of the port, private to the module. Its files have the operations.
//
// Each operation is a coroutine. What the guard or the server knows is asked each time and not remembered
// here.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cluster/model/agent_config.h"
#include "cluster/ports/postgres.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"
#include "lib/ports/log.h"
#include "postgres/host/binaries.h"
#include "postgres/host/child.h"
#include "postgres/host/identity.h"
#include "postgres/server/guard_link.h"
#include "postgres/server/local_postgres.h"
#include "postgres/server/observation.h"
#include "postgres/server/passwords.h"
#include "postgres/server/rendering.h"
#include "postgres/server/shutdown_watch.h"
#include "postgres/sql/connection.h"

namespace pgherd::postgres {

using sql::Connection;
using sql::ConnectionParameters;
using sql::conninfo_text;
using sql::refused_by_hba;
using sql::Table;

class Instance final : public LocalPostgres, public std::enable_shared_from_this<Instance> {
  public:
    Instance(EventLoop& loop, AgentConfig config, guard::Client guard, Log& log, Identity identity);
    ~Instance() override;

    // Parts that have a state of their own.
    class Slots;
    class OwnAccounts;
    class Replay;
    class LoginWatch;
    class CrashWatch;
    class UnarchivedWal;
    class InstalledVersion;
    class Upgrade;

    // Called first: reads the guard's reports and adopts a server that runs already.
    void open();
    // After this no call is answered any more, and child processes end.
    void close();

    void reconfigure(AgentConfig config) override;
    void ready() override { static_cast<void>(guard_.client().ready()); }
    void on_event(Events events) override { events_ = std::move(events); }
    void configure(const InstanceConfig& config) override;
    void registered() override;
    void callback(std::string_view event, Role role) override;
    void let_go(Then done) override;
    void finish_callback(Instant deadline, Then done) override;

    // Each operation is a coroutine of the same name, below.
    void observe(Instant deadline, Done<PostgresState> done) override;
    void arm(Instant deadline, Done<void> done) override { run(arm(deadline), done); }
    void disarm(Done<void> done) override { run(disarm(), done); }
    void start(const StartSpec& spec, Duration timeout, Done<void> done) override {
        run(start(spec, timeout), done);
    }
    void stop(StopMode mode, std::optional<MemberName> successor, Instant deadline,
              Done<void> done) override {
        run(stop(mode, std::move(successor), deadline), done);
    }
    void promote(Timeline claimed, Done<void> done) override { run(promote(claimed), done); }
    void restart(Duration timeout, Done<void> done) override { run(restart(timeout), done); }
    void restart_restored(Duration timeout, Done<void> done) override {
        run(restart_restored(timeout), done);
    }
    void checkpoint(bool before_stop, Done<void> done) override {
        run(before_stop ? prepare_shutdown() : checkpoint(), done);
    }
    void archive_remaining_wal(Done<void> done) override;
    void hurry_replay(Done<void> done) override;
    void follow(const Upstream& upstream, Done<void> done) override { run(follow(upstream), done); }
    void reload(Done<void> done) override { run(reload(), done); }
    void check_parameters(std::map<std::string, std::string> parameters, Done<Parameters> done) override {
        run(check_parameters(std::move(parameters)), done);
    }
    void set_synchronous_standby_names(std::string names, Done<Lsn> done) override {
        end_cleanup_command();  // the checkpointer has to read the setting
        run(set_synchronous_standby_names(std::move(names)), done);
    }
    void bootstrap(Progress progress, Done<void> done) override { run(bootstrap(std::move(progress)), done); }
    void clone(const Upstream& source, Progress progress, Done<void> done) override {
        run(clone(source, std::move(progress)), done);
    }
    void rewind(const Upstream& source, Progress progress, Done<void> done) override {
        run(rewind(source, std::move(progress)), done);
    }
    void quarantine(Done<void> done) override { run(quarantine(), done); }
    void sync_slots(std::map<std::string, Lsn> wanted, Done<void> done) override;
    void keep_logical_slots(std::map<std::string, LogicalSlot> wanted, Done<void> done) override;
    void await_standbys(std::vector<std::string> slots, Done<void> done) override;
    void copy_slots(const Upstream& source, std::vector<std::string> names, Duration timeout,
                    Done<bool> done) override;
    void read_wal(WalPosition acknowledged, Done<WalOnDisk> done) override {
        run(read_wal(acknowledged), done);
    }
    void upstream_history(const Upstream& upstream, Instant deadline, Done<UpstreamHistory> done) override {
        run(upstream_history(upstream, deadline), done);
    }
    void upgrade(UpgradeStep step, UpgradePlan plan, Progress progress, Done<void> done) override;
    void upgrade_piece(std::size_t number, Done<std::string> done) override;
    void pre_promote(Done<void> done) override { run(pre_promote(), done); }

  private:
    // Carries out an operation and answers from the event loop. This instance lives until then.
    template <class T>
    void run(Async<T> operation, Done<T>& done) {
        tasks_.spawn(answer<T>(shared_from_this(), std::move(operation), std::move(done)));
    }
    template <class T>
    static asio::awaitable<void> answer(std::shared_ptr<Instance> self, Async<T> operation, Done<T> done);
    // The same for a task that answers nobody.
    void in_background(asio::awaitable<void> task);
    asio::awaitable<void> begin();

    // observe.cc
    Async<PostgresState> observe(Instant deadline);
    // running.cc
    Async<void> arm(Instant deadline);
    Async<void> disarm();
    Async<void> start(StartSpec spec, Duration timeout);
    Async<void> restart(Duration timeout);
    // stopping.cc
    enum class AfterStop : std::uint8_t { nothing, start };
    Async<void> stop(StopMode mode, std::optional<MemberName> successor, Instant deadline,
                     AfterStop next = AfterStop::nothing);
    // before_shutdown.cc
    Async<void> prepare_shutdown();
    Async<void> write_dirty_buffers(Instant deadline);
    Async<void> await_checkpoint(Instant deadline);
    using AwaitCheckpoint = Async<void> (Instance::*)(Instant deadline);
    Async<void> at_gentle_pace(AwaitCheckpoint await);
    Async<void> await_spread_checkpoint(Instant deadline);
    Async<void> set_checkpoint_share(std::optional<double> share);
    // promotion.cc
    Async<void> promote(Timeline claimed);
    Async<void> end_recovery();
    asio::awaitable<void> remove_spare_wal();
    Async<void> checkpoint();
    Async<void> await_first_checkpoint(Instant deadline);
    Async<void> name_left_wal(Instant deadline);
    // restored.cc
    Async<void> restart_restored(Duration timeout);
    // settings.cc
    Async<void> follow(Upstream upstream);
    Async<void> reload();
    // parameters.cc
    Async<Parameters> check_parameters(std::map<std::string, std::string> parameters);
    // alter_system.cc
    Async<void> look_at_altered(std::optional<WallTime> loaded);
    // standby_names.cc
    Async<Lsn> set_synchronous_standby_names(std::string names);
    // bootstrap.cc
    Async<void> bootstrap(Progress progress);
    // copying.cc
    Async<void> clone(Upstream source, Progress progress);
    Async<void> quarantine();
    // rewinding.cc
    Async<void> rewind(Upstream source, Progress progress);
    // upstream_history.cc
    Async<UpstreamHistory> upstream_history(Upstream upstream, Instant deadline);
    Async<WalOnDisk> read_wal(WalPosition acknowledged);
    // hooks.cc
    asio::awaitable<void> run_callback(std::string event, ChildSpec command, std::shared_ptr<void> running);
    Async<void> pre_promote();

    // instance.cc
    const std::string& data_dir() const { return config_.postgres.data_dir; }
    const std::string& config_dir() const {
        return config_.postgres.config_dir.empty() ? data_dir() : config_.postgres.config_dir;
    }
    Result<Binaries> binaries() const;
    std::string socket_dir() const;
    RenderInput render_input() const;
    // How the agent reaches this server as the superuser, without the password.
    ConnectionParameters local_conninfo() const;
    // It succeeds also when all connections are in use. Unless `extra` names a database, sessions of others
    // are ended for that as a last resort.
    Async<std::unique_ptr<Connection>> connect_local(Instant deadline, ConnectionParameters extra = {});
    Async<Table> query(std::string sql, Instant deadline, ConnectionParameters extra = {});
    Async<ControlData> read_control();
    // Flushes what a tool has written with --no-sync, by default into the data directory.
    Async<void> sync_data(std::string place = {});
    Async<void> sync_copy(std::string place);  // the same for much data, which is paced
    // Calls what removes files of the data directory. A large copy takes long, so a thread does it.
    Async<void> remove_files(Status (*how)(const std::string& data_dir));
    Async<void> prepare_directory();  // makes an absent or incomplete one empty
    void on_report(const guard::Report& report);
    std::string why_it_ended() const;
    bool gone() const { return guard_.status().phase == guard::PostmasterPhase::none; }
    pid_t postmaster() const { return guard_.status().postmaster_pid; }  // 0 = none
    Result<bool> in_use() const;  // a server uses the files, whether the guard knows it or not
    // Makes sure that nothing else works in the data directory. `purpose` is for the error: "clone".
    Async<void> take_directory(std::string_view purpose);
    Status remove_former_locks() const;
    // The environment of a tool that fills the data directory. take_directory() finds the tool by a mark in
    // it.
    std::vector<std::string> filling_environment(std::vector<std::string> extra) const;

    // running.cc
    Async<void> send_signal(int number);
    Async<void> adopt(pid_t pid);
    Async<void> await_ready(Instant deadline);
    Async<void> move_wal_to_volume(std::string wal_dir);
    Async<void> launch_once(bool as_primary, Instant deadline);
    Async<void> launch(bool as_primary, Instant deadline);  // with former settings if it fails for new ones

    // stopping.cc
    bool recovers_from_a_crash(const Error& refusal) const;
    void note_end_of_writes();
    asio::awaitable<void> await_shutdown_checkpoint(Instant deadline);
    Async<void> leave_stragglers(const MemberName& successor, Instant deadline);
    Async<StopMode> prepare_stop(StopMode mode, std::optional<MemberName> successor, Instant deadline);
    ShutdownPlan plan_shutdown(const std::optional<MemberName>& successor, AfterStop next) const;
    Async<void> see_shutdown_through(ShutdownPlan plan, Instant deadline);
    asio::awaitable<void> await_end(Instant deadline);

    // crowd.cc
    Async<std::unique_ptr<Connection>> connect_despite_crowd(ConnectionParameters parameters,
                                                             bool may_end_others, Instant deadline);

    // replay.cc
    void end_cleanup_command();

    // password_change.cc
    Status write_password_file();
    Async<void> change_passwords(Connection& session, bool streaming, Instant deadline);
    Async<void> drop_refused_passwords(Upstream upstream, Instant deadline);

    // parameters.cc
    // Settings with which PostgreSQL did not start, those that it got back, and what it said.
    struct Setback {
        UserSettings wanted;
        UserSettings instead;
        std::string why;
        std::vector<std::string> differences() const;
    };
    UserSettings wanted_settings() const;  // without the parameters that PostgreSQL refuses
    const Setback* setback() const;        // null: there is none, or other settings are wanted by now
    UserSettings settings() const;         // in force, or to be when it starts
    std::map<std::string, std::string> not_in_force() const;
    Async<Parameters> find_refused(Parameters parameters);
    Async<void> leave_out_refused();
    Status keep_settings() const;
    Status forget_kept_settings() const;
    // Turns to the settings that were kept, or only to those that are read at a start. False: nothing
    // changes.
    Async<bool> go_back(bool everything, std::string why);

    // settings.cc
    Async<void> write_configuration();
    Status write_files();
    Status restore_patronis_copies() const;
    Status write_access_files(const RenderInput& input);
    bool belongs_to_users(const std::string& parameter, const std::string& file,
                          const std::vector<std::string>& lines) const;
    bool users_decide_who_logs_in() const;
    Status put_aside(const std::string& file) const;
    Status put_back(const std::string& file) const;
    Async<void> learn_upstream();
    // standby_names.cc
    Async<Lsn> confirm_standby_names(const std::string& names, bool switched_on, Instant deadline);

    // observe.cc
    class Loan;
    std::optional<std::string> runs() const;
    Async<bool> answers_as_before(Instant deadline);
    Async<void> ask_server(PostgresState& state, Instant deadline);
    void note_own_wal(PostgresState& state);
    Async<Timeline> replayed_timeline(Lsn replayed, Instant deadline);
    // In a session for replication.
    static Async<Timeline> replayed_timeline(Connection& session, Instant deadline);
    Postmaster postmaster_state();
    Status look_at_directory(PostgresState& state) const;
    Status look_at_timelines(PostgresState& state) const;
    void tell_unreadable(PostgresState& state, const Error& why);
    void add_pending_restarts(const ServerFacts& facts, PostgresState& state) const;

    // bootstrap.cc
    Async<void> run_initdb();
    Status begin_access_file() const;
    Async<void> become_a_cluster();
    Async<void> run_custom_bootstrap();
    Async<void> fetch_first_data();
    Async<void> create_users();
    Async<void> run_post_bootstrap();
    Async<void> await_end_of_recovery(Instant deadline);
    Async<void> bring_up_new_cluster();

    // restored.cc
    Async<void> check_restored();
    Async<void> record_takeover();
    Async<void> start_restored(StartSpec spec, Instant deadline);

    // backup_copy.cc
    bool copies_backups() const;
    Async<void> copy_backup(const Upstream& source, const Progress& progress);

    // copying.cc
    Async<void> run_basebackup(const Upstream& source, const std::string& slot, const Progress& progress,
                               std::string place);
    Async<void> run_method(const ReplicaMethod& method, std::string verb, std::vector<std::string> arguments,
                           Duration limit);
    Async<void> run_replica_method(const ReplicaMethod& method, const Upstream& source);
    Async<void> copy_by_any_method(const Upstream& source, const Progress& progress);
    Async<std::vector<std::string>> tablespaces_to_fill(const Upstream& source);

    // rewinding.cc
    ConnectionParameters rewind_conninfo(const Upstream& source) const;
    Async<std::unique_ptr<Connection>> log_in_as_rewind(const Upstream& source);
    Async<void> reach_for_rewind(const Upstream& source);
    Result<std::vector<std::string>> rewind_command(const std::string& source) const;
    Async<void> run_rewind(const Upstream& source, const std::string& conninfo, const Progress& progress);
    Async<void> rewind_without_common_wal(const Upstream& source, const Progress& progress);
    Async<void> rewind_in_place(const Upstream& source, const Progress& progress);
    // recopying.cc
    Async<bool> copy_is_quicker(const Upstream& source);
    Async<void> replace_by_copy(const Upstream& source, const Progress& progress);

    EventLoop& loop_;
    AgentConfig config_;
    Log& log_;
    Identity identity_;
    Tasks tasks_;
    GuardLink guard_;
    Events events_;
    bool closed_ = false;
    bool begun_ = false;
    Notifier begun_changed_;

    std::unique_ptr<Slots> slots_;
    std::unique_ptr<OwnAccounts> accounts_;
    std::unique_ptr<Replay> replay_;
    std::unique_ptr<LoginWatch> logins_;
    std::unique_ptr<CrashWatch> crashes_;
    std::unique_ptr<UnarchivedWal> unarchived_;
    std::unique_ptr<InstalledVersion> installed_;
    std::unique_ptr<Upgrade> upgrade_;
    Troubles troubles_;

    InstanceConfig wanted_;
    Parameters checked_;            // users' parameters that the program of PostgreSQL has read last
    Parameters refused_;            // those of them that it refused, and why
    bool access_left_out_ = false;  // pg_hba.conf is the users' own, and lacks the lines of access.h
    Parameters altered_;            // by ALTER SYSTEM …
    std::optional<WallTime> altered_loaded_;  // … when the server read its files at this time
    unsigned checks_ = 0;
    std::optional<Setback> setback_;
    FormerPasswords former_passwords_;
    std::optional<StartSpec> spec_;  // how the server was started; absent = not known yet
    bool restored_ = false;          // while a custom bootstrap recovers
    std::map<std::string, std::string> custom_recovery_;  // the user's settings for it
    std::optional<std::string> names_in_force_;  // synchronous_standby_names, confirmed by this server
    bool adopting_ = false;  // somebody else has run this instance, and its accounts are not set up yet
    bool may_be_primary_ = false;
    bool told_to_end_ = false;  // an operation waits for its end, so that it is no event
    bool stopping_ = false;
    bool writes_ended_ = false;  // see PostgresState
    bool rewinds_ = false;
    std::optional<double> checkpoint_share_;
    Instant buffers_written_;      // for a stop
    std::optional<bool> crashed_;  // how the last server ended; absent = not seen
    std::string exit_text_;
    int last_exit_ = 0;

    // The phase of the postmaster when its lock file could be read last.
    struct Phase {
        pid_t postmaster = 0;
        Postmaster seen = Postmaster::starting;
    };
    Phase phase_;
    std::string told_unreadable_;  // the reason that was logged last

    std::optional<ControlData> control_;
    std::int64_t control_changed_ = 0;     // when pg_control was written that was read last, in ns
    std::unique_ptr<Connection> session_;  // for observe
    bool session_in_use_ = false;
    std::deque<pid_t> own_sessions_;            // the processes of the agent's latest sessions
    std::optional<WallTime> has_read_own_wal_;  // `sessions_since` of the server that has
    Timeline seen_timeline_;                    // on which this server has streamed last
    struct Identified {
        Lsn replayed;
        Timeline timeline;
    };
    Identified identified_;  // the timeline that this server replayed when it was asked last

    // The latest answer of the server, and what tells whether it still holds.
    PostgresState answer_;
    std::string answer_text_;
    WallTime settings_changed_;  // when PostgreSQL was last told to read its files
    bool answer_holds_ = false;  // until something runs: it was given twice
    std::vector<pid_t> workers_;
    pid_t receiver_ = 0;
    std::vector<StandbySender> standbys_;
    bool has_cleanup_command_ = false;
    std::optional<std::string> runs_;  // before it was asked
    Instant ask_again_;
    std::unique_ptr<Tasks> callback_;
    std::unique_ptr<Tasks> on_reload_;
    int callbacks_running_ = 0;  // more than one while one is being ended
    Notifier callback_ended_;
};

template <class T>
asio::awaitable<void> Instance::answer(std::shared_ptr<Instance> self, Async<T> operation, Done<T> done) {
    co_await asio::post(asio::use_awaitable);  // never from inside the call
    std::optional<Result<T>> result;
    try {
        while (!self->begun_) co_await self->begun_changed_.wait(after(std::chrono::seconds(5)));
        result.emplace(co_await std::move(operation));
    } catch (const std::exception& error) {
        if (!self->closed_) result.emplace(fail(std::string("cannot do this: ") + error.what()));
    }
    if (result && !self->closed_) done(std::move(*result));
}

}  // namespace pgherd::postgres
