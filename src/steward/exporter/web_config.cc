#include "steward/exporter/web_config.h"

#include <array>
#include <memory>

#include <crypt.h>

#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "lib/metrics/probe.h"

namespace pgherd::exporter {
namespace {

bool is_password(const std::string& given, const std::string& stored) {
    const auto scratch = std::make_unique<crypt_data>();
    const char* made = ::crypt_r(given.c_str(), stored.c_str(), scratch.get());
    return made && made == stored;
}

}  // namespace

Result<WebConfig> parse_web_config(std::string_view text, const std::string& source) {
    PGHERD_TRY(const YamlDocument yaml, read_yaml(text, source));
    static const JsonObject empty;
    Mistakes mistakes(yaml.places);
    const Section top(yaml.json.is_object() ? yaml.json.get_object() : empty, "", mistakes);
    WebConfig config;
    top.read("basic_auth_users", config.users);
    top.read(probe::kTokenKey, config.probe_token);
    if (top.has("tls_server_config")) {
        const Section server = top.section("tls_server_config");
        server.read("cert_file", config.tls.cert_file);
        server.read("key_file", config.tls.key_file);
        if (config.tls.cert_file.empty()) server.mistake("cert_file", "missing");
    }
    PGHERD_CHECK(mistakes.status());
    return config;
}

Result<std::string> bcrypt_of_random(const std::string& password) {
    constexpr unsigned long kLeastCost = 4;
    std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
    const auto scratch = std::make_unique<crypt_data>();
    const char* made = ::crypt_gensalt_rn("$2b$", kLeastCost, nullptr, 0, salt.data(), int(salt.size()));
    if (made) made = ::crypt_r(password.c_str(), salt.data(), scratch.get());
    if (!made || *made != '$') return fail("cannot hash a password with bcrypt");
    return made;
}

bool Doorkeeper::lets_in(const HttpRequest& request) {
    constexpr std::string_view kBasic = "Basic ";
    if (users_.empty()) return true;
    const auto header = request.headers.find("authorization");
    if (header == request.headers.end()) return false;
    if (!probe_token_.empty() && header->second == "Bearer " + probe_token_)
        return request.parameter(probe::kParameter).has_value();
    if (!header->second.starts_with(kBasic)) return false;
    if (header->second == known_) return true;
    const auto login = base64_decode(trim(std::string_view(header->second).substr(kBasic.size())));
    const auto colon = login ? login->find(':') : std::string::npos;
    if (colon == std::string::npos) return false;
    const auto user = users_.find(login->substr(0, colon));
    if (user == users_.end() || !is_password(login->substr(colon + 1), user->second)) return false;
    known_ = header->second;
    return true;
}

}  // namespace pgherd::exporter
