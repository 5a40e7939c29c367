// What the import's statements do to a copy.
#include "sim/import/databases.h"

#include <algorithm>

namespace pgherd::sim::imports {
namespace {

bool outdated(const Schema& schema, const std::string& name, const Table& table) {
    return !schema.contains(name) || schema.at(name) != table.incarnation;
}

}  // namespace

importing::Backlog Copy::backlog(const Schema& schema) const {
    importing::Backlog backlog{.unfinished = !finished};
    for (const auto& [name, incarnation] : schema)
        if (!tables.contains(name)) backlog.outdated.push_back(name);
    for (const auto& [name, table] : tables) {
        if (outdated(schema, name, table)) backlog.outdated.push_back(name);
        if (table.stale)
            backlog.stale[name] = "a change cannot be applied";
        else if (!table.snapshot)
            backlog.missing.push_back(name);
        else if (table.differing)
            backlog.differing.push_back(name);
        else if (!table.proven || table.doubtful)
            (table.proven ? backlog.doubtful : backlog.unproven).push_back(name);
    }
    return backlog;
}

void Copy::update_schema(const Schema& schema) {
    std::erase_if(
        tables, [&](const auto& one) { return one.second.stale || outdated(schema, one.first, one.second); });
    for (const auto& [name, incarnation] : schema)
        if (tables.try_emplace(name, CopiedTable{{incarnation}}).second) finished = false;
    sealed = false;
}

bool Copy::apply(const SourceDatabase::Slot& slot, Lsn end) {
    for (const SourceDatabase::Change& change : slot.changes) {
        if (change.end <= applied || change.end > end) continue;
        applied = change.end;
        const auto found = tables.find(change.table);
        if (found == tables.end()) continue;
        CopiedTable& table = found->second;
        if (!table.snapshot || table.stale || change.end <= table.snapshot) continue;
        table.stale = table.incarnation != change.incarnation || table.flaw == Flaw::unappliable;
        if (table.stale) return false;
        table.rows += change.rows;
    }
    applied = std::max(applied, end);
    return true;
}

}  // namespace pgherd::sim::imports
