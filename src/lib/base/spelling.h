// For messages about words that people have misspelt.
#pragma once

#include <span>
#include <string_view>

namespace pgherd {

// The first of `known` that becomes `word` by changing at most two letters (one in a short word); empty when
// there is none.
std::string_view nearest_word(std::string_view word, std::span<const std::string_view> known);

}  // namespace pgherd
