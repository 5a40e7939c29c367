// The fields of a row that the server has given as JSON. One that is missing or null reads as empty.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <boost/json.hpp>

#include "lib/base/lsn.h"
#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::postgres {

inline std::string text_of(const Json& object, std::string_view key) {
    const Json* value = object.is_object() ? object.get_object().if_contains(key) : nullptr;
    if (!value || value->is_null()) return {};
    if (value->is_string()) return std::string(value->get_string());
    return boost::json::serialize(*value);
}

inline bool flag_of(const Json& object, std::string_view key) {
    return text_of(object, key) == "true";
}

inline std::int64_t number_of(const Json& object, std::string_view key) {
    return parse_int(text_of(object, key)).value_or(0);
}

inline Lsn lsn_of(const Json& object, std::string_view key) {
    return parse_lsn(text_of(object, key)).value_or(Lsn{});
}

inline std::optional<Lsn> optional_lsn(const Json& object, std::string_view key) {
    const auto lsn = parse_lsn(text_of(object, key));
    return lsn ? std::optional(*lsn) : std::nullopt;
}

}  // namespace pgherd::postgres
