// What nearly every module parses and instantiates, to be done once (see PgherdPrecompiled.cmake).
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <csignal>
#include <cstring>
#include <deque>
#include <expected>
#include <filesystem>
#include <fstream>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#ifdef PGHERD_PRECOMPILE_OWN
#include "cluster/model/agent_config.h"
#include "cluster/model/cluster.h"
#include "lib/base/result.h"
#include "lib/base/text.h"
#include "lib/json/codec.h"

namespace pgherd::precompiled {

// Nobody calls these. The templates that they use are instantiated in the precompiled header.
template <class T>
void use_value(T& value) {
    T copy = value;
    T moved = std::move(copy);
    copy = moved;
    value = std::move(moved);
}

template <class T>
void use_holders(const T& value) {
    std::optional<T> optional = value;
    optional = optional.value_or(T{});
    use_value(optional);
    Result<T> result = value;
    result = T{};
    result = fail("");
    use_value(result);
}

template <class... T>
void use_holders_of() {
    (use_holders(T{}), ...);
}

inline void use_containers(std::string text, const std::string& constant, std::string_view view) {
    use_holders_of<bool, int, std::int64_t, std::uint64_t, Duration, Instant, std::string, Json, JsonObject,
                   std::vector<std::string>, Member>();
    Status status = fail("");
    use_value(status);

    std::vector<std::string> list{text};
    list.push_back(text);
    list.push_back(text + "" + constant + '.');
    list.emplace_back(view);
    list.insert(list.end(), list.begin(), list.end());
    list.insert(list.end(), {text});
    list.erase(std::ranges::find(list, text));
    std::ranges::sort(list);

    std::map<std::string, std::string> map{{text, text}};
    map[text] = map[""];
    map.emplace(text, text);
    map.erase(map.find(text)->first);
    use_value(map);

    std::set<std::string> set{text};
    set.insert(text);
    set.insert("");
    set.erase(text);
    use_value(set);

    JsonObject object{{"", text}, {"", 0}, {"", true}, {"", ""}};
    object[""] = text;
    text = (std::filesystem::path(text) / constant / "").parent_path().string();

    text = fmt::format("{}", text) + fmt::format("{}", constant) + fmt::format("{}", view) +
           fmt::format("{}", 0) + fmt::format("{}{}", text, text) + fmt::format("{}{}", constant, constant) +
           fmt::format("{}{}{}", constant, constant, constant) +
           fmt::format("{}{}{}{}{:.1f}", "", text.c_str(), text.size(), std::int64_t{}, 0.0);
}

}  // namespace pgherd::precompiled
#endif
