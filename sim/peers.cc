#include "sim/peers.h"

#include "cluster/api/member_status.h"
#include "cluster/patroni/peer.h"
#include "lib/json/json.h"
#include "lib/ports/pending.h"
#include "sim/postgres/server.h"

namespace pgherd::sim {

namespace {

constexpr Duration kBetweenSigns = std::chrono::milliseconds(250);

int member_of(const std::string& api_url, int members) {
    for (int i = 0; i < members; ++i)
        if (api_url.find(host_of(i) + ":") != std::string::npos) return i;
    return -1;
}

}  // namespace

void SimPeers::send(const std::string& api_url, HttpRequest request, Instant deadline,
                    Done<HttpResponse> done, std::optional<Duration> delay) {
    auto question = std::make_shared<Pending<HttpResponse>>(gate_->through(std::move(done)));
    question->deadline = clock_.call_at(
        deadline, [question] { question->answer(fail(ErrorCode::timeout, "the peer does not answer")); });
    const int address = member_of(api_url, members_);
    const int peer = address < 0 ? address : network_.holder(address);
    if (peer < 0 || !network_.hears(peer, member_)) return;
    request.peer_address = host_of(member_);
    clock_.after(delay ? *delay : network_.delay(), [&clock = clock_, &network = network_, rest = rest_,
                                                     here = member_, peer, delay, question,
                                                     request = std::move(request)]() mutable {
        if (!network.hears(peer, here)) return;
        const auto back = [&clock, &network, here, peer, delay, question](Result<HttpResponse> response) {
            clock.after(delay ? *delay : network.delay(),
                        [&network, here, peer, question, response = std::move(response)]() mutable {
                            if (network.hears(here, peer)) question->answer(std::move(response));
                        });
        };
        if (!rest(peer, std::move(request), back)) back(fail(ErrorCode::unavailable, "connection refused"));
    });
}

void SimPeers::ask(const std::string& api_url, Instant deadline, Done<PeerStatus> done) {
    HttpRequest request;
    request.method = "GET";
    request.path = "/patroni";
    if (api_url.ends_with("?candidate=yes")) request.query = {{"candidate", "yes"}};
    if (api_url.ends_with("?fresh=yes")) request.query = {{"fresh", "yes"}};
    send(api_url, std::move(request), deadline,
         [done = std::move(done)](Result<HttpResponse> response) mutable {
             if (!response) return done(std::unexpected(response.error()));
             done(api::parse_peer_status(response->body));
         });
}

// These questions take a fixed time, so that they do not change which delays a seed gives other messages.
void SimPeers::identify(const std::string& api_url, Instant deadline, Done<PeerAgent> done) {
    HttpRequest request;
    request.method = "GET";
    request.path = "/patroni";
    send(
        api_url, std::move(request), deadline,
        [done = std::move(done)](Result<HttpResponse> response) mutable {
            if (!response) return done(std::unexpected(response.error()));
            done(api::parse_peer_agent(response->body));
        },
        std::chrono::microseconds(400));
}

void SimPeers::failsafe(const std::string& api_url, FailsafeMessage message, Instant deadline,
                        Done<FailsafeAnswer> done) {
    HttpRequest request;
    request.method = "POST";
    request.path = "/failsafe";
    request.body = write_failsafe_message(message);
    request.headers["content-length"] = std::to_string(request.body.size());
    request.headers["content-type"] = "application/json";
    send(api_url, std::move(request), deadline,
         [done = std::move(done)](Result<HttpResponse> response) mutable {
             if (!response) return done(std::unexpected(response.error()));
             done(parse_failsafe_answer(
                 response->status, {response->headers.begin(), response->headers.end()}, response->body));
         });
}

void SimPeers::upgrade_piece(const std::string& api_url, const std::string& secret, std::size_t number,
                             Instant deadline, Done<std::string> done) {
    post(api_url, "/upgrade/piece", to_text(JsonObject{{"secret", secret}, {"piece", number}}), deadline,
         std::move(done));
}

void SimPeers::tell_site(const std::string& api_url, std::string message, Instant deadline,
                         Done<std::string> done) {
    post(api_url, "/site/exchange", std::move(message), deadline, std::move(done));
}

void SimPeers::post(const std::string& api_url, std::string path, std::string body, Instant deadline,
                    Done<std::string> done) {
    HttpRequest request;
    request.method = "POST";
    request.path = std::move(path);
    request.body = std::move(body);
    request.headers["content-length"] = std::to_string(request.body.size());
    request.headers["content-type"] = "application/json";
    send(api_url, std::move(request), deadline,
         [done = std::move(done)](Result<HttpResponse> response) mutable {
             if (!response) return done(std::unexpected(response.error()));
             if (response->status != 200) return done(fail(response->body));
             done(std::move(response->body));
         });
}

// A sign of life is an answer of the agent: whoever has been stopped gives none.
struct SimPeers::Signs {
    std::string api_url;
    std::function<void()> heard;
    Done<void> ended;
};

std::unique_ptr<Listening> SimPeers::listen(const std::string& api_url, std::function<void()> heard,
                                            Done<void> ended) {
    struct Listener final : Listening {
        std::shared_ptr<Signs> signs;
    };
    auto listener = std::make_unique<Listener>();
    listener->signs = std::make_shared<Signs>(api_url, std::move(heard), std::move(ended));
    next_sign(listener->signs);
    return listener;
}

void SimPeers::next_sign(const std::weak_ptr<Signs>& listener) {
    const auto signs = listener.lock();
    if (!signs || !signs->ended) return;
    HttpRequest request;
    request.method = "GET";
    request.path = "/liveness";
    send(signs->api_url, std::move(request), clock_.now() + kBetweenSigns,
         [listener](const Result<HttpResponse>& response) {
             const auto waiting = listener.lock();
             if (!waiting || !waiting->ended) return;
             if (response) return waiting->heard();
             if (response.error().code != ErrorCode::unavailable) return;
             auto end = std::exchange(waiting->ended, nullptr);
             end(std::unexpected(response.error()));
         });
    clock_.after(kBetweenSigns, gate_->through(Then([this, listener] { next_sign(listener); })));
}

}  // namespace pgherd::sim
