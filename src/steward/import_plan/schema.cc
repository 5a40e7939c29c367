#include "steward/import_plan/schema.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "steward/import_plan/differences.h"
#include "steward/import_plan/record.h"
#include "steward/import_plan/undo.h"

namespace pgherd::importing {
namespace {

using Section = ArchiveEntry::Section;

constexpr auto kNoObjects = std::to_array<std::string_view>(
    {"ENCODING", "STDSTRINGS", "SEARCHPATH", "DATABASE", "DATABASE PROPERTIES"});

// As initdb creates it.
constexpr const char* kCreatePublic = R"(
DO $$ BEGIN IF to_regnamespace('public') IS NULL THEN
  CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC; COMMENT ON SCHEMA public IS 'standard public schema';
END IF; END $$)";

// The tag of an ACL is like "FUNCTION name(arguments)", and quotes the name.
bool is_about_excluded_member(const ArchiveEntry& acl, const SchemaFacts& facts) {
    const std::string name = acl.tag.substr(acl.tag.find(' ') + 1);
    return facts.excluded_members.contains(plain_name(acl.schema + "." + name.substr(0, name.find('('))));
}

bool is_left_out(const ArchiveEntry& entry, const SchemaFacts& facts) {
    if (entry.kind == "EXTENSION") return std::ranges::count(facts.excluded_extensions, entry.tag) > 0;
    if (entry.kind == "ACL") return is_about_excluded_member(entry, facts);
    if (entry.kind.starts_with("PUBLICATION")) return entry.tag.starts_with(kPrefix);
    return std::ranges::count(kNoObjects, entry.kind) > 0;
}

bool is_not_valid(const ArchiveEntry& entry) {
    return entry.kind.ends_with("CONSTRAINT") && trim(entry.create).ends_with(" NOT VALID;");
}

// A dump takes this schema for granted, and lists it only if it has an unusual owner.
std::vector<ArchiveEntry> with_public_schema(std::vector<ArchiveEntry> entries, const std::string& owner) {
    std::erase_if(entries,
                  [](const ArchiveEntry& one) { return one.kind == "SCHEMA" && one.tag == "public"; });
    if (!owner.empty())
        entries.insert(entries.begin(), {.kind = "SCHEMA",
                                         .tag = "public",
                                         .section = Section::pre_data,
                                         .create = kCreatePublic,
                                         .drop = "DROP SCHEMA public;",
                                         .owner = owner});
    return entries;
}

// The rows of a table that is copied during the pause are from another moment than all others, so a
// validation would find false violations. The key takes over the source's verdict instead.
void skip_validation(SchemaObject& foreign_key) {
    foreign_key.create =
        foreign_key.create.substr(0, foreign_key.create.rfind(';')) +
        " NOT VALID; UPDATE pg_constraint SET convalidated = true WHERE contype = 'f' AND age(xmin) = 0;";
}

// A partition is attached after its indexes exist, or its parent would create them under other names.
Stage own_stage(const ArchiveEntry& entry) {
    if (entry.kind.starts_with("PUBLICATION") || entry.kind == "EVENT TRIGGER" || entry.kind == "DEFAULT ACL")
        return Stage::sealing;
    if (is_not_valid(entry) && entry.kind != "FK CONSTRAINT") return Stage::sealing;
    if ((entry.kind == "TRIGGER" || entry.kind == "RULE") &&
        (entry.create.contains(" ENABLE ALWAYS ") || entry.create.contains(" ENABLE REPLICA ")))
        return Stage::sealing;
    return entry.section == Section::post_data || entry.kind == "TABLE ATTACH" ? Stage::after_rows
                                                                               : Stage::before_rows;
}

std::string create_statements(const ArchiveEntry& entry, const SchemaFacts& facts) {
    std::string sql;
    if (facts.tablespaces && !entry.tablespace.empty())
        sql += fmt::format("SET LOCAL default_tablespace = {};\n", quote_identifier(entry.tablespace));
    if (!entry.access_method.empty() && entry.access_method != "heap")
        sql += fmt::format("SET LOCAL default_table_access_method = {};\n",
                           quote_identifier(entry.access_method));
    return sql + entry.create;
}

void restore_identity(std::string& create, const std::string& former) {
    constexpr std::string_view kFull = " REPLICA IDENTITY FULL;\n";
    const std::size_t end = create.rfind(kFull);
    if (former.empty() || end == std::string::npos) return;
    if (former == "default") {
        const std::size_t begin = create.rfind("\nALTER TABLE ONLY ", end);
        create.erase(begin, end + kFull.size() - begin);
    } else {
        create.replace(end, kFull.size(), " REPLICA IDENTITY NOTHING;\n");
    }
}

SchemaObject object_of(const ArchiveEntry& entry, const SchemaFacts& facts) {
    SchemaObject object{.kind = entry.kind,
                        .name = entry.schema.empty() || entry.section == Section::none
                                    ? entry.tag + (entry.schema.empty() ? "" : " in " + entry.schema)
                                    : entry.schema + "." + entry.tag,
                        .id = entry.catalog + " " + entry.oid,
                        .stage = own_stage(entry),
                        .create = create_statements(entry, facts),
                        .set_owner = owner_statement(entry),
                        .undo = undo_statement(entry)};
    std::string incarnation = entry.kind == "MATERIALIZED VIEW" ? entry.oid : "";
    if (const auto type = facts.dropped_attributes.find(entry.oid);
        entry.kind == "TYPE" && type != facts.dropped_attributes.end())
        incarnation = type->second;
    if (entry.kind == "TABLE" || entry.kind == "MATERIALIZED VIEW") object.table = entry.oid;
    if (const auto table = facts.tables.find(object.table); table != facts.tables.end()) {
        restore_identity(object.create, table->second.former_identity);
        incarnation = table->second.incarnation;
    }
    object.key = fmt::format("{:016x}", hash_of(fmt::format("{}\n{}\n{}\n{}", object.kind, object.name,
                                                            object.create, incarnation)));
    return object;
}

void add(const std::vector<SchemaFacts::Addition>& additions, Schema& schema) {
    std::map<std::string, std::string> keys;
    for (const SchemaObject& object : schema) keys[object.id] = object.key;
    for (const SchemaFacts::Addition& one : additions) {
        schema.push_back({.key = fmt::format("{:016x}", hash_of(one.kind + one.create)),
                          .kind = one.kind,
                          .name = one.name,
                          .id = "0 0",
                          .stage = one.stage,
                          .create = one.create,
                          .undo = one.undo});
        if (const auto key = keys.find(one.of); key != keys.end()) schema.back().needs.push_back(key->second);
    }
}

// `facts` lacks the partitioned tables. Those cannot have a NOT VALID foreign key before PostgreSQL 18, and a
// dump alters them without ONLY.
void fit_to_tables(SchemaObject& object, const ArchiveEntry& entry, const std::vector<std::string>& tables,
                   const SchemaFacts& facts) {
    if (is_not_valid(entry)) return;
    const auto is_followed = [&](const std::string& oid) {
        return facts.tables.contains(oid) && facts.tables.at(oid).followed;
    };
    const auto is_late = [&](const std::string& oid) {
        return facts.tables.contains(oid) && !is_followed(oid);
    };
    if (const auto indexed = std::ranges::find_if(tables, is_followed);
        object.is_index() && indexed != tables.end()) {
        object.stage = Stage::index;
        object.table = *indexed;
    }
    if (object.kind == "FK CONSTRAINT" && std::ranges::any_of(tables, is_late) &&
        entry.create.starts_with("ALTER TABLE ONLY ") && !trim(entry.create).ends_with(" NOT ENFORCED;"))
        skip_validation(object);
}

// Attaching a partition creates the indexes that it lacks, and an event trigger would see the other sealing
// objects being created.
int rank_of(const SchemaObject& object, const std::set<std::string>& partitions,
            const std::set<std::string>& event_triggers) {
    const auto needs_one_of = [&](const std::set<std::string>& keys) {
        return std::ranges::any_of(object.needs, [&](const std::string& key) { return keys.contains(key); });
    };
    if (object.is_index() && needs_one_of(partitions)) return 0;
    if (object.kind == "TABLE ATTACH") return 1;
    return object.kind == "EVENT TRIGGER" || needs_one_of(event_triggers) ? 3 : 2;
}

}  // namespace

std::string SchemaObject::title() const {
    return plain_name(fmt::format("{} {}", kind == "ACL" ? "privileges on" : to_lower(kind), name));
}

Schema schema_of(const std::vector<ArchiveEntry>& dump, const SchemaFacts& facts) {
    const std::vector<ArchiveEntry> entries = with_public_schema(dump, facts.owner_of_public);
    std::set<std::int64_t> left_out;
    std::map<std::int64_t, std::size_t> places;
    Schema schema;
    std::vector<const ArchiveEntry*> origins;
    for (const ArchiveEntry& entry : entries) {
        const auto is_gone = [&](std::int64_t number) { return left_out.contains(number); };
        if (is_left_out(entry, facts) ||
            (entry.section == Section::none && std::ranges::any_of(entry.needs, is_gone))) {
            left_out.insert(entry.number);
            continue;
        }
        places[entry.number] = schema.size();
        schema.push_back(object_of(entry, facts));
        origins.push_back(&entry);
    }
    std::set<std::string> partitions;
    std::set<std::string> event_triggers;
    for (std::size_t at = 0; at < schema.size(); ++at) {
        SchemaObject& object = schema[at];
        if (object.kind == "EVENT TRIGGER") event_triggers.insert(object.key);
        std::vector<std::string> tables;  // the OIDs of those that it needs
        for (const std::int64_t number : origins[at]->needs) {
            const auto place = places.find(number);
            if (place == places.end()) continue;
            const SchemaObject& need = schema[place->second];
            object.needs.push_back(need.key);
            if (object.kind == "TABLE ATTACH" && need.name == object.name) partitions.insert(need.key);
            object.stage =
                std::max(object.stage, need.stage == Stage::index ? Stage::after_rows : need.stage);
            if (need.kind == "TABLE") tables.push_back(need.table);
        }
        fit_to_tables(object, *origins[at], tables, facts);
    }
    add(facts.additions, schema);
    std::map<std::pair<Stage, int>, Schema> groups;
    for (SchemaObject& object : schema)
        groups[{object.stage, rank_of(object, partitions, event_triggers)}].push_back(std::move(object));
    schema.clear();
    for (auto& [place, group] : groups) std::ranges::move(group, std::back_inserter(schema));
    return schema;
}

// No statement or name can contain a zero byte.
std::string schema_text(const Schema& schema) {
    std::string text;
    for (const SchemaObject& one : schema)
        for (const std::string& field :
             {one.key, one.kind, one.name, one.id, std::to_string(std::to_underlying(one.stage)), one.table,
              one.create, one.set_owner, one.undo, join(one.needs, " ")})
            text.append(field).push_back('\0');
    return base64_encode(text);
}

Result<Schema> parse_schema(std::string_view text) {
    constexpr std::size_t kFields = 10;
    PGHERD_TRY(const std::string bytes, base64_decode(text));
    const std::vector<std::string> fields = split(bytes, '\0');
    if (fields.size() % kFields != 1) return fail("the stored schema is damaged");
    Schema schema;
    for (auto field = fields.begin(); field + 1 != fields.end(); field += kFields)
        schema.push_back({field[0], field[1], field[2], field[3],
                          static_cast<Stage>(parse_int(field[4]).value_or(0)), field[5], field[6], field[7],
                          field[8], field[9].empty() ? std::vector<std::string>() : split(field[9], ' ')});
    return schema;
}

}  // namespace pgherd::importing
