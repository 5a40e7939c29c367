// Whether the libraries that sort text are still those with which the indexes were built, and what to run if
// they are not.
//
// PostgreSQL records a version with each collation and, from 15 on, with each database. Those records are the
// only truth here: they reach standbys and backups, and REFRESH VERSION ends the complaint.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace pgherd::care {

// Older servers record no version for a database. The collation that initdb made for the same locale stands
// in for it.
inline constexpr int kFirstWithDatabaseVersions = 15;

struct CollatedIndex {
    std::string name;       // with its schema, quoted for SQL
    bool excludes = false;  // it enforces an exclusion constraint
};

// The default collation of a database, or one that an index depends on.
struct CollationSeen {
    bool is_default = false;
    std::string name;      // with its schema, quoted for SQL; of the default collation, that of its stand-in
    std::string built_in;  // the same plainly, if initdb has made it
    std::string recorded;  // versions; empty = there is none
    std::string actual;
    std::vector<CollatedIndex> indexes;  // only if it has changed

    bool changed() const { return !recorded.empty() && !actual.empty() && recorded != actual; }
};

struct DatabaseCollations {
    std::string name;
    std::string uri_name;  // percent-encoded
    std::vector<CollationSeen> collations;
    std::string unknown;  // why they could not be compared

    bool changed() const;
};

struct CollationFacts {
    int major = 0;
    bool primary = false;
    std::string script_file;
    std::vector<DatabaseCollations> databases;
};

struct CollationVerdict {
    std::size_t changed = 0;  // collations, counted in each database
    std::size_t indexes = 0;
    std::string text;    // for people; empty = all is as it was
    std::string script;  // for psql; only on the primary
};
CollationVerdict judge_collations(const CollationFacts& facts);

// pg_upgrade keeps the versions of users' own collations and of databases, where there are any. The built-in
// collations it takes from a new initdb, as if the indexes had been built with the new libraries. These
// statements record the former versions again.
using CollationVersions = std::map<std::string, std::string>;  // by the name of a built-in collation
CollationVersions built_in_versions(const DatabaseCollations& database);
std::vector<std::string> restore_versions(const DatabaseCollations& database, int former_major,
                                          const CollationVersions& former);

}  // namespace pgherd::care
