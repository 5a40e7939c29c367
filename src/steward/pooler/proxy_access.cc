#include "steward/pooler/proxy_access.h"

#include <algorithm>

#include <unistd.h>

#include "steward/policy/render_pgbouncer.h"
#include "steward/pooler/pooler_password.h"

namespace pgherd::steward {

std::vector<std::string> proxy_certificates(const Settings& settings, const Situation& now) {
    const auto& parameters = settings.agent.postgres.parameters;
    const auto certificate = parameters.find("ssl_cert_file"), key = parameters.find("ssl_key_file");
    const bool named = certificate != parameters.end() && key != parameters.end() &&
                       ::access(certificate->second.c_str(), R_OK) == 0 &&
                       ::access(key->second.c_str(), R_OK) == 0;
    const std::string& shown = named ? certificate->second : settings.tls_cert_file;
    if (!now.care.tls.enabled || ::access(shown.c_str(), R_OK) != 0) return {};
    return {shown, named ? key->second : settings.tls_key_file, settings.tls_ca_file};
}

sql::ConnectionParameters proxy_login_options(const Settings& settings, const Situation& now,
                                              const std::vector<Endpoint>& servers) {
    const bool all_offer_tls = std::ranges::none_of(now.members, [&](const auto& entry) {
        const api::ClusterMember& member = entry.second;
        return member.tls == false && std::ranges::contains(servers, Endpoint{member.host, member.port});
    });
    if (!all_offer_tls) return {{"sslmode", "prefer"}};
    return settings.agent.postgres.replication.options;
}

Async<std::string> find_pooler_role(const Tools& tools, std::string password) {
    constexpr Duration kPatience = std::chrono::seconds(2);
    PGHERD_CO_TRY(const auto session, co_await tools.connect("postgres", after(kPatience)));
    PGHERD_CO_TRY(const sql::Table found,
                  co_await session->query(care::pooler_roles_query(kPoolerRole), after(kPatience)));
    if (auto role = login_with(password, pooler_roles(found))) co_return *role;
    co_return fail(ErrorCode::unavailable, "no role exists for the pooler password yet");
}

}  // namespace pgherd::steward
