#include "supervisor/client/answer.h"

#include <fmt/format.h>

#include "lib/http/url.h"
#include "lib/json/json.h"

namespace pgherd::pebble {
namespace {

ErrorCode code_of(int status) {
    switch (status) {
        case 400: return ErrorCode::invalid;
        case 401:
        case 403: return ErrorCode::denied;
        case 404: return ErrorCode::not_found;
        case 504: return ErrorCode::timeout;
        default: return ErrorCode::failed;
    }
}

}  // namespace

Result<Answer> read_answer(const HttpClientResponse& response) {
    auto json = parse_json_object(response.body);
    if (!json)
        return fail(
            fmt::format("invalid response with status {}: {}", response.status, json.error().message));
    if (text_in(*json, "type") == "error") {
        std::string message = text_in(object_or_empty(*json, "result"), "message");
        if (message.empty()) message = fmt::format("the server returned status {}", response.status);
        return fail(code_of(response.status), std::move(message));
    }
    Answer answer{response.status, {}, text_in(*json, "change")};
    if (Json* result = json->if_contains("result")) answer.result = std::move(*result);
    return answer;
}

std::string target(std::string_view path, const Query& query) {
    std::string text(path);
    char separator = '?';
    for (const auto& [key, value] : query) {
        if (value.empty()) continue;
        text += std::exchange(separator, '&');
        text += key + "=" + percent_encode(value);
    }
    return text;
}

}  // namespace pgherd::pebble
