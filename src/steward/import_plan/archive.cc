#include "steward/import_plan/archive.h"

#include <optional>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/byte_reader.h"

namespace pgherd::importing {
namespace {

constexpr int kOldestMinor = 14;
constexpr int kFirstWithCompressionByte = 15;
constexpr int kFirstWithRelkind = 16;
constexpr int kNewestMinor = 16;
constexpr int kFieldsOfTime = 7;

class ArchiveReader : private ByteReader {
  public:
    using ByteReader::ByteReader;

    Result<std::vector<ArchiveEntry>> read() {
        if (take(5) != "PGDMP") return fail("pg_dump has not written an archive");
        const int major = byte();
        minor_ = byte();
        take(1);
        if (major != 1 || minor_ < kOldestMinor || minor_ > kNewestMinor)
            return fail(fmt::format("pg_dump's archive has the unknown version {}.{}", major, minor_));
        int_size_ = byte();
        offset_size_ = byte();
        take(1);  // the format
        take(minor_ >= kFirstWithCompressionByte ? 1 : 1 + int_size_);
        take(kFieldsOfTime * (1 + int_size_));
        for (int skipped = 0; skipped < 3; ++skipped) string();  // the database, and two versions
        std::vector<ArchiveEntry> entries;
        for (std::int64_t left = integer(); left > 0 && !truncated(); --left) entries.push_back(entry());
        if (truncated()) return fail("pg_dump's archive is truncated");
        return entries;
    }

  private:
    ArchiveEntry entry() {
        ArchiveEntry entry;
        entry.number = integer();
        integer();  // whether it has data
        for (std::string* field : {&entry.catalog, &entry.oid, &entry.tag, &entry.kind}) *field = text();
        entry.section = static_cast<ArchiveEntry::Section>(integer());
        entry.create = text();
        entry.drop = text();
        string();  // its COPY statement
        for (std::string* field : {&entry.schema, &entry.tablespace, &entry.access_method}) *field = text();
        if (minor_ >= kFirstWithRelkind) integer();
        entry.owner = text();
        string();  // WITH OIDS
        while (const auto number = string()) entry.needs.push_back(parse_int(*number).value_or(0));
        take(1 + offset_size_);  // where its data is
        return entry;
    }

    // A sign, and then the lowest byte first.
    std::int64_t integer() {
        const bool negative = byte() != 0;
        std::uint32_t value = 0;
        for (std::size_t at = 0; at < int_size_; ++at)
            if (const std::uint32_t next = byte(); at < sizeof value) value |= next << (8 * at);
        return negative ? -std::int64_t{value} : value;
    }
    std::optional<std::string_view> string() {
        const std::int64_t size = integer();
        if (size < 0 || truncated()) return std::nullopt;
        return take(static_cast<std::size_t>(size));
    }
    std::string text() { return std::string(string().value_or("")); }

    int minor_ = 0;
    std::size_t int_size_ = 0;
    std::size_t offset_size_ = 0;
};

}  // namespace

Result<std::vector<ArchiveEntry>> read_archive(std::string_view bytes) {
    return ArchiveReader(bytes).read();
}

}  // namespace pgherd::importing
