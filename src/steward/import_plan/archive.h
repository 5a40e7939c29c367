// Reads the table of contents of an archive in pg_dump's custom format, which has the statements of a schema
// and their dependencies. The layout is that of ReadHead() and ReadToc() in PostgreSQL's
// pg_backup_archiver.c, versions 1.14 to 1.16.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"

namespace pgherd::importing {

struct ArchiveEntry {
    enum class Section : std::uint8_t { none = 1, pre_data, data, post_data };

    std::int64_t number = 0;
    std::string catalog = {};  // the OID of the object's catalog, or "0"
    std::string oid = {};
    std::string kind;  // "TABLE"
    std::string schema = {};
    std::string tag = {};  // its name, without quotes
    Section section = Section::pre_data;
    std::string create = {};
    std::string drop = {};
    std::string tablespace = {};
    std::string access_method = {};
    std::string owner = {};
    std::vector<std::int64_t> needs = {};  // numbers; some belong to no entry
};

Result<std::vector<ArchiveEntry>> read_archive(std::string_view bytes);

}  // namespace pgherd::importing
