// A page of a table or an index as it is on disk, and whether PostgreSQL would accept it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "lib/base/lsn.h"

namespace pgherd::postgres {

// Both are PostgreSQL's defaults, which a custom build can change.
inline constexpr std::size_t kDataPageSize = 8192;
inline constexpr std::uint32_t kPagesPerSegment = 131072;

using DataPage = std::span<const char, kDataPageSize>;

// Of the last WAL record that changed the page. Needs only the first eight bytes.
Lsn page_lsn(std::span<const char> page);
// PostgreSQL accepts such a page as one that has not been used yet.
bool is_all_zeros(DataPage page);
bool has_sane_header(DataPage page);
// `block` counts from the start of the relation, not of the segment file.
bool has_valid_checksum(DataPage page, std::uint32_t block);

}  // namespace pgherd::postgres
