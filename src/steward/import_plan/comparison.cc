#include "steward/import_plan/comparison.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::importing {

// Hash partitioning depends on these functions, so they are the same in all versions. The hash of an array
// is linear in its elements, and a sum of such would not notice values that have changed rows.
std::string TableComparison::query(const std::string& table, const std::string& row,
                                   const std::string& key) const {
    const auto hash = [](const std::string& list) {
        return fmt::format("hashint8extended(hash_array_extended(ARRAY[{}]::bigint[], 0), 0)", list);
    };
    const std::string truncated = fmt::format(
        " UNION ALL SELECT {}, '' FROM pg_class WHERE oid = {}::regclass AND relfilenode <> "
        "pg_relation_filenode(oid)",
        kTruncated, quote_literal(table));
    if (coarse_)
        return fmt::format("SELECT 0 AS bucket, count(*) || ' ' || sum({}) AS sum FROM ONLY {}", hash(row),
                           table) +
               truncated;
    return fmt::format(
               "SELECT base + (hash & {}) AS bucket, count(*) || ' ' || sum(hash) AS sum FROM (SELECT {} AS "
               "of_row, "
               "{} AS of_key FROM ONLY {} OFFSET 0) hashes, LATERAL (VALUES (0, of_row), ({}, of_key)) "
               "pair(base, "
               "hash) WHERE hash IS NOT NULL GROUP BY 1",
               kBuckets - 1, hash(row), key.empty() ? "NULL::bigint" : hash(key), table, kBuckets) +
           truncated;
}

void TableComparison::add_round(const Sums& source, const Sums& target) {
    if (source.contains(kTruncated) || target.contains(kTruncated)) {
        ++truncations_;
        return;
    }
    if (std::exchange(coarse_, false) && source != target) return;
    decltype(proven_) differing;
    for (const auto& [one, other] : {std::pair(&source, &target), std::pair(&target, &source)})
        for (const auto& [bucket, sum] : *one)
            if (const auto found = other->find(bucket); found == other->end() || found->second != sum)
                differing.set(static_cast<std::size_t>(bucket));
    proven_ |= ~differing;
    std::map<int, Streak> streaks;
    for (int bucket = 0; bucket < 2 * kBuckets; ++bucket) {
        if (proven_[static_cast<std::size_t>(bucket)]) continue;
        const auto sum = [bucket](const Sums& sums) { return sums.contains(bucket) ? sums.at(bucket) : ""; };
        std::string sums = sum(source) + "/" + sum(target);
        const int rounds = streaks_[bucket].sums == sums ? streaks_[bucket].rounds + 1 : 1;
        streaks[bucket] = {std::move(sums), rounds};
    }
    streaks_ = std::move(streaks);
}

bool TableComparison::hopeless() const {
    constexpr int kSameRounds = 4;
    return std::ranges::any_of(streaks_, [](const auto& one) { return one.second.rounds >= kSameRounds; });
}

}  // namespace pgherd::importing
