#include "steward/pooler/session_drain.h"

#include <algorithm>
#include <functional>
#include <map>

#include "lib/base/files.h"
#include "postgres/host/identity.h"
#include "steward/pooler/pgbouncer.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kDrainStep = 10ms;
constexpr Duration kLongestDisconnect = 3s;

bool has_server(const PoolerSocket& client) {
    return !client.link.empty();
}

}  // namespace

void SessionDrain::begin() {
    tasks_.close();
    tasks_.spawn(run());
}

// After a failure the switchover waits for all of `drain`, and end() completes the work.
asio::awaitable<void> SessionDrain::run() {
    const auto console = co_await pooler_.open_console(after(kConsoleAnswer));
    if (console) std::ignore = co_await drain(**console);
}

Async<void> SessionDrain::end() {
    tasks_.close();
    if (!postgres::exists(marker_)) co_return Status{};
    PGHERD_CO_TRY(const auto console, co_await pooler_.open_console(after(kConsoleAnswer)));
    co_return co_await finish(*console);
}

void SessionDrain::forget() {
    std::ignore = postgres::remove_file(marker_);
    sessions_.reset();
}

// PgBouncer has read PAUSE by the time that this console is open, so no other client can get a server.
Async<void> SessionDrain::drain(sql::Connection& console) {
    if (postgres::exists(marker_)) PGHERD_CO_CHECK(co_await finish(console));
    PGHERD_CO_TRY(std::vector<PoolerSocket> clients, co_await show_clients(console));
    std::erase_if(clients, std::not_fn(has_server));
    if (clients.empty()) co_return Status{};
    PGHERD_CO_CHECK(write_file_atomically(marker_, "", 0600, std::nullopt, Sync::later));
    sessions_.emplace();
    for (const PoolerSocket& client : clients) sessions_->insert(client.key());
    // PgBouncer would reject the statements that it has not seen being prepared.
    if (pooler_.version().prepared_statements)
        PGHERD_CO_CHECK(co_await set_setting(console, "max_prepared_statements", "0"));
    PGHERD_CO_CHECK(co_await set_setting(console, "pool_mode", "transaction"));
    PGHERD_CO_CHECK(co_await set_setting(console, "server_fast_close", "1"));
    PGHERD_CO_CHECK(co_await console.query("RECONNECT", after(kConsoleAnswer)));
    while (std::ranges::any_of(clients, has_server)) {
        co_await pause_for(kDrainStep);
        PGHERD_CO_TRY(clients, co_await remaining(console));
        // Timeouts also hit other clients, so they are used only once, at the end.
        if (pooler_.version().kills_clients) PGHERD_CO_CHECK(co_await disconnect(console, clients, {}));
    }
    co_return co_await finish(console);
}

// Once the mode is restored, no more clients lose their server.
Async<void> SessionDrain::finish(sql::Connection& console) {
    for (const char* name : {"pool_mode", "server_fast_close"})
        PGHERD_CO_CHECK(co_await pooler_.restore(console, name));
    for (const Instant begun = boottime_now();; co_await pause_for(kDrainStep)) {
        PGHERD_CO_TRY(std::vector<PoolerSocket> clients, co_await remaining(console));
        if (std::ranges::all_of(clients, has_server)) break;
        const Duration elapsed = boottime_now() - begun;
        if (elapsed > kLongestDisconnect) co_return fail("PgBouncer did not close the drained sessions");
        PGHERD_CO_CHECK(co_await disconnect(console, std::move(clients), elapsed));
    }
    for (const char* name : {"query_wait_timeout", "client_idle_timeout"})
        PGHERD_CO_CHECK(co_await pooler_.restore(console, name));
    forget();
    co_return Status{};
}

// If an earlier steward began the drain, any client may have had a session.
Async<std::vector<PoolerSocket>> SessionDrain::remaining(sql::Connection& console) {
    PGHERD_CO_TRY(std::vector<PoolerSocket> clients, co_await show_clients(console));
    if (!sessions_) {
        sessions_.emplace();
        for (const PoolerSocket& client : clients) sessions_->insert(client.key());
    }
    std::erase_if(clients, [&](const PoolerSocket& client) { return !sessions_->contains(client.key()); });
    co_return clients;
}

// Closes those that have lost their server. Without KILL_CLIENT, the timeouts are set as high as possible, so
// that clients that have connected since are not affected.
Async<void> SessionDrain::disconnect(sql::Connection& console, std::vector<PoolerSocket> clients,
                                     Duration elapsed) {
    std::map<std::string_view, Duration> limits;
    for (const PoolerSocket& client : clients) {
        if (has_server(client)) continue;
        if (pooler_.version().kills_clients) {
            PGHERD_CO_CHECK(co_await kill_client(console, client.id));
        } else if (client.waiting) {
            Duration& limit = limits.try_emplace("query_wait_timeout", client.waited).first->second;
            limit = std::min(limit, client.waited);
        } else {
            limits["client_idle_timeout"] = elapsed;
        }
    }
    for (const auto& [name, limit] : limits)
        PGHERD_CO_CHECK(co_await set_setting(console, name, as_timeout(limit)));
    co_return Status{};
}

}  // namespace pgherd::steward
