// The layout of WAL pages and records in PostgreSQL 14 to 19: access/xlog_internal.h, access/xlogrecord.h,
// access/xact.h, catalog/pg_control.h and commands/tablespace.h.
#pragma once

#include <cstdint>
#include <cstring>
#include <span>

namespace pgherd::postgres {

namespace wal_page {
inline constexpr std::size_t kMagic = 0, kFlags = 2, kAddress = 8, kRemaining = 16, kSegmentSize = 32,
                             kPageSize = 36;
inline constexpr std::size_t kHeader = 24, kLongHeader = 40;
inline constexpr std::uint16_t kContinues = 1, kIsLong = 2;
inline constexpr std::uint16_t kMagicOf18 = 0xD118;
}  // namespace wal_page
namespace wal_record {
inline constexpr std::size_t kPrevious = 8, kInfo = 16, kManager = 17, kCrc = 20, kHeader = 24;
inline constexpr char kXlogManager = 0, kTransactionManager = 1, kTablespaceManager = 5;
inline constexpr int kSwitch = 0x40, kCommit = 0x00, kPrepare = 0x10, kCommitPrepared = 0x30;
// Where the path of CREATE TABLESPACE begins: after the length of the data, short or long, and the OID.
inline constexpr std::size_t kShortPath = kHeader + 2 + 4, kLongPath = kHeader + 5 + 4;
inline constexpr std::size_t kLongestShort = kHeader + 2 + 255;
}  // namespace wal_record

template <class Number>
Number number_at(std::span<const char> bytes, std::size_t at) {
    Number number{};
    std::memcpy(&number, bytes.data() + at, sizeof number);
    return number;
}

// Whether the page begins anew in place of the rest of a record. PostgreSQL 19 has renumbered that flag.
inline bool aborts_record(std::span<const char> page) {
    const int flag = number_at<std::uint16_t>(page, wal_page::kMagic) > wal_page::kMagicOf18 ? 4 : 8;
    return (number_at<std::uint16_t>(page, wal_page::kFlags) & flag) != 0;
}

inline std::size_t aligned(std::size_t size) {
    return (size + 7) / 8 * 8;
}

}  // namespace pgherd::postgres
