// Reads the pages of this member's tables and indexes from their files. These calls block.
//
// PostgreSQL keeps running, so files may vanish and pages may be torn. What is found here is only suspect.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/result.h"
#include "steward/policy/damage.h"

namespace pgherd::steward {

struct DataFiles {
    std::string data_dir;
    int major = 0;
    bool checksums = false;
};

// Where a pass over all files goes on. An empty path is its start.
struct ScanCursor {
    std::string path;
    std::uint32_t block = 0;
};

struct ScanSlice {
    std::vector<care::Suspect> suspects;
    std::uint64_t bytes = 0;
    ScanCursor next;  // at the start again when the pass is complete
};

// Reads about `budget` bytes from `from` on.
Result<ScanSlice> scan_pages(const DataFiles& files, const ScanCursor& from, std::uint64_t budget);

// Fails if the cause is not the file's, such as a lack of descriptors. A file that holds no relation is sound
// if it exists.
Result<care::PageSeen> read_page(const DataFiles& files, const std::string& path, std::uint32_t block);

// Of those among `names` that are in `directory`.
Result<care::FileSizes> own_sizes(const DataFiles& files, const std::string& directory,
                                  const care::FileSizes& names);

}  // namespace pgherd::steward
