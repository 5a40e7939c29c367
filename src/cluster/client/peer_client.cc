#include "cluster/client/peer_client.h"

#include "cluster/api/member_status.h"
#include "cluster/patroni/peer.h"
#include "lib/base/characters.h"
#include "lib/base/text.h"

namespace pgherd {

namespace {

constexpr Duration kAnswer = std::chrono::seconds(2);  // for the first sign of life

struct Signs final : Listening {
    std::unique_ptr<HttpStream> stream;
};

}  // namespace

void HttpPeers::ask(const std::string& api_url, Instant deadline, Done<PeerStatus> done) {
    auto answered = [url = api_url, done = std::move(done)](Result<HttpClientResponse> response) mutable {
        if (!response) return done(std::unexpected(std::move(response).error()));
        Result<PeerStatus> status = api::parse_peer_status(response->body);
        if (!status)
            return done(std::unexpected(with_context(std::move(status).error(), "cannot parse " + url)));
        done(std::move(status));
    };
    const std::string question = api_url.substr(std::min(api_url.find('?'), api_url.size()));
    client_.call("GET", api_url, "patroni" + question, {}, deadline, std::move(answered));
}

void HttpPeers::identify(const std::string& api_url, Instant deadline, Done<PeerAgent> done) {
    auto answered = [done = std::move(done)](Result<HttpClientResponse> response) mutable {
        if (!response) return done(std::unexpected(std::move(response).error()));
        done(api::parse_peer_agent(response->body));
    };
    client_.call("GET", api_url, "patroni", {}, deadline, std::move(answered));
}

void HttpPeers::failsafe(const std::string& api_url, FailsafeMessage message, Instant deadline,
                         Done<FailsafeAnswer> done) {
    auto answered = [url = api_url, done = std::move(done)](Result<HttpClientResponse> response) mutable {
        if (!response) return done(std::unexpected(std::move(response).error()));
        Result<FailsafeAnswer> answer =
            parse_failsafe_answer(response->status, response->headers, response->body);
        if (!answer)
            return done(std::unexpected(
                with_context(std::move(answer).error(), url + " does not accept this leader")));
        done(std::move(answer));
    };
    client_.call("POST", api_url, "failsafe", write_failsafe_message(message), deadline, std::move(answered));
}

void HttpPeers::upgrade_piece(const std::string& api_url, const std::string& secret, std::size_t number,
                              Instant deadline, Done<std::string> done) {
    auto answered = [done = std::move(done)](Result<HttpClientResponse> response) mutable {
        if (!response) return done(std::unexpected(std::move(response).error()));
        if (response->status != 200) return done(fail(response->body));
        done(std::move(response->body));
    };
    client_.call("POST", api_url, "upgrade/piece", to_text(JsonObject{{"secret", secret}, {"piece", number}}),
                 deadline, std::move(answered));
}

void HttpPeers::tell_site(const std::string& api_url, std::string message, Instant deadline,
                          Done<std::string> done) {
    auto answered = [done = std::move(done)](Result<HttpClientResponse> response) mutable {
        constexpr std::size_t kLongestRefusal = 200;
        if (!response) return done(std::unexpected(std::move(response).error()));
        if (response->status == 200) return done(std::move(response->body));
        done(fail(visible(trim(response->body).substr(0, kLongestRefusal))));
    };
    other_site_.call("POST", api_url, "site/exchange", std::move(message), deadline, std::move(answered));
}

std::unique_ptr<Listening> HttpPeers::listen(const std::string& api_url, std::function<void()> heard,
                                             Done<void> ended) {
    auto signs = std::make_unique<Signs>();
    signs->stream = client_.stream(
        api_url, "heartbeat", loop_.clock().now() + kAnswer,
        [heard = std::move(heard)](std::string_view) { heard(); },
        [url = api_url, ended = std::move(ended)](Result<HttpClientResponse> response) mutable {
            if (!response) return ended(std::unexpected(std::move(response).error()));
            if (response->status == 200) return ended({});
            ended(fail(ErrorCode::invalid, url + " does not send heartbeats"));
        });
    return signs;
}

}  // namespace pgherd
