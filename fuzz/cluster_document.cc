// A cluster spec, as people write it. What is accepted must be readable again from the record of the cluster.
#include "cluster/spec/cluster_document.h"

#include <cstdint>
#include <string_view>

#include "lib/base/assert.h"
#include "lib/json/yaml.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace pgherd;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    // The same text as the section of a configuration that a client sends.
    if (const auto json = parse_yaml(text, "fuzz.yml"))
        static_cast<void>(check_new_care({{"pgherd", *json}}));

    const auto document = read_cluster_document(text, "fuzz.yml");
    if (!document) return 0;
    static_cast<void>(warnings_of(*document));
    const JsonObject config = apply_document(*document, {});
    const auto stored = parse_json_object(to_text(config));
    PGHERD_ASSERT(stored && *stored == config);
    const auto care = read_care(*stored);
    PGHERD_ASSERT(care && care->databases == document->care.databases);
    PGHERD_ASSERT(care->backup.repositories == document->care.backup.repositories);
    static_cast<void>(configuration_difference({}, config));
    return 0;
}
