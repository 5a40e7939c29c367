#include "cluster/client/member_client.h"

#include "lib/http/ask.h"

namespace pgherd {

namespace {

HttpClientOptions client_options(const CtlConfig& config) {
    HttpClientOptions options;
    options.tls = config.tls;
    options.tls.verify = config.tls.verify && !config.insecure;
    return options;
}

// Members publish the address of one endpoint, "http://host:8008/patroni"; the others are beside it.
std::string url_of(const std::string& api_url, std::string_view endpoint) {
    return api_url.substr(0, api_url.rfind('/') + 1).append(endpoint);
}

}  // namespace

MemberClient::MemberClient(EventLoop& loop, const CtlConfig& config, EventReader::OnEvent on_event)
    : client_(loop, client_options(config)), events_(loop, client_, std::move(on_event)) {
    use_credentials(config);
}

void MemberClient::use_credentials(const CtlConfig& config) {
    headers_ = {{"User-Agent", "pgherd"}};  // by which agents know whom to give their reserved places
    if (!config.username.empty()) headers_.push_back(basic_authorization(config.username, config.password));
    // New files of the same names are found by the client itself.
    std::vector<std::string> files{config.tls.ca_file, config.tls.cert_file, config.tls.key_file};
    if (files == tls_files_) return;
    tls_files_ = std::move(files);
    client_.set_tls(client_options(config).tls);
}

HttpHeaders MemberClient::headers_for(const std::string& body) const {
    HttpHeaders headers = headers_;
    if (!body.empty()) headers.emplace_back("Content-Type", "application/json");
    return headers;
}

void MemberClient::call(std::string method, const std::string& api_url, std::string_view endpoint,
                        std::string body, Instant deadline, Done<HttpClientResponse> done) {
    HttpHeaders headers = headers_for(body);
    client_.request(std::move(method), url_of(api_url, endpoint), std::move(headers), std::move(body),
                    deadline, std::move(done));
}

Async<HttpClientResponse> MemberClient::call(std::string method, std::string api_url, std::string endpoint,
                                             std::string body, Instant deadline) {
    HttpHeaders headers = headers_for(body);
    co_return co_await ask(client_, std::move(method), url_of(api_url, endpoint), std::move(headers),
                           std::move(body), deadline);
}

Async<api::Reply> MemberClient::call(std::string api_url, api::Request request) {
    auto response = co_await call(std::move(request.method), std::move(api_url), std::move(request.path),
                                  std::move(request.body), after(request.timeout));
    co_return reply_of(std::move(response));
}

std::unique_ptr<HttpStream> MemberClient::stream(const std::string& api_url, std::string_view endpoint,
                                                 Instant deadline, HttpClient::OnChunk on_chunk,
                                                 Done<HttpClientResponse> on_end) {
    return client_.stream("GET", url_of(api_url, endpoint), headers_, {}, deadline, std::move(on_chunk),
                          std::move(on_end));
}

void MemberClient::follow(const std::vector<std::string>& api_urls, std::string_view endpoint) {
    std::vector<std::string> urls;
    for (const std::string& api_url : api_urls) urls.push_back(url_of(api_url, endpoint));
    events_.follow(std::move(urls), headers_);
}

}  // namespace pgherd
