#include "postgres/formats/data_page.h"

#include <array>
#include <cstring>

namespace pgherd::postgres {
namespace {

// Offsets in the page header. Its fields are in the machine's byte order.
constexpr std::size_t kPageChecksumAt = 8;
constexpr std::size_t kPageLowerAt = 12;
constexpr std::size_t kPageUpperAt = 14;
constexpr std::size_t kPageSpecialAt = 16;

// The checksum treats a page as rows of 32 words, and hashes each column with a variant of FNV-1a. These
// initial values are part of the on-disk format.
using PageRow = std::array<std::uint32_t, 32>;
constexpr PageRow kColumnSeeds{
    0x5B1F36E9, 0xB8525960, 0x02AB50AA, 0x1DE66D2A, 0x79FF467A, 0x9BB9F8A3, 0x217E7CD2, 0x83E13D2C,
    0xF8D4474F, 0xE39EB970, 0x42C6AE16, 0x993216FA, 0x7B093B5D, 0x98DAFF3C, 0xF718902A, 0x0B1C9CDB,
    0xE58F764B, 0x187636BC, 0x5D7B3BB1, 0xE73DE7DE, 0x92BEC979, 0xCCA6C0B2, 0x304A0979, 0x85AA43D4,
    0x783125BB, 0x6CA8EAA2, 0xE407EAC6, 0x4B5CFC3E, 0x9FBF8C76, 0x15CA20BE, 0xF2CA9FD3, 0x959BD756};

template <class T>
T page_field(std::span<const char> page, std::size_t offset) {
    T value;
    std::memcpy(&value, page.subspan(offset, sizeof value).data(), sizeof value);
    return value;
}

void hash_row(PageRow& columns, const PageRow& row) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
        const std::uint32_t mixed = columns[i] ^ row[i];
        columns[i] = (mixed * 16777619U) ^ (mixed >> 17U);
    }
}

}  // namespace

Lsn page_lsn(std::span<const char> page) {
    return {std::uint64_t{page_field<std::uint32_t>(page, 0)} << 32U | page_field<std::uint32_t>(page, 4)};
}

bool is_all_zeros(DataPage page) {
    return page[0] == 0 && std::memcmp(page.data(), page.data() + 1, page.size() - 1) == 0;
}

bool has_sane_header(DataPage page) {
    const auto lower = page_field<std::uint16_t>(page, kPageLowerAt);
    const auto upper = page_field<std::uint16_t>(page, kPageUpperAt);
    const auto special = page_field<std::uint16_t>(page, kPageSpecialAt);
    return upper != 0 && lower <= upper && upper <= special && special <= page.size();
}

bool has_valid_checksum(DataPage page, std::uint32_t block) {
    std::array<char, sizeof(PageRow)> first = page_field<decltype(first)>(page, 0);
    first[kPageChecksumAt] = first[kPageChecksumAt + 1] = 0;
    PageRow columns = kColumnSeeds;
    hash_row(columns, page_field<PageRow>(first, 0));
    for (std::size_t at = sizeof(PageRow); at < page.size(); at += sizeof(PageRow))
        hash_row(columns, page_field<PageRow>(page, at));
    hash_row(columns, {});
    hash_row(columns, {});
    std::uint32_t folded = block;
    for (const std::uint32_t column : columns) folded ^= column;
    return folded % 65535 + 1 == page_field<std::uint16_t>(page, kPageChecksumAt);
}

}  // namespace pgherd::postgres
