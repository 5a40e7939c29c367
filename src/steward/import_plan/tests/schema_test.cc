#include "steward/import_plan/schema.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "steward/import_plan/schema_changes.h"
#include "steward/import_plan/undo.h"

namespace pgherd::importing {
namespace {

using Entries = std::vector<ArchiveEntry>;
using enum ArchiveEntry::Section;

ArchiveEntry entry(std::int64_t number, std::string kind, std::string tag, ArchiveEntry::Section section,
                   std::vector<std::int64_t> needs = {}) {
    const bool drops = section != none && !kind.ends_with("ATTACH");
    return {.number = number,
            .oid = std::to_string(number),
            .kind = kind,
            .tag = tag,
            .section = section,
            .create = "CREATE " + tag + ";\n",
            .drop = drops ? "DROP " + kind + " " + tag + ";\n" : "",
            .owner = "app",
            .needs = std::move(needs)};
}

// A partitioned table, and a table with a view that refers to it.
Entries shop() {
    return {entry(1, "TABLE", "orders", pre_data),
            entry(2, "TABLE", "part", pre_data, {1}),
            entry(3, "TABLE ATTACH", "part", pre_data, {2, 1}),
            entry(4, "TABLE", "items", pre_data),
            entry(5, "VIEW", "all_items", pre_data, {4}),
            entry(6, "INDEX", "orders_i", post_data, {1}),
            entry(7, "INDEX", "part_i", post_data, {2, 6}),
            entry(8, "INDEX ATTACH", "part_i", post_data, {7, 6, 2, 1}),
            entry(9, "COMMENT", "INDEX part_i", none, {7}),
            entry(10, "EVENT TRIGGER", "audit", post_data),
            entry(11, "PUBLICATION", "all", post_data)};
}

SchemaFacts facts() {
    return {.tables = {{"2", {}}, {"4", {}}}};
}

std::string undone(const Entries& next, const SchemaFacts& next_facts = facts(),
                   const std::set<std::string>& stale = {}) {
    const Schema former = schema_of(shop(), facts());
    std::vector<std::string> titles;
    for (const SchemaObject* object : objects_to_undo(former, schema_of(next, next_facts), stale))
        if (object->stage != Stage::sealing) titles.push_back(object->title());
    return join(titles, ", ");
}

TEST(Schema, AttachesAPartitionAfterItsIndexesAndCreatesEventTriggersLast) {
    std::vector<std::string> titles;
    for (const SchemaObject& object : schema_of(shop(), facts())) titles.push_back(object.title());
    EXPECT_EQ(join(titles, ", "),
              "table orders, table part, table items, view all_items, index part_i, table attach part, index "
              "orders_i, index attach part_i, comment INDEX part_i, publication all, event trigger audit");
}

TEST(Schema, KeepsEverythingForANewPartitionOrAnotherOwner) {
    Entries next = shop();
    next.push_back(entry(12, "TABLE", "later", pre_data, {1}));
    next.push_back(entry(13, "TABLE ATTACH", "later", pre_data, {12, 1}));
    next[3].owner = "other";
    EXPECT_EQ(undone(next), "");
    EXPECT_EQ(join(changes_between(schema_of(shop(), facts()), schema_of(next, facts())), ", "),
              "table attach later, table items, table later");
}

TEST(Schema, DropsAChangedRewrittenOrStaleTableWithWhatDependsOnIt) {
    Entries next = shop();
    next[3].create += "more";
    SchemaFacts rewritten = facts();
    rewritten.tables["4"].incarnation = "second";
    for (const std::string& titles :
         {undone(next), undone(shop(), rewritten), undone(shop(), facts(), {"4"})})
        EXPECT_EQ(titles, "view all_items, table items");
}

TEST(Schema, DropsAPartitionThatWasDetachedButNotItsParent) {
    Entries next = shop();
    std::erase_if(next, [](const ArchiveEntry& one) { return one.kind.ends_with("ATTACH"); });
    EXPECT_EQ(undone(next),
              "comment INDEX part_i, index attach part_i, table attach part, index part_i, table part");
}

TEST(Schema, DropsTheIndexOfAPartitionWithThatOfItsParentAndKeepsTheRows) {
    Entries next = shop();
    next[6].create += "more";
    EXPECT_EQ(undone(next), "comment INDEX part_i, index attach part_i, index orders_i, index part_i");
}

TEST(Schema, ReplacesACompositeTypeWhoseAttributeWasDroppedAndAddedAgain) {
    const Entries types{entry(1, "TYPE", "pair", pre_data)};
    EXPECT_NE(schema_of(types, {}).at(0).key,
              schema_of(types, {.dropped_attributes = {{"1", "2"}}}).at(0).key);
}

TEST(Schema, HidesWhatTheImportHasDoneToTheSource) {
    Entries next = shop();
    next[3].create += "\nALTER TABLE ONLY items REPLICA IDENTITY FULL;\n";
    next.push_back(entry(12, "PUBLICATION TABLE", "pgherd_import_1_001_default items", post_data, {4}));
    SchemaFacts published = facts();
    published.tables["4"].former_identity = "default";
    EXPECT_EQ(schema_of(next, published), schema_of(shop(), facts()));
}

TEST(Schema, IsStoredWithAnyBytes) {
    Entries entries = shop();
    entries[0].create = "gr\xf6\xdf\n'e";
    const Schema schema = schema_of(entries, facts());
    EXPECT_EQ(parse_schema(schema_text(schema)).value(), schema);
    EXPECT_EQ(parse_schema("").value(), Schema());
}

TEST(Undo, ReversesPrivilegesWithoutTouchingNames) {
    EXPECT_EQ(
        undo_statement(
            {.kind = "ACL",
             .create =
                 "REVOKE ALL ON TABLE \"a; TO \" FROM app;\nSET SESSION AUTHORIZATION b;\n"
                 "GRANT SELECT ON TABLE \"a; TO \" TO c WITH GRANT OPTION;\nRESET SESSION AUTHORIZATION;\n"}),
        "SET SESSION AUTHORIZATION b; REVOKE SELECT ON TABLE \"a; TO \" FROM c; RESET SESSION AUTHORIZATION; "
        "GRANT ALL ON TABLE \"a; TO \" TO app");
    EXPECT_EQ(undo_statement({.kind = "COMMENT", .create = "COMMENT ON TABLE \" IS \" IS 'it IS';\n"}),
              "COMMENT ON TABLE \" IS \" IS NULL");
}

TEST(Undo, DerivesTheOwnersStatementFromTheDrop) {
    EXPECT_EQ(
        owner_statement({.kind = "TYPE", .drop = "DROP TYPE public.\"a CASCADE\" CASCADE;\n", .owner = "A"}),
        "ALTER TYPE public.\"a CASCADE\" OWNER TO \"A\"");
    EXPECT_EQ(owner_statement({.kind = "INDEX", .drop = "DROP INDEX i;\n", .owner = "a"}), "");
}

TEST(Archive, OfAnUnknownVersionOrCutShortIsRefused) {
    EXPECT_TRUE(
        read_archive(std::string("PGDMP\1\x11\0", 8)).error().message.contains("unknown version 1.17"));
    EXPECT_TRUE(read_archive(std::string("PGDMP\1\x0e\0\4\x08\1", 11)).error().message.contains("truncated"));
}

}  // namespace
}  // namespace pgherd::importing
