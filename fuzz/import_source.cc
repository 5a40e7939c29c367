// What an import reads from its source: pg_dump's archive, and the messages of logical replication.
#include <cstdint>
#include <cstdlib>
#include <string>

#include "lib/base/text.h"
#include "steward/import_plan/changes.h"
#include "steward/import_plan/schema_changes.h"

using namespace pgherd;
using namespace pgherd::importing;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string bytes(reinterpret_cast<const char*>(data), size);
    if (const auto entries = read_archive(bytes)) {
        const Schema schema = schema_of(*entries, {});
        if (objects_to_undo(schema, {}, {}).size() != schema.size()) std::abort();
    }
    ChangeReader reader({{1, Snapshot()}});
    std::vector<RowStatement> statements;
    for (const std::string& message : split(bytes, '\n')) static_cast<void>(reader.read(message, statements));
    return 0;
}
