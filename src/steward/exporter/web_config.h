// Who may read the metrics, and how: a file in the form that all of Prometheus' own exporters read. Of its
// keys these count: tls_server_config.cert_file and key_file, basic_auth_users, and the token of the
// steward's probes.
#pragma once

#include <map>
#include <string>

#include "lib/base/result.h"
#include "lib/base/tls_files.h"
#include "lib/ports/http.h"

namespace pgherd::exporter {

struct WebConfig {
    TlsFiles tls;                              // cert_file empty = plain HTTP
    std::map<std::string, std::string> users;  // with their passwords as bcrypt stores them; none = everybody
    std::string probe_token;
};
Result<WebConfig> parse_web_config(std::string_view text, const std::string& source);

// The hash of a password that is too long to be guessed, so that checking it may be cheap.
Result<std::string> bcrypt_of_random(const std::string& password);

// Lets users in by their passwords. To check one takes a while, on purpose, so the last good one is known.
class Doorkeeper {
  public:
    explicit Doorkeeper(std::map<std::string, std::string> users, std::string probe_token = {})
        : users_(std::move(users)), probe_token_(std::move(probe_token)) {}
    bool lets_in(const HttpRequest& request);

  private:
    std::map<std::string, std::string> users_;
    std::string probe_token_;
    std::string known_;
};

}  // namespace pgherd::exporter
