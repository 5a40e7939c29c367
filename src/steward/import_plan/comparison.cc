#include "steward/import_plan/comparison.h"

#include <utility>

#include <fmt/format.h>

namespace pgherd::importing {

// Hash partitioning depends on hashtextextended(), so it is the same in all versions.
std::string TableComparison::query(const std::string& table, const std::string& columns,
                                   const std::string& key) const {
    const auto hash = [](const std::string& list) {
        return fmt::format("hashtextextended(ROW({})::text, 0)", list);
    };
    return fmt::format(
        "SELECT base + (hash & {}) AS bucket, count(*) || ' ' || sum(hash) AS sum FROM (SELECT {} AS of_row, "
        "{} AS of_key FROM ONLY {} OFFSET 0) hashes, LATERAL (VALUES (0, of_row), ({}, of_key)) pair(base, "
        "hash) WHERE hash IS NOT NULL GROUP BY 1",
        coarse_ ? 0 : kBuckets - 1, hash(columns), key.empty() ? "NULL::bigint" : hash(key), table, kBuckets);
}

void TableComparison::add_round(const Sums& source, const Sums& target) {
    if (std::exchange(coarse_, false) && source != target) return;
    decltype(proven_) differing;
    for (const auto& [one, other] : {std::pair(&source, &target), std::pair(&target, &source)})
        for (const auto& [bucket, sum] : *one)
            if (const auto found = other->find(bucket); found == other->end() || found->second != sum)
                differing.set(static_cast<std::size_t>(bucket));
    proven_ |= ~differing;
}

}  // namespace pgherd::importing
