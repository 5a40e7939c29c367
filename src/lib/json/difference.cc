#include "lib/json/difference.h"

#include <algorithm>
#include <map>
#include <vector>

#include <boost/json/array.hpp>
#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

std::vector<std::string> lines_of(const std::string& text) {
    std::vector<std::string> lines = split(text, '\n');
    if (!lines.empty() && lines.back().empty()) lines.pop_back();
    return lines;
}

constexpr std::size_t kAround = 2;

struct Edit {
    char sign;
    std::string line;
};

// By the longest common subsequence; configurations are short.
std::vector<Edit> edits(const std::vector<std::string>& before, const std::vector<std::string>& after) {
    std::vector<std::vector<std::size_t>> common(before.size() + 1,
                                                 std::vector<std::size_t>(after.size() + 1));
    for (std::size_t i = before.size(); i-- > 0;)
        for (std::size_t j = after.size(); j-- > 0;)
            common[i][j] = before[i] == after[j] ? common[i + 1][j + 1] + 1
                                                 : std::max(common[i + 1][j], common[i][j + 1]);
    std::vector<Edit> result;
    for (std::size_t i = 0, j = 0; i < before.size() || j < after.size();) {
        if (i < before.size() && j < after.size() && before[i] == after[j]) {
            result.push_back({' ', before[i]});
            ++i, ++j;
        } else if (j == after.size() || (i < before.size() && common[i + 1][j] >= common[i][j + 1])) {
            result.push_back({'-', before[i++]});
        } else {
            result.push_back({'+', after[j++]});
        }
    }
    return result;
}

}  // namespace

Json sorted_keys(const Json& value) {
    if (value.is_array()) {
        boost::json::array array;
        for (const Json& inner : value.get_array()) array.push_back(sorted_keys(inner));
        return array;
    }
    if (!value.is_object()) return value;
    std::map<std::string_view, const Json*> ordered;
    for (const auto& [key, inner] : value.get_object()) ordered[key] = &inner;
    JsonObject object;
    for (const auto& [key, inner] : ordered) object[key] = sorted_keys(*inner);
    return object;
}

std::string difference_of_lines(const std::string& before, const std::string& after) {
    auto all = edits(lines_of(before), lines_of(after));
    std::string text;
    bool left_out = false;
    for (std::size_t i = 0; i < all.size(); ++i) {
        std::size_t from = i < kAround ? 0 : i - kAround;
        std::size_t to = std::min(all.size(), i + kAround + 1);
        bool near = std::any_of(all.begin() + std::ptrdiff_t(from), all.begin() + std::ptrdiff_t(to),
                                [](const Edit& edit) { return edit.sign != ' '; });
        if (near) {
            if (left_out && !text.empty()) text += "@@\n";
            text += fmt::format("{}{}\n", all[i].sign, all[i].line);
        }
        left_out = !near;
    }
    return text;
}

std::string difference(const Json& before, const Json& after) {
    return difference_of_lines(to_yaml(sorted_keys(before)), to_yaml(sorted_keys(after)));
}

}  // namespace pgherd
