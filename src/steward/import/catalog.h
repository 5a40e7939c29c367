// What an import reads from the catalogs of a database of PostgreSQL 12 or later.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "steward/import/session.h"

namespace pgherd::importing {

// Defines `relations`: the rows of pg_class whose contents a dump has, each with its quoted `name`.
inline constexpr std::string_view kWithRelations = R"(
WITH relations AS (
  SELECT c.*, c.oid::regclass::text AS name, config.relid IS NOT NULL AS of_extension, config.filter
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  LEFT JOIN (SELECT unnest(extconfig) AS relid, unnest(extcondition) AS filter FROM pg_extension) config ON relid = c.oid
  WHERE relkind IN ('r', 'p', 'm', 'S') AND nspname !~ '^(pg_|information_schema$|pgherd_import$)'
    AND (config.relid IS NOT NULL OR NOT EXISTS (
      SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'))) )";

// A condition on the pg_class row `c`: a publication would make its UPDATE and DELETE fail.
inline constexpr std::string_view kLacksIdentity = R"(
  c.relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate
    AND CASE c.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END) )";

// An ordinary table or a partition. Names are quoted.
struct SourceTable {
    // Why logical replication cannot follow it, so that it is copied while writes are stopped.
    enum class Late : std::uint8_t { no, unlogged, of_extension, generated_key };

    std::string name;
    std::string columns;  // without the generated ones
    std::string key;      // empty = none
    std::string filter;   // "WHERE …", for an extension's table
    std::int64_t bytes = 0;
    Late late = Late::no;
    bool lacks_identity = false;
    bool had_default_identity = false;
    bool published = false;
    std::string incarnation;  // changes when it is replaced by a table that looks the same, or is rewritten

    std::string copy_out() const;
    std::string copy_in() const;
};
// The largest first. `publication` begins the names of the publications that count.
Async<std::vector<SourceTable>> read_tables(Session& source, std::string publication);

// Changes with any DDL, and sometimes without. It is cheap enough to be read during the pause.
Async<std::string> read_stamp(Session& source);
// An object that belongs to no extension, or empty if the database has none.
Async<std::string> find_user_object(Session& session);

// A query for the statements that give `object` the privileges in `acl`. All three are SQL expressions.
std::string grants_query(std::string_view object, std::string_view owner, std::string_view acl);

}  // namespace pgherd::importing
