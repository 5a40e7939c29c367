#include "cli/ctl/secrets.h"

#include <algorithm>
#include <array>

#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"

namespace pgherd::ctl {
namespace {

constexpr std::array kSecretWords{"password", "passwd", "secret", "token", "passphrase", "private", "cipher"};

bool is_secret(std::string_view name) {
    const std::string lower = to_lower(name);
    // A file's name is no secret, and helps to find out what is wrong.
    if (lower.ends_with("file") || lower.ends_with("_encryption")) return false;
    return std::ranges::any_of(kSecretWords,
                               [&](const char* word) { return lower.find(word) != std::string::npos; });
}

bool belongs_to_word(char c) {
    return c != ' ' && c != '\t' && c != '\n' && c != '"' && c != ',' && c != ';' && c != '&';
}

// Where the value that begins here ends: at its second quote, or with the word.
std::size_t end_of_value(std::string_view text, std::size_t begin) {
    if (begin < text.size() && text[begin] == '\'') {
        for (std::size_t i = begin + 1; i < text.size(); ++i) {
            if (text[i] == '\\')
                ++i;
            else if (text[i] == '\'')
                return i + 1;
        }
        return text.size();
    }
    while (begin < text.size() && belongs_to_word(text[begin])) ++begin;
    return begin;
}

// password=x, secret=x, …
std::string hide_assignments(std::string_view text) {
    std::string out;
    const std::string lower = to_lower(text);
    std::size_t at = 0;
    for (std::size_t equals = lower.find('='); equals != std::string::npos; equals = lower.find('=', at)) {
        std::size_t name = equals;
        while (name > at &&
               (is_digit(lower[name - 1]) || (lower[name - 1] >= 'a' && lower[name - 1] <= 'z') ||
                lower[name - 1] == '_' || lower[name - 1] == '-'))
            --name;
        out += text.substr(at, equals + 1 - at);
        at = equals + 1;
        if (!is_secret(lower.substr(name, equals - name))) continue;
        const std::size_t end = end_of_value(text, at);
        if (end > at) out += kHidden;
        at = end;
    }
    return out.append(text.substr(at));
}

// ALTER ROLE shop PASSWORD 'x'
std::string hide_in_statements(std::string text) {
    constexpr std::string_view kWord = "password ";
    const std::string lower = to_lower(text);
    std::string out;
    std::size_t at = 0;
    for (std::size_t word = lower.find(kWord); word != std::string::npos; word = lower.find(kWord, at)) {
        const std::size_t quote = word + kWord.size();
        out += text.substr(at, quote - at);
        at = quote;
        if (at >= text.size() || text[at] != '\'') continue;
        do at = end_of_value(text, at);
        while (at < text.size() && text[at] == '\'');  // a quote in the password is doubled
        out += kHidden;
    }
    return out.append(text.substr(at));
}

// scheme://user:x@host
std::string hide_in_urls(std::string text) {
    for (std::size_t at = text.find("://"); at != std::string::npos; at = text.find("://", at + 1)) {
        const std::size_t host = text.find('@', at), colon = text.find(':', at + 3);
        const std::size_t end = text.find_first_of(" /\t\n\"'", at + 3);
        if (host == std::string::npos || colon > host || end < host) continue;
        text.replace(colon + 1, host - colon - 1, kHidden);
    }
    return text;
}

}  // namespace

std::string without_secrets(std::string_view text) {
    return without_hashes(hide_in_urls(hide_in_statements(hide_assignments(text))));
}

Json without_secrets(Json json) {
    if (json.is_string()) return Json(without_secrets(std::string_view(json.get_string())));
    if (json.is_array())
        for (Json& one : json.get_array()) one = without_secrets(std::move(one));
    if (json.is_object())
        for (auto& [name, value] : json.get_object()) {
            const bool hidden = is_secret(name) && !value.is_object() && !value.is_bool() && !value.is_null();
            value = hidden ? Json(kHidden) : without_secrets(std::move(value));
        }
    return json;
}

}  // namespace pgherd::ctl
