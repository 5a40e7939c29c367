// A hash of each object of a schema, as pg_dump prints it. Logical replication carries no DDL, so an import
// compares the source's schema with the one that it has copied.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace pgherd::importing {

class SchemaDigest {
  public:
    // Takes the SQL script of a dump, in pieces of any size.
    void read_dump(std::string_view piece);
    // Adds to the definition of an object what a dump does not show.
    void add(const std::string& object, std::string_view fact);
    // The objects that are new, gone or different, such as "TABLE public.orders".
    std::vector<std::string> changes_since(const SchemaDigest& earlier) const;

    std::string text() const;
    static SchemaDigest from_text(std::string_view text);

  private:
    void read_line(std::string_view line);

    std::map<std::string, std::uint64_t> objects_;
    std::string object_;  // whose definition is being read
    std::string partial_line_;
};

}  // namespace pgherd::importing
