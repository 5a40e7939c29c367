#include "postgres/server/crash_watch.h"

#include <utility>

#include "lib/base/process_info.h"
#include "postgres/host/datadir.h"
#include "postgres/host/server_processes.h"
#include "postgres/sql/own_session.h"

namespace pgherd::postgres {

namespace {

// Clients that wait for a promotion have their turn first.
constexpr Duration kAskForDefaultAfter = std::chrono::milliseconds(300);

bool goes_on(pid_t postmaster, const std::string& data_dir) {
    const auto lock = read_lock_file(data_dir);
    return lock && *lock && (*lock)->pid == postmaster && (*lock)->status == "ready" &&
           !is_exiting_or_gone(postmaster);
}

}  // namespace

asio::awaitable<void> CrashWatch::watch(pid_t postmaster, Descriptor checkpointer) {
    StreamDescriptor end(co_await asio::this_coro::executor, checkpointer.release());
    co_await wait_ready(end, StreamDescriptor::wait_read, Instant::max());
    watches_ = false;
    if (runtime_.closed() || process_.exit_expected() || !goes_on(postmaster, host_.data_dir())) co_return;
    note();
    log_.warning("process-crashed", "a server process crashed, and PostgreSQL terminated all sessions");
    runtime_.emit(PostgresEvent::process_crashed);
}

void CrashWatch::look(PostgresState& state) {
    // An answer that has been under way at the crash says nothing about its end.
    if (state.in_recovery && !is_news_) crashed_ = false;
    // So an agent learns of a crash from before its start.
    if (state.running() && state.logins == Logins::refused && process_.may_be_primary() &&
        !state.standby_configured && goes_on(process_.pid(), host_.data_dir()))
        crashed_ = true;
    state.process_crashed = crashed_;
    state.all_commits_wait = default_waits_ && !some_opt_out_;
    if (!state.primary() || watches_ || crashed_) return;
    const pid_t postmaster = process_.pid();
    Descriptor checkpointer = open_process(find_process(postmaster, ProcessKind::checkpointer));
    watches_ = static_cast<bool>(checkpointer);
    if (watches_) runtime_.spawn(watch(postmaster, std::move(checkpointer)));
}

void CrashWatch::look_at_settings(const ServerFacts& facts, const PostgresState& state) {
    some_opt_out_ = facts.some_opt_out;
    if (!state.primary() || asks_ || std::exchange(loaded_, facts.loaded) == facts.loaded) return;
    asks_ = true;
    runtime_.spawn(ask_for_default());
}

// The agent's own sessions override the setting, so it takes another one to learn it.
asio::awaitable<void> CrashWatch::ask_for_default() {
    co_await pause_for(kAskForDefaultAfter);
    const auto answer = co_await sessions_.query(
        "SHOW synchronous_commit", after(std::chrono::seconds(5)),
        {{"dbname", "postgres"}, {"options", sql::usual_settings() + " -c session_preload_libraries="}});
    asks_ = false;
    if (!answer) {
        loaded_.reset();
        co_return;
    }
    const std::string level = answer->at(0, "synchronous_commit");
    default_waits_ = level != "off" && level != "local";
}

}  // namespace pgherd::postgres
