// Calls to etcd's JSON gateway.
//
// One endpoint is in use until it fails; then the next one is tried, within the call's deadline, as long as
// the call cannot have been done or may be done twice. When all have failed once, the call fails: how long to
// go on is the caller's to say. User and password become a token at the first call and again when etcd has
// forgotten it. endpoints.h chooses the endpoint.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "cluster/model/agent_config.h"
#include "cluster/store_etcd/endpoints.h"
#include "cluster/store_etcd/messages.h"
#include "lib/base/scope.h"
#include "lib/http/client.h"
#include "lib/json/json.h"

namespace pgherd::etcd {

enum class Repeat {
    never,     // only when it certainly was not done
    harmless,  // what changes nothing when done twice
    reading    // what changes nothing at all
};

class Gateway {
  public:
    Gateway(EventLoop& loop, const StoreConfig& config);

    // `path` without the version: "/kv/range". Gives the body of a good answer.
    void call(std::string path, std::string body, Repeat repeat, Instant deadline, Done<JsonObject> done);
    // A page beside the gateway, such as "/metrics", from the first endpoint that answers.
    void get(std::string path, Instant deadline, Done<std::string> done, std::size_t tried = 0);
    // At the endpoint in use, with the token in use. An error of etcd's becomes an error of `on_end`, which
    // gets the end of the stream as an error as well.
    [[nodiscard]] std::unique_ptr<HttpStream> stream(const std::string& path, std::string body,
                                                     Instant deadline, HttpClient::OnChunk on_chunk,
                                                     std::move_only_function<void(Error)> on_end);
    std::string describe() const;

    // Called when another endpoint is in use.
    std::function<void()> on_moved;

  private:
    struct Call;
    using CallPtr = std::shared_ptr<Call>;

    void attempt(CallPtr call);
    void log_in(CallPtr call);
    void send(CallPtr call);
    void probe_version(CallPtr call);
    void answered(CallPtr call, const Endpoint& endpoint, Result<HttpClientResponse> response);
    void refused(CallPtr call, const Endpoint& endpoint, const HttpClientResponse& response);
    void failed(CallPtr call, const Endpoint& endpoint, Error error);
    void probe(const Endpoint& endpoint, std::function<void(bool)> done);
    void note_term(const JsonObject& answer);
    HttpHeaders headers(bool with_token) const;
    std::string url(const Endpoint& endpoint, std::string_view path) const;
    bool must_log_in() const { return !username_.empty() && token_.empty() && !no_authentication_; }

    EventLoop& loop_;
    Endpoints endpoints_;
    bool https_;
    std::string username_;
    std::string password_;
    std::string version_ = "/v3";
    std::string token_;
    bool no_authentication_ = false;  // etcd said that it is switched off
    HttpClient client_;
    std::int64_t term_ = 0;  // of Raft, in the latest answer
    std::uint64_t requests_ = 0;
    std::map<std::uint64_t, CallPtr> unanswered_;  // by the number of the request
    Scope scope_;
};

}  // namespace pgherd::etcd
