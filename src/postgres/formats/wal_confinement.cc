#include "postgres/formats/wal_confinement.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <memory>
#include <utility>

#include <boost/crc.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "postgres/formats/wal_format.h"

namespace pgherd::postgres {

namespace {

// The beginning of a record, as far as it has been read.
struct RecordStart {
    std::string head;                                    // at most the header
    std::array<char*, wal_record::kLongPath + 1> bytes;  // null for those that are in another segment

    std::size_t length() const { return number_at<std::uint32_t>(head, 0); }
    bool creates_tablespace() const {
        return head.size() > wal_record::kManager &&
               head[wal_record::kManager] == wal_record::kTablespaceManager &&
               (head[wal_record::kInfo] & 0xF0) == 0;
    }
    void add(std::size_t offset, std::span<char> piece) {
        if (offset == head.size() && offset < wal_record::kHeader)
            head.append(piece.data(), std::min(piece.size(), wal_record::kHeader - offset));
        for (std::size_t at = offset; at < std::min(bytes.size(), offset + piece.size()); ++at)
            bytes[at] = &piece[at - offset];
    }
};

// A CRC is linear: the change of one byte changes it by the CRC of the difference. So the rest of the record
// is not needed, which may lie in the next segment. The CRC covers the data first, and then the header.
std::uint32_t crc_of_slash(std::size_t bytes_after) {
    boost::crc_optimal<32, 0x1EDC6F41, 0, 0, true, true> crc;
    crc.process_byte('/');
    for (std::size_t count = 0; count < bytes_after + wal_record::kCrc; ++count) crc.process_byte(0);
    return crc.checksum();
}

Status empty_path(const RecordStart& record) {
    if (!record.creates_tablespace()) return {};
    const std::size_t path =
        record.length() > wal_record::kLongestShort ? wal_record::kLongPath : wal_record::kShortPath;
    char* const first = record.bytes[path];
    if (record.length() <= path + 1 || (first && *first == '\0')) return {};  // it is in place already
    if (first && *first != '/') return fail("a tablespace creation record has an unrecognized format");
    if (first) *first = '\0';
    if (char* const place = record.bytes[wal_record::kCrc]) {
        const std::uint32_t crc =
            number_at<std::uint32_t>({place, 4}, 0) ^ crc_of_slash(record.length() - path - 1);
        std::memcpy(place, &crc, sizeof crc);
    }
    return {};
}

bool is_segment(std::span<const char> bytes) {
    if (bytes.size() < wal_page::kLongHeader) return false;
    const auto page_size = number_at<std::uint32_t>(bytes, wal_page::kPageSize);
    return (number_at<std::uint16_t>(bytes, wal_page::kFlags) & wal_page::kIsLong) != 0 &&
           number_at<std::uint32_t>(bytes, wal_page::kSegmentSize) == bytes.size() && page_size >= 1024 &&
           bytes.size() % page_size == 0;
}

// `record` is the one that the previous page has left unfinished, and then the one that this page leaves.
Status confine_page(std::span<char> page, std::size_t at, RecordStart& record) {
    const bool continues = (number_at<std::uint16_t>(page, wal_page::kFlags) & wal_page::kContinues) != 0;
    std::size_t remaining = continues ? number_at<std::uint32_t>(page, wal_page::kRemaining) : 0;
    // A crash may have left a record unfinished for ever, and the previous segment may not have been read.
    if (!continues || record.head.size() < sizeof(std::uint32_t) || record.length() <= remaining) record = {};
    while (at < page.size()) {
        if (remaining == 0) {
            remaining = number_at<std::uint32_t>(page, at);
            if (remaining < wal_record::kHeader) return {};  // nothing follows in this page
            record.add(0, page.subspan(at, std::min(remaining, page.size() - at)));
        } else if (!record.head.empty()) {
            record.add(record.length() - remaining, page.subspan(at, std::min(remaining, page.size() - at)));
        }
        if (remaining > page.size() - at) return {};
        PGHERD_CHECK(empty_path(record));
        record = {};
        at += aligned(std::exchange(remaining, 0));
    }
    return {};
}

}  // namespace

Result<std::string> confine_wal(std::span<char> segment, std::string head) {
    if (!is_segment(segment)) return fail("it is not a WAL segment");
    const auto page_size = number_at<std::uint32_t>(segment, wal_page::kPageSize);
    RecordStart record{.head = std::move(head), .bytes = {}};
    for (std::size_t at = 0; at < segment.size(); at += page_size)
        PGHERD_CHECK(confine_page(segment.subspan(at, page_size),
                                  at == 0 ? wal_page::kLongHeader : wal_page::kHeader, record));
    PGHERD_CHECK(empty_path(record));
    return record.head;
}

Status confine_wal_file(const std::string& path, const std::string& notes) {
    const Descriptor file(::open(path.c_str(), O_RDWR | O_CLOEXEC));
    const auto size = static_cast<std::size_t>(file ? ::lseek(file.get(), 0, SEEK_END) : 0);
    void* const mapped =
        file ? ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0) : MAP_FAILED;
    if (mapped == MAP_FAILED) return fail(fmt::format("cannot open {}: {}", path, std::strerror(errno)));
    const std::shared_ptr<void> mapping(mapped, [size](void* begin) { ::munmap(begin, size); });
    const std::span segment(static_cast<char*>(mapped), size);
    if (!is_segment(segment)) return fail(fmt::format("{} is not a WAL segment", path));

    const auto begin = number_at<std::uint64_t>(segment, wal_page::kAddress);
    const auto note_at = [&](std::uint64_t lsn) { return fmt::format("{}/record-at-{:016X}", notes, lsn); };
    const auto before = read_file(note_at(begin));
    if (!before && before.error().code != ErrorCode::not_found) return std::unexpected(before.error());
    const auto head = confine_wal(segment, before.value_or(""));
    if (!head) return std::unexpected(with_context(head.error(), "cannot rewrite " + path));
    return write_file_atomically(note_at(begin + size), *head, 0600, std::nullopt, Sync::later);
}

}  // namespace pgherd::postgres
