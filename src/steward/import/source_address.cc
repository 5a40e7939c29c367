#include "steward/import/source_address.h"

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::importing {

Result<sql::ConnectionParameters> source_parameters(const api::ImportSource& source) {
    constexpr std::string_view kExample =
        "\"host=db.example.com user=admin dbname=shop\" or \"postgresql://admin@db.example.com/shop\"";
    // libpq's message can quote a password.
    auto parameters = sql::parse_connection_string(std::string(trim(source.connection)));
    if (!parameters)
        return invalid(fmt::format("the source is not a connection string, such as {}", kExample));
    if ((!parameters->contains("host") && !parameters->contains("hostaddr")) || !parameters->contains("user"))
        return invalid(fmt::format("the source must name a host and a user, as in {}", kExample));
    for (const char* key : {"service", "sslpassword", "replication"})
        if (parameters->contains(key))
            return invalid(fmt::format("the source cannot have the parameter {}", key));
    if (!source.password.empty()) (*parameters)["password"] = source.password;
    if ((*parameters)["host"].contains(',')) parameters->emplace("target_session_attrs", "primary");
    parameters->insert({{"connect_timeout", "10"},
                        {"keepalives_idle", "5"},
                        {"keepalives_interval", "2"},
                        {"keepalives_count", "5"},
                        {"tcp_user_timeout", "15000"},
                        {"gssencmode", "disable"}});
    for (const char* key : {"application_name", "client_encoding"}) parameters->erase(key);
    return parameters;
}

std::string address_of(sql::ConnectionParameters parameters) {
    parameters.emplace("port", "5432");
    return fmt::format("{}:{}", parameters[parameters["host"].empty() ? "hostaddr" : "host"],
                       parameters["port"]);
}

}  // namespace pgherd::importing
