// The client of the machine services' API, which is described in api.h.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "lib/eventloop/async.h"
#include "lib/http/client.h"
#include "platform/roster/layout.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

inline constexpr Duration kPeerPatience = std::chrono::seconds(2);

class Peers {
  public:
    explicit Peers(EventLoop& loop, TlsFiles tls = tls_files_in(kInternalTlsDir))
        : client_(loop, {.tls = tls}), prober_(loop, {.tls = std::move(tls), .max_kept = 0}) {}

    // A POST if there is a body. A refusal has the code `denied`, and the machine's own words. So has a
    // certificate that this machine cannot verify.
    template <class Answer>
    Async<Answer> call(std::string address, std::string path, std::string body = {},
                       Duration patience = kPeerPatience) {
        PGHERD_CO_TRY(const std::string text,
                      co_await send(std::move(address), std::move(path), std::move(body), patience));
        co_return parse_as<Answer>(text);
    }

    // Asks all machines at once. `newer` gets the roster of each one that has a higher version, without
    // waiting for those that are down.
    using OnNewer = std::function<void(const Roster&)>;
    asio::awaitable<States> survey(Roster roster, OnNewer newer = {});
    // Hands a roster to its machines, and returns those that did not take it. They fetch it when they can.
    asio::awaitable<Names> announce(Roster roster);
    // Connects to both ports of each other voter's etcd as etcd itself would. Returns the errors by name.
    asio::awaitable<std::map<std::string, std::string>> broken_links(Roster roster, std::string self);

  private:
    Async<std::string> send(std::string address, std::string path, std::string body, Duration patience);
    Async<State> visit(Entry entry, Version known, OnNewer newer);
    asio::awaitable<std::string> probe_etcd(std::string address);

    HttpClient client_;
    HttpClient prober_;  // keeps no connection, because an established one outlives a closed port
};

// For survey(): keeps the newest roster in `known`.
Peers::OnNewer keep_newest(Roster& known);

// Those of `ports` that accept no TCP connection from this machine.
asio::awaitable<std::vector<Endpoint>> closed_among(std::vector<Endpoint> ports);

}  // namespace pgherd::machine
