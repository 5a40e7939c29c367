#include "lib/json/difference.h"

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <unordered_map>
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

using Lines = std::span<const std::string>;

// By the longest common subsequence, which takes time and memory for each pair of lines.
void add_shortest_edits(Lines before, Lines after, std::vector<Edit>& result) {
    std::vector<std::vector<std::size_t>> common(before.size() + 1,
                                                 std::vector<std::size_t>(after.size() + 1));
    for (std::size_t i = before.size(); i-- > 0;)
        for (std::size_t j = after.size(); j-- > 0;)
            common[i][j] = before[i] == after[j] ? common[i + 1][j + 1] + 1
                                                 : std::max(common[i + 1][j], common[i][j + 1]);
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
}

// The positions of the middle one of the lines that each text has exactly once.
std::optional<std::pair<std::size_t, std::size_t>> common_landmark(Lines before, Lines after) {
    struct Seen {
        int before = 0;
        int after = 0;
        std::size_t position_after = 0;
    };
    std::unordered_map<std::string_view, Seen> seen;
    for (const std::string& line : before) ++seen[line].before;
    for (std::size_t j = 0; j < after.size(); ++j) {
        Seen& line = seen[after[j]];
        ++line.after;
        line.position_after = j;
    }
    std::vector<std::pair<std::size_t, std::size_t>> landmarks;
    for (std::size_t i = 0; i < before.size(); ++i)
        if (const Seen& line = seen[before[i]]; line.before == 1 && line.after == 1)
            landmarks.emplace_back(i, line.position_after);
    return landmarks.empty() ? std::nullopt : std::optional(landmarks[landmarks.size() / 2]);
}

// Long texts are divided at a line that both have. Keys are sorted, so such lines keep their order.
void add_edits(Lines before, Lines after, std::vector<Edit>& result) {
    constexpr std::size_t kMostPairs = 100'000;
    for (; !before.empty() && !after.empty() && before[0] == after[0]; after = after.subspan(1)) {
        result.push_back({' ', before[0]});
        before = before.subspan(1);
    }
    if (before.size() * after.size() <= kMostPairs) return add_shortest_edits(before, after, result);
    if (const auto landmark = common_landmark(before, after)) {
        add_edits(before.first(landmark->first), after.first(landmark->second), result);
        return add_edits(before.subspan(landmark->first), after.subspan(landmark->second), result);
    }
    for (const std::string& line : before) result.push_back({'-', line});
    for (const std::string& line : after) result.push_back({'+', line});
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

JsonObject merge_difference(const JsonObject& before, const JsonObject& after) {
    JsonObject patch;
    for (const auto& [key, value] : before)
        if (!after.contains(key)) patch[key] = nullptr;
    for (const auto& [key, value] : after) {
        const Json* old = before.if_contains(key);
        if (old && *old == value) continue;
        if (old && old->is_object() && value.is_object())
            patch[key] = merge_difference(old->get_object(), value.get_object());
        else
            patch[key] = value;
    }
    return patch;
}

std::string difference_of_lines(const std::string& before, const std::string& after) {
    std::vector<Edit> all;
    add_edits(lines_of(before), lines_of(after), all);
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
