#include "steward/policy/vitals.h"

namespace pgherd::care {

bool ServerVitals::is(const std::string& setting, const std::string& value) const {
    const auto found = settings.find(setting);
    return found != settings.end() && found->second == value;
}

void fields(Codec& codec, HorizonHolder& holder) {
    codec.field("kind", holder.kind);
    codec.field("name", holder.name);
    codec.field("age", holder.age);
    codec.field("seconds", holder.seconds);
}

void fields(Codec& codec, OldestDatabase& database) {
    codec.field("name", database.name);
    codec.field("age", database.age);
}

void fields(Codec& codec, RetainingSlot& slot) {
    codec.field("name", slot.name);
    codec.field("active", slot.active);
    codec.field("wal_status", slot.wal_status);
    codec.field("retained", slot.retained);
}

void fields(Codec& codec, ArchiverVitals& archiver) {
    codec.field("failed_file", archiver.failed_file);
    codec.field("stalled", archiver.stalled);
}

void fields(Codec& codec, ServerVitals& server) {
    codec.field("standby", server.standby);
    codec.field("started", server.started);
    codec.field("next_xid", server.next_xid);
    codec.field("rows_written", server.rows_written);
    codec.field("counters_since", server.counters_since);
    codec.field("settings", server.settings);
    codec.field("xid", server.xid);
    codec.field("multixact", server.multixact);
    codec.field("multixact_member_files", server.multixact_member_files);
    codec.field("holders", server.holders);
    codec.field("synchronous_commit", server.synchronous_commit);
    codec.field("synchronous_commit_of", server.synchronous_commit_of);
    codec.field("connections", server.connections);
    codec.field("connection_limit", server.connection_limit);
    codec.field("invalid_databases", server.invalid_databases);
    codec.field("slots", server.slots);
    codec.field("archiver", server.archiver);
    codec.field("checksum_failures", server.checksum_failures);
    codec.field("last_checksum_failure", server.last_checksum_failure);
}

void fields(Codec& codec, Exhaustible& exhaustible) {
    codec.field("kind", exhaustible.kind);
    codec.field("name", exhaustible.name);
    codec.field("percent", exhaustible.percent);
}

void fields(Codec& codec, DatabaseVitals& database) {
    codec.field("name", database.name);
    codec.field("unknown", database.unknown);
    codec.field("oldest_table", database.oldest_table);
    codec.field("oldest_is_temporary", database.oldest_is_temporary);
    codec.field("unlogged_tables", database.unlogged_tables);
    codec.field("exhaustibles", database.exhaustibles);
}

}  // namespace pgherd::care
