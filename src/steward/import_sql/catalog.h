// What an import reads from the catalogs of a database of PostgreSQL 12 or later.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "steward/import_plan/record.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {

// A WITH clause that defines two tables. `excluded` has the `classid` and `objid` of all that is temporary,
// the import's own, or left out. `relations` has the other rows of pg_class whose contents a dump has, each
// with its quoted `name`.
std::string with_relations(const Exclusions& excluded = {});
// An SQL array for LIKE ANY.
std::string like_patterns(const std::vector<std::string>& patterns);

// A condition on the pg_class row `c`: a publication would make its UPDATE and DELETE fail.
inline constexpr std::string_view kLacksIdentity = R"(
  c.relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate
    AND CASE c.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END) )";
// An expression on that row: 'default' or 'nothing' if an import has made its replica identity FULL.
inline constexpr std::string_view kFormerIdentity = R"(
  (SELECT substring(pubname from '[a-z]+$') FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid
   WHERE prrelid = c.oid AND c.relreplident = 'f' AND pubname ~ '^pgherd_import_.*_(default|nothing)$' LIMIT 1) )";

// An ordinary table or a partition. Names are quoted.
struct SourceTable {
    // Why logical replication cannot follow it, so that it is copied while writes are stopped.
    enum class Late : std::uint8_t { no, unlogged, of_extension, generated_key };

    std::string oid;
    std::string name;
    std::string columns;     // without the generated ones
    std::string row_hashes;  // for TableComparison
    std::string key_hashes;
    std::string filter;  // "WHERE …", for an extension's table
    std::int64_t bytes = 0;
    Late late = Late::no;
    bool lacks_identity = false;
    bool binary = false;  // its rows are copied in the binary format
    // It computes a column with users' code, or holds OIDs of objects that may be created again.
    bool may_drift = false;
    std::string former_identity;  // see kFormerIdentity
    std::string incarnation;  // changes when it is replaced by a table that looks the same, or is rewritten

    std::string copy_out() const;
    std::string copy_in(bool freeze = false) const;
};
// The largest first.
Async<std::vector<SourceTable>> read_tables(Session& source, const Record& record);

// Changes with any DDL on what is imported, and sometimes without. It is cheap enough for the pause.
Async<std::string> read_stamp(Session& source, Exclusions excluded);
// An object that belongs to no extension, or empty if the database has none.
Async<std::string> find_user_object(Session& session);
// Those that the source database uses and the cluster lacks.
Async<std::vector<std::string>> missing_tablespaces(Session& source, Session& cluster);

// A query for the statements that give `object` the privileges in `acl`. All three are SQL expressions.
std::string grants_query(std::string_view object, std::string_view owner, std::string_view acl);

}  // namespace pgherd::importing
