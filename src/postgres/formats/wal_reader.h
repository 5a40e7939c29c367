// Walks through WAL records, and stops where a recovery would: at a missing page, a wrong link to the
// previous record, or a wrong checksum. It decodes no more than their headers, and knows nothing of files and
// timelines.
#pragma once

#include <functional>
#include <optional>
#include <span>

#include "lib/base/lsn.h"

namespace pgherd::postgres {

class WalReader {
  public:
    static constexpr std::uint64_t kPageSize = 8192;
    // Gives the page at this address, which must stay valid until the next call; an empty span if there is
    // none.
    using Pages = std::function<std::span<const char>(Lsn)>;

    struct Record {
        bool commits;  // or prepares a transaction
        Lsn previous;  // where the record before it begins
    };

    // `from` is the beginning of a record, or the end of the one before.
    WalReader(Pages pages, std::uint64_t segment_size, Lsn from)
        : pages_(std::move(pages)), segment_size_(segment_size), end_(from) {}

    // Nothing at the end of the intact WAL. It must not be called again then.
    std::optional<Record> next();
    // The end of what has been read. That includes the whole pages of a last record that is unfinished,
    // because standbys may have received them.
    Lsn end() const { return end_; }

  private:
    std::span<const char> page_with(std::uint64_t position) const;
    std::size_t header_size(std::uint64_t page) const;

    Pages pages_;
    std::uint64_t segment_size_;
    Lsn end_;
    Lsn previous_;  // where the last record begins
};

}  // namespace pgherd::postgres
