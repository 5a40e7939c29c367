#include "lib/json/section.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/base/characters.h"
#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd {
namespace {

constexpr std::size_t kMostMistakes = 200;
constexpr const char* kCutShort = "further errors are not listed";

// YAML 1.1 also writes whole numbers as 1_000 and 0x1F. They arrive as texts, because a name may look so.
std::optional<std::int64_t> other_yaml_integer(std::string_view text) {
    if (text.empty() || !is_digit(text.front())) return std::nullopt;
    const bool hexadecimal = text.starts_with("0x");
    if (!hexadecimal && text.front() == '0') return std::nullopt;
    std::string digits(text.substr(hexadecimal ? 2 : 0));
    std::erase(digits, '_');
    std::int64_t number = 0;
    const char* last = digits.data() + digits.size();
    const auto [end, error] = std::from_chars(digits.data(), last, number, hexadecimal ? 16 : 10);
    return error == std::errc{} && end == last && number >= 0 ? std::optional(number) : std::nullopt;
}

// The text of a duration or a size.
std::optional<std::string> quantity_text(const Json& json) {
    if (json.is_bool()) return std::nullopt;
    const auto number = json.is_string() ? other_yaml_integer(json.get_string()) : std::nullopt;
    return number ? std::to_string(*number) : scalar_text(json);
}

// Keeps both ends of a message that quotes a huge key or value.
std::string shortened(std::string text) {
    constexpr std::size_t kEnd = 500;
    if (text.size() > 2 * kEnd) text.replace(kEnd, text.size() - 2 * kEnd, "...");
    return text;
}

}  // namespace

std::string Places::of(std::string_view path) const {
    // A section that comes from variables only has no place in a file.
    auto inner = fmt::format("{}.", path);
    if (auto found = places.lower_bound(inner);
        !places.contains(path) && found != places.end() && found->first.starts_with(inner))
        return found->second;
    for (;;) {
        if (auto found = places.find(path); found != places.end()) return found->second;
        auto end = path.find_last_of(".[");
        if (end == std::string_view::npos) return source;
        path = path.substr(0, end);
    }
}

void Mistakes::add(std::string_view path, std::string_view what) {
    if (mistakes_.size() == kMostMistakes) return;
    const std::string place = places_ ? places_->of(path) + ": " : "";
    const std::string key = path.empty() ? "" : fmt::format("key \"{}\": ", path);
    std::string text = place + visible(shortened(key + std::string(what)));
    // Who looks twice finds the same.
    if (!std::ranges::contains(mistakes_, text, &Mistake::text))
        mistakes_.push_back(
            {place, std::move(text), std::string(path), visible(shortened(std::string(what)))});
}

Status Mistakes::status() const {
    if (mistakes_.empty()) return {};
    const Mistake& first = mistakes_.front();
    return std::unexpected(Error{.code = ErrorCode::invalid, .message = first.text, .key = first.key});
}

// Lines of one file in the order of their numbers, and of one line in the order of finding them.
std::vector<const Mistakes::Mistake*> Mistakes::in_file_order() const {
    std::multimap<std::pair<std::size_t, std::string>, const Mistake*> sorted;
    for (const Mistake& mistake : mistakes_)
        sorted.emplace(std::pair(mistake.place.size(), mistake.place), &mistake);
    std::vector<const Mistake*> ordered;
    for (const auto& [place, mistake] : sorted) ordered.push_back(mistake);
    return ordered;
}

Status Mistakes::all() const {
    if (mistakes_.empty()) return {};
    const std::vector<const Mistake*> ordered = in_file_order();
    std::vector<std::string> lines;
    for (const Mistake* mistake : ordered) lines.push_back(mistake->text);
    if (mistakes_.size() == kMostMistakes) lines.emplace_back(kCutShort);
    return std::unexpected(
        Error{.code = ErrorCode::invalid, .message = join(lines, "\n"), .key = ordered.front()->key});
}

std::vector<Error> Mistakes::each() const {
    std::vector<Error> errors;
    for (const Mistake* mistake : in_file_order())
        errors.push_back({.code = ErrorCode::invalid, .message = mistake->what, .key = mistake->key});
    if (mistakes_.size() == kMostMistakes) errors.push_back({ErrorCode::invalid, kCutShort});
    return errors;
}

std::optional<std::string> scalar_text(const Json& json) {
    switch (json.kind()) {
        case boost::json::kind::string: return std::string(json.get_string());
        case boost::json::kind::bool_: return json.get_bool() ? "on" : "off";
        case boost::json::kind::int64:
        case boost::json::kind::uint64:
        case boost::json::kind::double_: return to_text(json);
        default: return std::nullopt;
    }
}

std::optional<bool> scalar_bool(const Json& json) {
    if (json.is_bool()) return json.get_bool();
    auto text = scalar_text(json);
    if (!text) return std::nullopt;
    for (auto yes : {"on", "true", "yes", "1"})
        if (iequals(*text, yes)) return true;
    for (auto no : {"off", "false", "no", "0"})
        if (iequals(*text, no)) return false;
    return std::nullopt;
}

std::optional<std::int64_t> scalar_int(const Json& json) {
    if (json.is_int64()) return json.get_int64();
    if (json.is_double() && json.get_double() == std::trunc(json.get_double()) &&
        std::abs(json.get_double()) < 1e15)
        return static_cast<std::int64_t>(json.get_double());
    if (!json.is_string()) return std::nullopt;
    auto number = parse_int(trim(json.get_string()));
    return number ? std::optional(*number) : other_yaml_integer(json.get_string());
}

std::string describe(const Json& json) {
    switch (json.kind()) {
        case boost::json::kind::array: return "a list";
        case boost::json::kind::object: return "a mapping";
        case boost::json::kind::null: return "nothing";
        case boost::json::kind::bool_: return json.get_bool() ? "true" : "false";
        case boost::json::kind::string: return fmt::format("\"{}\"", std::string_view(json.get_string()));
        default: return to_text(json);
    }
}

const Json* Section::find(std::string_view key) const {
    const Json* value = object_->if_contains(boost::json::string_view(key.data(), key.size()));
    return value && !value->is_null() ? value : nullptr;
}

std::string Section::path_of(std::string_view key) const {
    if (path_.empty() || key.empty()) return path_ + std::string(key);
    return fmt::format("{}.{}", path_, key);
}

Section Section::section(std::string_view key) const {
    static const JsonObject empty;
    const Json* value = find(key);
    if (value && !value->is_object())
        mistake(key, fmt::format("expected a section (a mapping), got {}", describe(*value)));
    return Section(value && value->is_object() ? value->get_object() : empty, path_of(key), *mistakes_);
}

void Section::read(std::string_view key, std::string& target) const {
    const Json* value = find(key);
    if (!value) return;
    auto text = scalar_text(*value);
    if (!text) return mistake(key, fmt::format("expected a string, got {}", describe(*value)));
    target = std::move(*text);
}

void Section::read(std::string_view key, bool& target) const {
    const Json* value = find(key);
    if (!value) return;
    auto flag = scalar_bool(*value);
    if (!flag) return mistake(key, fmt::format("expected true or false, got {}", describe(*value)));
    target = *flag;
}

void Section::read(std::string_view key, std::int64_t& target) const {
    const Json* value = find(key);
    if (!value) return;
    auto number = scalar_int(*value);
    if (!number) return mistake(key, fmt::format("expected an integer, got {}", describe(*value)));
    target = *number;
}

void Section::read(std::string_view key, int& target) const {
    std::int64_t number = target;
    read(key, number);
    if (number < std::numeric_limits<int>::min() || number > std::numeric_limits<int>::max())
        return mistake(key, fmt::format("{} is out of range", number));
    target = int(number);
}

void Section::read(std::string_view key, std::uint16_t& target) const {
    if (!has(key)) return;
    std::int64_t number = target;
    read(key, number);
    if (number < 1 || number > 65535)
        return mistake(key, fmt::format("expected a port (1 to 65535), got {}", number));
    target = std::uint16_t(number);
}

void Section::read(std::string_view key, Duration& target) const {
    const Json* value = find(key);
    if (!value) return;
    auto text = quantity_text(*value);
    if (!text) return mistake(key, fmt::format("expected seconds, got {}", describe(*value)));
    auto duration = parse_duration(*text);
    if (!duration) return mistake(key, fmt::format("expected seconds, but {}", duration.error().message));
    target = *duration;
}

void Section::read_bytes(std::string_view key, std::int64_t& target) const {
    const Json* value = find(key);
    if (!value) return;
    auto text = quantity_text(*value);
    if (!text) return mistake(key, fmt::format("expected bytes, got {}", describe(*value)));
    auto bytes = parse_bytes(*text);
    if (!bytes) return mistake(key, fmt::format("expected bytes, but {}", bytes.error().message));
    target = *bytes;
}

void Section::read(std::string_view key, std::vector<std::string>& target) const {
    const Json* value = find(key);
    if (!value) return;
    if (!value->is_array()) return mistake(key, fmt::format("expected a list, got {}", describe(*value)));
    std::vector<std::string> list;
    for (const Json& item : value->get_array()) {
        auto text = scalar_text(item);
        if (!text) {
            auto element = fmt::format("{}[{}]", key, list.size());
            return mistake(element, fmt::format("expected a string, got {}", describe(item)));
        }
        list.push_back(std::move(*text));
    }
    target = std::move(list);
}

void Section::read(std::string_view key, std::map<std::string, std::string>& target) const {
    Section inner = section(key);
    for (const auto& [name, value] : inner.object()) {
        if (value.is_null()) continue;
        auto text = scalar_text(value);
        if (!text) {
            inner.mistake(std::string_view(name),
                          fmt::format("expected a string or a number, got {}", describe(value)));
            continue;
        }
        target[std::string(name)] = std::move(*text);
    }
}

void Section::read(std::string_view key, Endpoint& target, std::uint16_t default_port) const {
    const Json* value = find(key);
    if (!value) return;
    if (!value->is_string()) return mistake(key, fmt::format("expected host:port, got {}", describe(*value)));
    auto endpoint = parse_endpoint(value->get_string(), default_port);
    if (!endpoint) return mistake(key, fmt::format("expected host:port, but {}", endpoint.error().message));
    target = std::move(*endpoint);
}

void Section::read_list_or_text(std::string_view key, std::vector<std::string>& target) const {
    const Json* value = find(key);
    if (!value || !value->is_string()) return read(key, target);
    target.clear();
    for (const auto& part : split(value->get_string(), ','))
        if (auto text = trim(part); !text.empty()) target.emplace_back(text);
}

void Section::read_arguments(std::string_view key, std::vector<std::string>& target) const {
    const Json* value = find(key);
    if (!value) return;
    std::vector<std::string> arguments;
    auto add_all = [&](const JsonObject& options) {
        for (const auto& [name, option] : options) {
            auto text = option.is_bool() && option.get_bool() ? std::string() : scalar_text(option);
            if (!text) return false;
            arguments.push_back(
                fmt::format("--{}{}{}", std::string_view(name), text->empty() ? "" : "=", *text));
        }
        return true;
    };
    bool good = value->is_object() && add_all(value->get_object());
    if (value->is_array())
        good = std::ranges::all_of(value->get_array(), [&](const Json& item) {
            if (item.is_object()) return add_all(item.get_object());
            if (!item.is_string() || item.get_string().empty()) return false;
            std::string_view name = item.get_string();
            arguments.push_back(name.starts_with('-') ? std::string(name) : fmt::format("--{}", name));
            return true;
        });
    if (!good) return mistake(key, "expected a list of options, each a name or \"name: value\"");
    target = std::move(arguments);
}

void Section::read_choice(std::string_view key, std::string& target,
                          std::initializer_list<std::string_view> choices) const {
    std::string text = target;
    read(key, text);
    for (auto choice : choices)
        if (iequals(choice, text)) {
            target = choice;
            return;
        }
    mistake(key, fmt::format("expected one of {}, got \"{}\"", fmt::join(choices, ", "), text));
}

}  // namespace pgherd
