#include "cli/writes/connect.h"

#include <fmt/format.h>

namespace pgherd::writes {
namespace {

constexpr Duration kAskAgain = std::chrono::milliseconds(5);

// Without the address that libpq's text begins with. The label repeats it.
std::string reason(const Error& error, Duration bound) {
    if (error.code == ErrorCode::timeout) return fmt::format("no response within {}", to_text(bound));
    const auto address = error.message.find(" failed: ");
    return address == std::string::npos ? error.message : error.message.substr(address + 9);
}

}  // namespace

HostRace::HostRace(EventLoop& loop, const std::vector<HostSettings>& hosts, ConnectPace pace)
    : tasks_(loop.context()) {
    for (std::size_t i = 0; i < hosts.size(); ++i) {
        state_->troubles.push_back(hosts[i].label + ": not attempted yet");
        tasks_.spawn(try_host(state_, i, hosts[i], pace));
    }
}

// A standby keeps the session and is asked until it takes writes. New logins all the time would take the
// processor time that its promotion needs.
Async<std::unique_ptr<sql::Connection>> HostRace::open(const State& state,
                                                       sql::ConnectionParameters parameters,
                                                       ConnectPace pace) {
    std::string& wanted = parameters["target_session_attrs"];
    const bool to_write = wanted == "read-write";
    if (to_write) wanted = "any";
    PGHERD_CO_TRY(auto connection, co_await sql::Connection::open(std::move(parameters), after(pace.bound)));
    while (to_write && !state.first) {
        PGHERD_CO_TRY(const sql::Table answer,
                      co_await connection->query("SHOW transaction_read_only", after(pace.bound)));
        if (answer.at(0, "transaction_read_only") == "off") break;
        co_await pause_for(kAskAgain);
    }
    co_return connection;
}

asio::awaitable<void> HostRace::try_host(std::shared_ptr<State> state, std::size_t index, HostSettings host,
                                         ConnectPace pace) {
    while (!state->first) {
        auto connection = co_await open(*state, host.parameters, pace);
        if (!connection) {
            state->troubles[index] = host.label + ": " + reason(connection.error(), pace.bound);
            co_await pause_for(pace.pause);
        } else if (!state->first) {
            state->first = Connected{std::move(*connection), host.label};
            state->changed.notify();
        }
    }
}

asio::awaitable<std::optional<Connected>> HostRace::first(Instant until) {
    if (!state_->first) co_await state_->changed.wait(until);
    if (state_->first) tasks_.close();
    co_return std::move(state_->first);
}

}  // namespace pgherd::writes
