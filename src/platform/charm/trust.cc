#include "platform/charm/trust.h"

#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::charm {

std::set<std::string> certificates_in(const std::string& value) {
    std::set<std::string> found;
    const auto add = [&](std::string_view pem) {
        if (!trim(pem).empty()) found.insert(std::string(trim(pem)) + "\n");
    };
    const auto json = parse_json(value);
    if (!json)
        add(value);
    else if (json->is_string())
        add(json->get_string());
    else if (json->is_array())
        for (const Json& certificate : json->get_array())
            if (certificate.is_string()) add(certificate.get_string());
    return found;
}

std::string bundle(const std::set<std::string>& certificates) {
    return join(std::vector<std::string>(certificates.begin(), certificates.end()), "");
}

std::string received_authorities(const Facts& facts) {
    std::set<std::string> found;
    for (const Relation& relation : facts.relations) {
        if (relation.endpoint != "receive-ca-cert") continue;
        found.merge(certificates_in(value_in(relation.remote, "certificates")));
        // Version 0 of the interface.
        for (const auto& [unit, bag] : relation.units)
            for (const std::string_view key : {"ca", "certificate", "chain"})
                found.merge(certificates_in(value_in(bag, key)));
    }
    return bundle(found);
}

}  // namespace pgherd::charm
