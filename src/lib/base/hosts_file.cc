#include "lib/base/hosts_file.h"

#include "lib/base/characters.h"
#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd {

Result<std::vector<Endpoint>> read_hosts_file(const std::string& path) {
    PGHERD_TRY(const std::string text, read_file(path, "hosts file"));
    std::vector<Endpoint> endpoints;
    for (const std::string& line : split(decode_text(text), '\n')) {
        const std::string_view host = trim(std::string_view(line).substr(0, line.find('#')));
        if (host.empty()) continue;
        auto endpoint = parse_endpoint(host);
        if (!endpoint) return std::unexpected(with_context(endpoint.error(), path));
        endpoints.push_back(std::move(*endpoint));
    }
    if (endpoints.empty()) return invalid(path + " lists no server");
    return endpoints;
}

}  // namespace pgherd
