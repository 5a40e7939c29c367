#include "postgres/formats/wal_reader.h"

#include <algorithm>
#include <array>

#include "postgres/formats/crc32c.h"
#include "postgres/formats/wal_format.h"

namespace pgherd::postgres {

namespace {

// A record that is put together from its pieces on successive pages.
struct PiecedRecord {
    Lsn begin;
    std::size_t length = 0;
    std::size_t read = 0;
    std::array<char, wal_record::kHeader> header{};
    std::uint32_t crc = 0;  // of what follows the header

    // Takes its part of the rest of a page, and gives the size of that.
    std::size_t take(std::span<const char> rest) {
        const auto piece = rest.first(std::min(rest.size(), length - read));
        const auto unfilled = std::span(header).subspan(std::min(read, header.size()));
        const std::size_t of_header = std::min(piece.size(), unfilled.size());
        std::ranges::copy(piece.first(of_header), unfilled.begin());
        crc = crc32c(piece.subspan(of_header), crc);
        read += piece.size();
        return piece.size();
    }
    Lsn link() const { return Lsn{number_at<std::uint64_t>(header, wal_record::kPrevious)}; }
    bool may_follow(Lsn previous) const {
        return read < header.size() || !previous.valid() || link() == previous;
    }
    bool goes_on_in(std::span<const char> page) const {
        return (number_at<std::uint16_t>(page, wal_page::kFlags) & wal_page::kContinues) != 0 &&
               number_at<std::uint32_t>(page, wal_page::kRemaining) == length - read;
    }
    bool is_intact() const {
        return crc32c(std::span(header).first(wal_record::kCrc), crc) ==
               number_at<std::uint32_t>(header, wal_record::kCrc);
    }
    bool ends_segment() const {
        return header[wal_record::kManager] == wal_record::kXlogManager &&
               (header[wal_record::kInfo] & 0xF0) == wal_record::kSwitch;
    }
    bool commits() const {
        const int kind = header[wal_record::kInfo] & 0x70;
        return header[wal_record::kManager] == wal_record::kTransactionManager &&
               (kind == wal_record::kCommit || kind == wal_record::kPrepare ||
                kind == wal_record::kCommitPrepared);
    }
};

}  // namespace

// A page that was not written yet has no address, or the one from its file's former use.
std::span<const char> WalReader::page_with(std::uint64_t position) const {
    const std::uint64_t address = position - position % kPageSize;
    const auto page = pages_(Lsn{address});
    if (page.size() != kPageSize || number_at<std::uint64_t>(page, wal_page::kAddress) != address) return {};
    return page;
}

std::size_t WalReader::header_size(std::uint64_t page) const {
    return page % segment_size_ == 0 ? wal_page::kLongHeader : wal_page::kHeader;
}

std::optional<WalReader::Record> WalReader::next() {
    PiecedRecord record;
    std::uint64_t at = aligned(end_.value);
    do {
        const auto page = page_with(at);
        if (page.empty()) {
            end_ = Lsn{at};
            return std::nullopt;
        }
        if (at % kPageSize == 0) {
            // A crash has left the record unfinished, and the recovery has gone on behind it.
            if (aborts_record(page)) record = {};
            if (record.read > 0 && !record.goes_on_in(page)) return std::nullopt;
            at += header_size(at);
        }
        if (record.read == 0)
            record = {.begin = Lsn{at}, .length = number_at<std::uint32_t>(page, at % kPageSize)};
        if (record.length < wal_record::kHeader) return std::nullopt;
        at += record.take(page.subspan(at % kPageSize));
        if (!record.may_follow(previous_)) return std::nullopt;
    } while (record.read < record.length);
    if (!record.is_intact()) return std::nullopt;
    previous_ = record.begin;
    end_ =
        Lsn{record.ends_segment() ? (at + segment_size_ - 1) / segment_size_ * segment_size_ : aligned(at)};
    return Record{.commits = record.commits(), .previous = record.link()};
}

}  // namespace pgherd::postgres
