#include "lib/json/codec.h"

namespace pgherd {

bool Codec::is_blank(const Json& json) {
    switch (json.kind()) {
        case boost::json::kind::null: return true;
        case boost::json::kind::bool_: return !json.get_bool();
        case boost::json::kind::int64: return json.get_int64() == 0;
        case boost::json::kind::uint64: return json.get_uint64() == 0;
        case boost::json::kind::double_: return false;
        case boost::json::kind::string: return json.get_string().empty();
        case boost::json::kind::array: return json.get_array().empty();
        case boost::json::kind::object: return json.get_object().empty();
    }
    std::unreachable();
}

}  // namespace pgherd
