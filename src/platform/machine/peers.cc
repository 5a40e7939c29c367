#include "platform/machine/peers.h"

#include <memory>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <fmt/format.h>

#include "lib/eventloop/wakeup.h"
#include "lib/http/ask.h"
#include "platform/roster/render.h"

namespace pgherd::machine {
namespace {

// Runs the calls concurrently. Each must have its own deadline.
template <class T>
asio::awaitable<std::vector<T>> results_of(std::vector<asio::awaitable<T>> calls) {
    struct Shared {
        Wakeup progress;
        std::vector<T> results;
        std::size_t finished = 0;
    };
    const auto executor = co_await asio::this_coro::executor;
    const auto shared = std::make_shared<Shared>(Wakeup(executor), std::vector<T>(calls.size()));
    for (std::size_t i = 0; i < calls.size(); ++i)
        asio::co_spawn(executor, std::move(calls[i]), [shared, i](const std::exception_ptr& bug, T result) {
            if (bug) std::rethrow_exception(bug);
            shared->results[i] = std::move(result);
            ++shared->finished;
            shared->progress.notify();
        });
    while (shared->finished < calls.size()) co_await shared->progress.wait();
    co_return std::move(shared->results);
}

States by_name(const Roster& roster, std::vector<Result<State>> answers) {
    States states;
    for (std::size_t i = 0; i < answers.size(); ++i)
        states.emplace(roster.machines[i].name, std::move(answers[i]));
    return states;
}

asio::awaitable<bool> accepts_connections(Endpoint port) {
    boost::system::error_code invalid_address;
    const auto address = asio::ip::make_address(port.host, invalid_address);
    if (invalid_address) co_return false;
    const auto socket = std::make_shared<asio::ip::tcp::socket>(co_await asio::this_coro::executor);
    asio::steady_timer limit(socket->get_executor(), kPeerPatience);
    limit.async_wait([socket](boost::system::error_code error) { socket->close(error); });
    const auto [error] =
        co_await socket->async_connect({address, port.port}, asio::as_tuple(asio::use_awaitable));
    co_return !error;
}

}  // namespace

Async<std::string> Peers::send(std::string address, std::string path, std::string body, Duration patience) {
    const char* method = body.empty() ? "GET" : "POST";
    auto answer = co_await ask(client_, method, https_url(address, kServicePort) + path, {}, std::move(body),
                               after(patience));
    if (!answer && answer.error().code == ErrorCode::denied) co_return std::unexpected(answer.error());
    if (!answer) co_return fail(ErrorCode::unavailable, answer.error().message);
    if (answer->status == 200) co_return std::move(answer->body);
    if (answer->status == 403) co_return fail(ErrorCode::denied, answer->body);
    co_return fail(ErrorCode::unavailable, fmt::format("{}: {}", address, answer->body));
}

Async<State> Peers::visit(Entry entry, Version known, OnNewer newer) {
    PGHERD_CO_TRY(State state, co_await call<State>(entry.address, "/state"));
    if (newer && state.version > known) {
        PGHERD_CO_TRY(const Roster roster, co_await call<Roster>(entry.address, "/roster"));
        newer(roster);
    }
    if (state.id != entry.id) co_return fail("another machine responds at " + entry.address);
    co_return state;
}

asio::awaitable<States> Peers::survey(Roster roster, OnNewer newer) {
    std::vector<Async<State>> visits;
    for (const Entry& entry : roster.machines) visits.push_back(visit(entry, roster.version, newer));
    co_return by_name(roster, co_await results_of(std::move(visits)));
}

asio::awaitable<Names> Peers::announce(Roster roster) {
    std::vector<Async<State>> calls;
    for (const Entry& entry : roster.machines)
        calls.push_back(call<State>(entry.address, "/roster", write_json(roster)));
    co_return unreachable_in(by_name(roster, co_await results_of(std::move(calls))));
}

asio::awaitable<std::string> Peers::probe_etcd(std::string address) {
    for (const std::uint16_t port : {kEtcdPeerPort, kEtcdClientPort})
        if (const auto answer = co_await ask(prober_, "GET", https_url(address, port) + "/version", {}, "",
                                             after(kPeerPatience));
            !answer)
            co_return answer.error().message;
    co_return "";
}

asio::awaitable<std::map<std::string, std::string>> Peers::broken_links(Roster roster, std::string self) {
    std::erase_if(roster.machines, [&](const Entry& entry) { return !entry.seated || entry.name == self; });
    std::vector<asio::awaitable<std::string>> probes;
    for (const Entry& voter : roster.machines) probes.push_back(probe_etcd(voter.address));
    const std::vector<std::string> errors = co_await results_of(std::move(probes));
    std::map<std::string, std::string> broken;
    for (std::size_t i = 0; i < errors.size(); ++i)
        if (!errors[i].empty()) broken[roster.machines[i].name] = errors[i];
    co_return broken;
}

Peers::OnNewer keep_newest(Roster& known) {
    return [&known](const Roster& roster) {
        if (roster.version > known.version) known = roster;
    };
}

asio::awaitable<std::vector<Endpoint>> closed_among(std::vector<Endpoint> ports) {
    std::vector<asio::awaitable<bool>> probes;
    for (const Endpoint& port : ports) probes.push_back(accepts_connections(port));
    const std::vector<bool> open = co_await results_of(std::move(probes));
    std::vector<Endpoint> closed;
    for (std::size_t i = 0; i < ports.size(); ++i)
        if (!open[i]) closed.push_back(ports[i]);
    co_return closed;
}

}  // namespace pgherd::machine
