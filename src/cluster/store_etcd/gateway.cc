#include "cluster/store_etcd/gateway.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"

namespace pgherd::etcd {

namespace {

constexpr std::size_t kSeveral = 2;  // a hosts file may list more servers later
constexpr Duration kProbeLimit = std::chrono::seconds(2);
constexpr Duration kOverdue = std::chrono::milliseconds(200);

// etcd before 3.4 has the gateway under other names.
std::string gateway_of_version(std::string_view body) {
    const auto object = parse_json_object(body);
    const Json* server = object ? object->if_contains("etcdserver") : nullptr;
    if (!server || !server->is_string()) return {};
    const auto parts = split(std::string_view(server->get_string()), '.');
    if (parts.size() < 2 || parts[0] != "3") return "/v3";
    const auto minor = parse_int(parts[1]);
    if (minor && *minor < 3) return "/v3alpha";
    return minor && *minor == 3 ? "/v3beta" : "/v3";
}

// The beginning of an answer that is no JSON, fit for a line of the log.
std::string gist(std::string_view body) {
    std::string text(trim(body).substr(0, 300));
    std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, ' ');
    return text.empty() ? text : ": " + text;
}

}  // namespace

struct Gateway::Call {
    std::string path;
    std::string body;
    Repeat repeat;
    Instant deadline;
    Done<JsonObject> done;
    bool is_login = false;
    bool logged_in_again = false;
    bool probed = false;
    std::size_t tried = 0;
    Instant sent = {};
    Error error;  // of all attempts so far

    void note(Error next) {
        if (tried > 0 && next.message != error.message) next.message = error.message + "; " + next.message;
        if (error.maybe_done()) next.certainty = Certainty::maybe_done;
        error = std::move(next);
        ++tried;
    }
};

Gateway::Gateway(EventLoop& loop, const StoreConfig& config)
    : loop_(loop),
      endpoints_(loop, config, std::bind_front(&Gateway::probe, this),
                 [this] {
                     if (on_moved) on_moved();
                 }),
      https_(config.https),
      username_(config.username),
      password_(config.password),
      client_(loop, HttpClientOptions::for_store(
                        config.tls, config.hosts_file.empty() ? config.endpoints.size() : kSeveral)) {}

// A server that refuses the read for lack of a login also counts as working.
void Gateway::probe(const Endpoint& endpoint, std::function<void(bool)> done) {
    auto on_answer = [done = std::move(done)](const Result<HttpClientResponse>& response) {
        const auto failure =
            response && response->status != 200 ? parse_failure(response->body) : std::nullopt;
        done(response &&
             (response->status == 200 || (failure && judge(*failure).error.code == ErrorCode::denied)));
    };
    client_.request("POST", url(endpoint, version_ + "/kv/range"), headers(true), to_text(probing_read()),
                    loop_.clock().now() + kProbeLimit, std::move(on_answer));
}

std::string Gateway::url(const Endpoint& endpoint, std::string_view path) const {
    return fmt::format("{}://{}{}", https_ ? "https" : "http", to_string(endpoint), path);
}

HttpHeaders Gateway::headers(bool with_token) const {
    HttpHeaders result{{"Content-Type", "application/json"}};
    if (with_token && !token_.empty()) result.emplace_back("Authorization", token_);
    return result;
}

std::string Gateway::describe() const {
    std::vector<std::string> names;
    for (const Endpoint& endpoint : endpoints_.all()) names.push_back(to_string(endpoint));
    return "etcd at " + join(names, ", ");
}

void Gateway::call(std::string path, std::string body, Repeat repeat, Instant deadline,
                   Done<JsonObject> done) {
    auto call =
        std::make_shared<Call>(Call{std::move(path), std::move(body), repeat, deadline, std::move(done)});
    loop_.post(scope_.bind([this, call] { attempt(call); }));
}

void Gateway::get(std::string path, Instant deadline, Done<std::string> done, std::size_t tried) {
    const Endpoint endpoint = endpoints_.current();
    const Instant now = loop_.clock().now();
    const Instant until = now + (deadline - now) / static_cast<std::int64_t>(endpoints_.size() - tried);
    HttpHeaders login;
    if (!username_.empty() && path.starts_with("/v2/"))
        login.emplace_back("Authorization", "Basic " + base64_encode(username_ + ":" + password_));
    auto on_answer = [this, path, deadline, tried, endpoint,
                      done = std::move(done)](Result<HttpClientResponse> response) mutable {
        if (response && response->status == 200) return done(std::move(response->body));
        if (response)
            return done(fail(fmt::format("etcd returned {}{}", response->status, gist(response->body))));
        if (tried + 1 < endpoints_.size())
            return endpoints_.leave(endpoint, scope_.bind([this, path, deadline, tried,
                                                           done = std::move(done)]() mutable {
                get(std::move(path), deadline, std::move(done), std::min(tried + 1, endpoints_.size() - 1));
            }));
        endpoints_.leave(endpoint, [] {});
        done(std::unexpected(std::move(response).error()));
    };
    client_.request("GET", url(endpoint, path), std::move(login), {}, until, std::move(on_answer));
}

void Gateway::attempt(CallPtr call) {
    const Instant now = loop_.clock().now();
    if (now >= call->deadline) {
        if (call->tried == 0) call->note({ErrorCode::timeout, "cannot query etcd: the deadline has passed"});
        return call->done(std::unexpected(call->error));
    }
    if (must_log_in() && !call->is_login) return log_in(std::move(call));
    send(std::move(call));
}

void Gateway::log_in(CallPtr call) {
    auto login = std::make_shared<Call>(Call{.path = "/auth/authenticate",
                                             .body = login_message(username_, password_),
                                             .repeat = Repeat::reading,
                                             .deadline = call->deadline,
                                             .is_login = true});
    login->done = [this, call](Result<JsonObject> answer) {
        if (answer) {
            const Json* token = answer->if_contains("token");
            token_ = token && token->is_string() ? std::string(std::string_view(token->get_string()))
                                                 : std::string();
            no_authentication_ = token_.empty();
            return send(call);
        }
        if (answer.error().code == ErrorCode::conflict) {
            no_authentication_ = true;
            return send(call);
        }
        Error error = with_context(answer.error(), fmt::format("cannot log in as \"{}\"", username_));
        error.certainty = Certainty::not_done;
        call->done(std::unexpected(std::move(error)));
    };
    send(std::move(login));
}

// A harmless call does not spend its whole deadline on one silent endpoint while there are others.
void Gateway::send(CallPtr call) {
    const Endpoint endpoint = endpoints_.current();
    const auto left =
        static_cast<std::int64_t>(endpoints_.size() - std::min(call->tried, endpoints_.size() - 1));
    const Instant now = loop_.clock().now();
    const Instant until = call->repeat != Repeat::never && !call->is_login
                              ? now + (call->deadline - now) / left
                              : call->deadline;
    call->sent = now;
    unanswered_[++requests_] = call;
    auto on_answer = [this, call, endpoint, number = requests_](Result<HttpClientResponse> response) {
        if (unanswered_.erase(number) > 0) answered(call, endpoint, std::move(response));
    };
    client_.request("POST", url(endpoint, version_ + call->path), headers(!call->is_login), call->body, until,
                    std::move(on_answer));
}

void Gateway::answered(CallPtr call, const Endpoint& endpoint, Result<HttpClientResponse> response) {
    if (!response) {
        Error error = std::move(response).error();
        // For example a refused certificate: then it was not etcd that answered.
        if (error.code != ErrorCode::timeout) error.code = ErrorCode::unavailable;
        return failed(std::move(call), endpoint, std::move(error));
    }
    if (response->status != 200) return refused(std::move(call), endpoint, *response);
    Result<JsonObject> body = parse_json_object(response->body);
    if (!body) {
        Error error = with_context(body.error(), "invalid response from etcd at " + to_string(endpoint));
        error.code = ErrorCode::unavailable;
        error.certainty = Certainty::maybe_done;
        return failed(std::move(call), endpoint, std::move(error));
    }
    if (body->contains("error") && !body->contains("result"))
        return refused(std::move(call), endpoint, *response);
    // The completions that note_term() calls may destroy this object.
    auto deliver = scope_.bind([&] { call->done(std::move(body)); });
    note_term(*body);
    deliver();
}

void Gateway::refused(CallPtr call, const Endpoint& endpoint, const HttpClientResponse& response) {
    const auto failure = parse_failure(response.body);
    if (!failure && response.status == 404) return probe_version(std::move(call));
    const std::string where = to_string(endpoint);
    if (!failure) {
        Error error{ErrorCode::unavailable,
                    fmt::format("etcd at {} returned {}{}", where, response.status, gist(response.body)),
                    Certainty::maybe_done};
        return failed(std::move(call), endpoint, std::move(error));
    }
    Verdict verdict = judge(*failure);
    if (verdict.log_in_again && !username_.empty() && !call->is_login && !call->logged_in_again) {
        call->logged_in_again = true;
        token_.clear();
        no_authentication_ = false;
        return attempt(std::move(call));
    }
    if (verdict.try_elsewhere) return failed(std::move(call), endpoint, std::move(verdict.error));
    // An earlier attempt may have had its effect.
    if (call->error.maybe_done()) verdict.error.certainty = Certainty::maybe_done;
    call->done(std::unexpected(std::move(verdict.error)));
}

// The server does not know this path: it may be an old etcd, or no etcd at all. The call was certainly not
// done.
void Gateway::probe_version(CallPtr call) {
    const Endpoint endpoint = endpoints_.current();
    auto on_answer = [this, call, endpoint](Result<HttpClientResponse> response) {
        const std::string version =
            response && response->status == 200 ? gateway_of_version(response->body) : std::string();
        if (!version.empty() && version != version_ && !call->probed) {
            version_ = version;
            call->probed = true;
            return attempt(call);
        }
        failed(call, endpoint,
               {ErrorCode::unavailable,
                fmt::format("{} is not an etcd server with a JSON gateway", to_string(endpoint))});
    };
    client_.request("GET", url(endpoint, "/version"), {}, {}, call->deadline, std::move(on_answer));
}

void Gateway::failed(CallPtr call, const Endpoint& endpoint, Error error) {
    const bool may_go_on = !error.maybe_done() || call->repeat != Repeat::never;
    if (call->repeat == Repeat::reading) error.certainty = Certainty::not_done;
    call->note(std::move(error));
    if (may_go_on && call->tried < endpoints_.size())
        return endpoints_.leave(endpoint, scope_.bind([this, call] { attempt(call); }));
    endpoints_.leave(endpoint, [] {});
    call->done(std::unexpected(call->error));
}

// etcd never answers a request that it has forwarded to a leader that then died. An answer from a new term
// shows that, long before the deadline would.
void Gateway::note_term(const JsonObject& answer) {
    const JsonObject* streamed = object_in(answer, "result");
    const std::int64_t term =
        number_in(object_or_empty(streamed ? *streamed : answer, "header"), "raft_term");
    if (term == 0) return;
    if (const std::int64_t before = std::exchange(term_, term); before == 0 || term <= before) return;
    auto give_up = scope_.bind([this](std::uint64_t number, const CallPtr& call) {
        unanswered_.erase(number);
        if (call->repeat != Repeat::never) return attempt(call);
        call->done(
            fail(ErrorCode::timeout, "etcd's leader changed before it responded", Certainty::maybe_done));
    });
    const Instant overdue = loop_.clock().now() - kOverdue;
    for (const auto& [number, call] : std::map(unanswered_))
        if (call->sent < overdue) give_up(number, call);
}

std::unique_ptr<HttpStream> Gateway::stream(const std::string& path, std::string body, Instant deadline,
                                            HttpClient::OnChunk on_chunk,
                                            std::move_only_function<void(Error)> on_end) {
    const Endpoint endpoint = endpoints_.current();
    auto ended = [this, endpoint, on_end = std::move(on_end)](Result<HttpClientResponse> response) mutable {
        if (!response) return on_end(std::move(response).error());
        const auto failure = parse_failure(response->body);
        if (!failure)
            return on_end(
                {ErrorCode::unavailable, fmt::format("etcd at {} ended the stream", to_string(endpoint))});
        const Verdict verdict = judge(*failure);
        if (verdict.log_in_again) token_.clear();
        on_end(verdict.error);
    };
    HttpHeaders all = headers(true);
    // Without this, an etcd member that has lost the others keeps the stream open and silent.
    all.emplace_back("Grpc-Metadata-hasleader", "true");
    return client_.stream("POST", url(endpoint, version_ + path), std::move(all), std::move(body), deadline,
                          std::move(on_chunk), std::move(ended));
}

}  // namespace pgherd::etcd
