#include "lib/json/fields.h"

#include "lib/base/text.h"

namespace pgherd {
namespace {

const Json* find(const JsonObject& object, std::string_view key) {
    return object.if_contains(boost::json::string_view(key.data(), key.size()));
}

}  // namespace

std::string text_in(const JsonObject& object, std::string_view key) {
    const Json* value = find(object, key);
    return value && value->is_string() ? std::string(value->get_string()) : std::string();
}

std::int64_t number_in(const JsonObject& object, std::string_view key, std::int64_t otherwise) {
    const Json* value = find(object, key);
    if (!value) return otherwise;
    if (value->is_int64()) return value->get_int64();
    if (value->is_uint64()) return static_cast<std::int64_t>(value->get_uint64());
    return value->is_string() ? parse_int(value->get_string()).value_or(otherwise) : otherwise;
}

bool flag_in(const JsonObject& object, std::string_view key) {
    const Json* value = find(object, key);
    return value && value->is_bool() && value->get_bool();
}

const JsonObject* object_in(const JsonObject& object, std::string_view key) {
    const Json* value = find(object, key);
    return value ? value->if_object() : nullptr;
}

const JsonObject& object_or_empty(const JsonObject& object, std::string_view key) {
    static const JsonObject kEmpty;
    const JsonObject* found = object_in(object, key);
    return found ? *found : kEmpty;
}

const boost::json::array& list_in(const JsonObject& object, std::string_view key) {
    static const boost::json::array kEmpty;
    const Json* value = find(object, key);
    return value && value->is_array() ? value->get_array() : kEmpty;
}

}  // namespace pgherd
