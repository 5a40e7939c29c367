#include "cluster/spec/platform_settings.h"

#include <fmt/format.h>

#include "cluster/spec/access.h"
#include "cluster/spec/client_rules.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/section.h"

namespace pgherd {
namespace {

// Empty if it is not set. PostgreSQL takes names in any case.
std::string parameter_in(const std::map<std::string, std::string>& parameters, std::string_view wanted) {
    for (const auto& [name, value] : parameters)
        if (iequals(name, wanted)) return value;
    return {};
}

}  // namespace

bool names_certificate(const DynamicConfig& dynamic) {
    return !parameter_in(dynamic.parameters, "ssl_cert_file").empty() ||
           !parameter_in(dynamic.parameters, "ssl_key_file").empty();
}

bool yield_to_users_certificate(AgentConfig& member, const DynamicConfig& dynamic) {
    PostgresConfig& postgres = member.postgres;
    const std::string own = text_in(object_or_empty(member.document, "steward"), "tls_cert_file");
    if (own.empty() || parameter_in(postgres.parameters, "ssl_cert_file") != own) return false;
    if (!names_certificate(dynamic) || parameter_in(dynamic.parameters, "ssl_cert_file") == own) return false;
    for (const auto& [name, usual] :
         {std::pair{"ssl_cert_file", "server.crt"}, {"ssl_key_file", "server.key"}}) {
        std::string file = parameter_in(dynamic.parameters, name);
        if (file.empty()) file = usual;
        // PgBouncer does not run in the data directory.
        postgres.parameters[name] =
            file.starts_with('/') ? file : fmt::format("{}/{}", postgres.data_dir, file);
    }
    const std::string own_ca = text_in(object_or_empty(member.document, "steward"), "tls_ca_file");
    for (Credentials* user : {&postgres.superuser, &postgres.replication, &postgres.rewind}) {
        // Whoever has named another CA knows what it is for.
        if (parameter_in(user->options, "sslrootcert") != own_ca) continue;
        user->options["sslmode"] = "require";
        user->options.erase("sslrootcert");
    }
    return true;
}

std::map<std::string, std::string> overruled_by_platform(const AgentConfig& member,
                                                         const DynamicConfig& dynamic) {
    std::map<std::string, std::string> overruled;
    if (!(dynamic.pg_hba.empty() && member.postgres.pg_hba.empty()) &&
        !client_rules(dynamic.document).empty())
        overruled["pg_hba"] =
            "postgresql.pg_hba replaces the whole file, including the spec's rules; keep only one of them";
    if (!object_or_empty(member.document, "steward").contains("supervisor_socket")) return overruled;
    const auto& local = member.postgres.parameters;
    const auto in_data_dir = [&](const std::string& file) {
        return fmt::format("{}/{}", member.postgres.data_dir, file);
    };
    for (const char* name : {"ssl_cert_file", "ssl_key_file", "unix_socket_directories"}) {
        const std::string wanted = parameter_in(dynamic.parameters, name), used = parameter_in(local, name);
        if (!wanted.empty() && !used.empty() && used != wanted && used != in_data_dir(wanted))
            overruled[name] = fmt::format("the member's own configuration sets it to {}", used);
    }
    if (scalar_bool(Json(parameter_in(dynamic.parameters, "ssl"))) == false &&
        parameter_in(local, "ssl") == "on" && encryption(dynamic.document).offered)
        overruled["ssl"] = "the member has a certificate; use pgherd.tls.enabled to disable TLS";
    if (!dynamic.pg_hba.empty() && !member.postgres.pg_hba.empty() &&
        dynamic.pg_hba != member.postgres.pg_hba)
        overruled["pg_hba"] = "the member's own configuration has different lines";
    return overruled;
}

}  // namespace pgherd
