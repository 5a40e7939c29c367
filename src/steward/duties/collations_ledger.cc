#include "steward/duties/collations_ledger.h"

#include "lib/json/fields.h"
#include "lib/json/json.h"

namespace pgherd::steward {
namespace {

care::CollationVersions versions_in(const JsonObject& outer, std::string_view key) {
    const JsonObject& object = object_or_empty(outer, key);
    care::CollationVersions versions;
    for (const auto& [name, version] : object) versions[name] = text_in(object, name);
    return versions;
}

JsonObject versions_as_json(const care::CollationVersions& versions) {
    JsonObject object;
    for (const auto& [name, version] : versions) object[name] = version;
    return object;
}

CollationLedger::Page read_page(const JsonObject& object) {
    CollationLedger::Page page{
        static_cast<int>(number_in(object, "major")), versions_in(object, "common"), {}};
    const JsonObject& databases = object_or_empty(object, "databases");
    for (const auto& [name, versions] : databases) page.databases[name] = versions_in(databases, name);
    return page;
}

JsonObject page_as_json(const CollationLedger::Page& page) {
    JsonObject databases;
    for (const auto& [name, versions] : page.databases) databases[name] = versions_as_json(versions);
    return {{"major", page.major},
            {"common", versions_as_json(page.common)},
            {"databases", std::move(databases)}};
}

}  // namespace

care::CollationVersions CollationLedger::Page::of(const std::string& database) const {
    care::CollationVersions versions = databases.at(database);
    versions.insert(common.begin(), common.end());
    return versions;
}

CollationLedger parse_collation_ledger(std::string_view text) {
    const JsonObject object = parse_json_object(text).value_or(JsonObject());
    return {read_page(object_or_empty(object, "present")), read_page(object_or_empty(object, "former"))};
}

std::string write_collation_ledger(const CollationLedger& ledger) {
    JsonObject object{{"present", page_as_json(ledger.present)}};
    if (!ledger.former.databases.empty()) object["former"] = page_as_json(ledger.former);
    return to_text(object) + "\n";
}

}  // namespace pgherd::steward
