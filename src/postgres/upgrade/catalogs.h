// How a standby is upgraded without a copy of its tables.
//
// pg_upgrade --link writes new catalogs, and gives the files of each table a second name. The manifest says
// which files it has written, and which table has got which name. A standby that has stopped at the primary's
// last checkpoint gets the contents of the former, and gives its own files the same second names. So the time
// does not depend on the size of the tables.
//
// The functions that take directories are for with_files() of job.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"

namespace pgherd::postgres::upgrade {

// All paths are relative to a data directory.
struct Manifest {
    struct File {
        std::string path;
        std::uint64_t size = 0;
    };
    struct Table {
        std::string path;    // of its first file in the upgraded instance
        bool logged = true;  // false: a standby need not have it
    };
    std::vector<std::string> tablespaces;  // "pg_tblspc/16390"
    std::vector<std::string> directories;  // parents first
    std::vector<File> files;
    std::map<std::string, Table> tables;  // by the former path

    // The contents of all files, one after the other, are handed over in pieces of this size.
    static constexpr std::uint64_t kPiece = std::uint64_t{8} << 20;
    std::size_t pieces() const;
};

std::string write_manifest(const Manifest& manifest);
// Refuses paths that lead out of the data directory.
Result<Manifest> parse_manifest(std::string_view text);

struct Instances {
    std::string former;  // data directories
    std::string upgraded;
    int from = 0;  // major versions
    int to = 0;
};

// --- on the leader
Manifest describe_instance(const Instances& instances);
Result<std::string> read_piece(const Manifest& manifest, const std::string& upgraded, std::size_t number);

// --- on a standby, in this order
void make_directories(const Manifest& manifest, const Instances& instances);
Status write_piece(const Manifest& manifest, const std::string& upgraded, std::size_t number,
                   std::string_view bytes);
Status link_tables(const Manifest& manifest, const Instances& instances);

}  // namespace pgherd::postgres::upgrade
