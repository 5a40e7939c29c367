#include "postgres/formats/slot_file.h"

#include <cstdint>
#include <cstring>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "postgres/formats/crc32c.h"

namespace pgherd::postgres {

namespace {

constexpr std::size_t kSlotFileSize = 200;
constexpr std::size_t kChecksumAt = 4;  // of all that follows it
constexpr std::size_t kLayoutAt = 8;
constexpr std::size_t kRestartAt = 96;
constexpr std::size_t kInvalidatedAt = 104;  // a position before PostgreSQL 16, a reason since; 0 = it is not
constexpr std::size_t kConfirmedAt = 112;
constexpr std::size_t kSyncedAt = 193;      // padding before PostgreSQL 17
constexpr std::uint32_t kNewestLayout = 5;  // of PostgreSQL 17 to 19

template <class Number>
Number slot_field(std::string_view bytes, std::size_t offset) {
    Number number = 0;
    std::memcpy(&number, bytes.substr(offset).data(), sizeof number);
    return number;
}

std::uint32_t slot_checksum(std::string_view bytes) {
    return crc32c(bytes.substr(kLayoutAt));
}

}  // namespace

Result<SlotFile> parse_slot_file(std::string_view bytes) {
    if (bytes.size() != kSlotFileSize || slot_field<std::uint32_t>(bytes, kLayoutAt) > kNewestLayout)
        return fail(ErrorCode::invalid, "the replication slot file has an unrecognized format");
    if (slot_field<std::uint32_t>(bytes, kChecksumAt) != slot_checksum(bytes))
        return fail(ErrorCode::invalid, "the replication slot file has an incorrect checksum");
    SlotFile file{.restart = {slot_field<std::uint64_t>(bytes, kRestartAt)},
                  .confirmed = {slot_field<std::uint64_t>(bytes, kConfirmedAt)},
                  .invalidated = slot_field<std::uint64_t>(bytes, kInvalidatedAt) != 0,
                  .unsynced = std::string(bytes)};
    file.unsynced[kSyncedAt] = 0;
    const std::uint32_t checksum = slot_checksum(file.unsynced);
    std::memcpy(&file.unsynced[kChecksumAt], &checksum, sizeof checksum);
    return file;
}

std::string slot_directory(const std::string& data_dir, const std::string& slot) {
    return fmt::format("{}/pg_replslot/{}", data_dir, slot);
}

Result<SlotFile> read_slot_file(const std::string& data_dir, const std::string& slot) {
    PGHERD_TRY(const std::string bytes, read_file(slot_directory(data_dir, slot) + "/state"));
    return parse_slot_file(bytes);
}

}  // namespace pgherd::postgres
