// The client of members' REST API: addresses, credentials and certificates are dealt with here.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/request.h"
#include "cluster/model/agent_config.h"
#include "lib/eventloop/async.h"
#include "lib/http/client.h"
#include "lib/http/event_reader.h"

namespace pgherd {

inline Result<api::Reply> reply_of(Result<HttpClientResponse> response) {
    if (!response) return std::unexpected(std::move(response).error());
    return api::read_reply(response->status, response->headers, std::move(response->body));
}

class MemberClient {
  public:
    // `on_event` gets the events of the members that follow() names.
    MemberClient(EventLoop& loop, const CtlConfig& config, EventReader::OnEvent on_event = {});
    // Uses this user and password from now on, and the certificates of these files.
    void use_credentials(const CtlConfig& config);

    // Calls `endpoint` ("switchover") of the member that has published `api_url`. Any status is an answer.
    void call(std::string method, const std::string& api_url, std::string_view endpoint, std::string body,
              Instant deadline, Done<HttpClientResponse> done);
    Async<HttpClientResponse> call(std::string method, std::string api_url, std::string endpoint,
                                   std::string body, Instant deadline);
    Async<api::Reply> call(std::string api_url, api::Request request);

    // Gets what `endpoint` of one member sends, as long as the result is kept.
    [[nodiscard]] std::unique_ptr<HttpStream> stream(const std::string& api_url, std::string_view endpoint,
                                                     Instant deadline, HttpClient::OnChunk on_chunk,
                                                     Done<HttpClientResponse> on_end);

    // Follows the events of one of these members, the best first.
    void follow(const std::vector<std::string>& api_urls, std::string_view endpoint = "events");
    EventReader& events() { return events_; }

  private:
    HttpHeaders headers_for(const std::string& body) const;

    HttpHeaders headers_;                 // who we are, with credentials if there are any
    std::vector<std::string> tls_files_;  // by their names
    HttpClient client_;
    EventReader events_;
};

}  // namespace pgherd
