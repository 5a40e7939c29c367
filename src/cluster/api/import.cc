#include "cluster/api/import.h"

namespace pgherd::api {

std::string ImportFinding::lines() const {
    return (obstacle ? "OBSTACLE: " : "WARNING: ") + text + (remedy.empty() ? "" : "\n  HINT: " + remedy);
}

void fields(Codec& codec, ImportOptions& options) {
    codec.field("databases", options.databases);
    codec.field("offline", options.offline);
    codec.field("max_wal", options.max_wal);
    codec.field("max_pause_data", options.max_pause_data);
    codec.field("jobs", options.jobs);
    codec.field("exclude_schemas", options.exclude_schemas);
    codec.field("exclude_tables", options.exclude_tables);
    codec.field("exclude_extensions", options.exclude_extensions);
    codec.field("accept", options.accept);
}

void fields(Codec& codec, ImportSource& source) {
    codec.always("connection", source.connection);
    codec.field("password", source.password);
}

void fields(Codec& codec, ImportFinding& finding) {
    codec.always("obstacle", finding.obstacle);
    codec.always("text", finding.text);
    codec.field("remedy", finding.remedy);
    codec.field("name", finding.name);
}

void fields(Codec& codec, ImportStatus& status) {
    codec.always("id", status.id);
    codec.always("source", status.source);
    codec.always("databases", status.databases);
    codec.field("reopen", status.reopen);
    codec.field("lag", status.lag);
    codec.field("held_wal", status.held_wal);
    codec.field("max_wal", status.max_wal);
    codec.field("has_copy", status.has_copy);
    codec.field("active", status.active);
}

}  // namespace pgherd::api
