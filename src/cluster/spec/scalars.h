// How single values are written: durations and sizes with the unit that fits.
#pragma once

#include "cluster/spec/form.h"

namespace pgherd::cluster_document {

inline Json to_json(const std::string& text) {
    return Json(text);
}
inline Json to_json(bool flag) {
    return flag;
}
inline Json to_json(std::optional<bool> flag) {
    return flag ? Json(*flag) : Json();
}
inline Json to_json(int number) {
    return number;
}
Json to_json(Duration duration);
Json to_json(Bytes bytes);
Json to_json(const std::vector<std::string>& list);
Json to_json(const std::map<std::string, std::string>& settings);
template <class Value, std::size_t N>
Json to_json(Choice<Value, N> choice) {
    for (const auto& [word, value] : choice.words)
        if (value == choice.value) return Json(word);
    return nullptr;
}

}  // namespace pgherd::cluster_document
