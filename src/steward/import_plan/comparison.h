// Decides whether a table has the same rows on both sides, without locking it on the source.
//
// The two snapshots of a round are milliseconds apart, so a busy table differs in a few rows. Rows are
// therefore spread over buckets by their hash, and a bucket is proven once it is equal in any round. Changes
// in flight hit other buckets each time, while a missing or wrong row stays in its own. Keys are hashed into
// buckets of their own, which finds a missing row even if the source updates it all the time.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <string>

namespace pgherd::importing {

class TableComparison {
  public:
    static constexpr int kBuckets = 4096;  // for rows, and as many for keys
    static constexpr int kRounds = 16;
    using Sums = std::map<int, std::string>;  // by bucket; an empty one is absent

    // Most small tables are quiet, and one bucket proves them.
    explicit TableComparison(std::int64_t bytes) : coarse_(bytes < (std::int64_t{8} << 20U)) {}

    // For the next round. It gives the columns `bucket` and `sum`. `key` may be empty.
    std::string query(const std::string& table, const std::string& columns, const std::string& key) const;
    void add_round(const Sums& source, const Sums& target);
    bool equal() const { return proven_.all(); }

  private:
    bool coarse_;
    std::bitset<std::size_t{2} * kBuckets> proven_;
};

}  // namespace pgherd::importing
