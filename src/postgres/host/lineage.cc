#include "postgres/host/lineage.h"

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"

namespace pgherd::postgres {
namespace {

std::string lineage_path(const std::string& data_dir) {
    return data_dir + "/pgherd.upgrades.json";
}

Result<PastUpgrade> parse_past_upgrade(const Json& entry) {
    if (!entry.is_object()) return invalid("an upgrade entry is not a JSON object");
    const JsonObject& fields = entry.get_object();
    PGHERD_TRY(const std::uint64_t former, parse_uint(text_in(fields, "former_system_id")));
    PGHERD_TRY(const std::uint64_t present, parse_uint(text_in(fields, "system_id")));
    PGHERD_TRY(const WallTime time, parse_iso(text_in(fields, "time")));
    return PastUpgrade{.from = static_cast<int>(number_in(fields, "from")),
                       .to = static_cast<int>(number_in(fields, "to")),
                       .former_system_id = SystemId(former),
                       .system_id = SystemId(present),
                       .time = time};
}

Result<std::vector<PastUpgrade>> parse_lineage(const std::string& text) {
    PGHERD_TRY(const JsonObject document, parse_json_object(text));
    std::vector<PastUpgrade> lineage;
    for (const Json& entry : list_in(document, "upgrades")) {
        PGHERD_TRY(const PastUpgrade upgrade, parse_past_upgrade(entry));
        lineage.push_back(upgrade);
    }
    return lineage;
}

}  // namespace

Result<std::vector<PastUpgrade>> read_lineage(const std::string& data_dir) {
    const std::string path = lineage_path(data_dir);
    PGHERD_TRY(const auto text, read_if_there(path));
    if (!text) return {};
    auto lineage = parse_lineage(*text);
    if (!lineage) return std::unexpected(with_context(lineage.error(), fmt::format("cannot read {}", path)));
    return lineage;
}

Status write_lineage(const Identity& identity, const std::string& data_dir,
                     const std::vector<PastUpgrade>& lineage) {
    boost::json::array entries;
    for (const PastUpgrade& upgrade : lineage)
        entries.push_back(JsonObject{{"from", upgrade.from},
                                     {"to", upgrade.to},
                                     {"former_system_id", std::to_string(upgrade.former_system_id.value())},
                                     {"system_id", std::to_string(upgrade.system_id.value())},
                                     {"time", to_iso(upgrade.time)}});
    return write_file(identity, lineage_path(data_dir), to_text(JsonObject{{"upgrades", entries}}) + "\n");
}

}  // namespace pgherd::postgres
