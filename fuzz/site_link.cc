// What arrives from another site: the link that an administrator pastes, and the reports.
#include <cstdint>
#include <cstdlib>
#include <string>

#include "cluster/patroni/site_files.h"
#include "cluster/patroni/site_state.h"
#include "lib/base/text.h"

using namespace pgherd;

namespace {

void read_link(const std::string& text) {
    const auto link = parse_site_link(text);
    if (link && !parse_site_link(write_site_link(*link))) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string text(reinterpret_cast<const char*>(data), size);
    read_link(text);
    // Mutations of Base64 would seldom reach the fields inside.
    read_link("pgherd-site-1:" + base64_encode(text));
    if (const auto report = parse_as<SiteReport>(text)) {
        if (!parse_as<SiteReport>(write_json(*report))) std::abort();
    }
    return 0;
}
