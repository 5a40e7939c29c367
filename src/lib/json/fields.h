// Fields of a JSON object that another program has written. A field that is missing, or that has another
// type, counts as empty; `section.h` is for what people write, and reports mistakes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <boost/json/array.hpp>

#include "lib/json/json.h"

namespace pgherd {

std::string text_in(const JsonObject& object, std::string_view key);
// Also of a number that is written as a text.
std::int64_t number_in(const JsonObject& object, std::string_view key, std::int64_t otherwise = 0);
bool flag_in(const JsonObject& object, std::string_view key);
const JsonObject* object_in(const JsonObject& object, std::string_view key);  // null if there is none
const JsonObject& object_or_empty(const JsonObject& object, std::string_view key);
const boost::json::array& list_in(const JsonObject& object, std::string_view key);

}  // namespace pgherd
