#include "lib/base/spelling.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "lib/base/text.h"

namespace pgherd {
namespace {

// How many letters to insert, drop or change to make `a` of `b`.
std::size_t edit_distance(std::string_view a, std::string_view b) {
    std::vector<std::size_t> row(b.size() + 1);
    std::iota(row.begin(), row.end(), std::size_t(0));
    for (std::size_t i = 0; i < a.size(); ++i) {
        std::size_t diagonal = std::exchange(row[0], i + 1);
        for (std::size_t j = 0; j < b.size(); ++j) {
            const std::size_t changed = diagonal + (a[i] == b[j] ? 0 : 1);
            diagonal = std::exchange(row[j + 1], std::min({changed, row[j] + 1, row[j + 1] + 1}));
        }
    }
    return row.back();
}

}  // namespace

std::string_view nearest_word(std::string_view word, std::span<const std::string_view> known) {
    const std::string written = to_lower(word);
    for (const std::string_view candidate : known)
        if (edit_distance(written, candidate) <= (candidate.size() > 5 ? 2 : 1)) return candidate;
    return {};
}

}  // namespace pgherd
