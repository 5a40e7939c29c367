#include "lib/json/yaml.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <stdexcept>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/yaml_tree.h"

namespace pgherd {
namespace {

constexpr int kMaxYamlDepth = 64;
constexpr int kMaxNodes = 20'000;  // after the expansion of aliases

struct Refused : std::runtime_error {
    Refused(const YamlNode& where, const std::string& what) : std::runtime_error(what), line(where.line) {}
    int line;
};

class Converter {
  public:
    explicit Converter(Places& places) : places_(places) {}

    Json convert(const YamlNode& node, const std::string& path, int depth = 0) {
        if (depth > kMaxYamlDepth) throw Refused(node, "nested too deeply");
        if (++nodes_ > kMaxNodes) throw Refused(node, "too large (do aliases multiply each other?)");
        if (!path.empty()) places_.places.insert_or_assign(path, place(node));
        switch (node.kind) {
            case YamlNode::Kind::mapping: return mapping(node, path, depth);
            case YamlNode::Kind::list: return list(node, path, depth);
            case YamlNode::Kind::scalar: return scalar(node);
            default: return nullptr;
        }
    }

  private:
    std::string place(const YamlNode& node) const { return fmt::format("{}:{}", places_.source, node.line); }

    static Json scalar(const YamlNode& node) {
        const bool plain = node.tag == "?" || node.tag.empty();
        return plain ? plain_scalar(node.text) : Json(node.text);
    }

    Json list(const YamlNode& node, const std::string& path, int depth) {
        boost::json::array array;
        for (const YamlNode* item : node.items)
            array.push_back(convert(*item, fmt::format("{}[{}]", path, array.size()), depth + 1));
        return array;
    }

    Json mapping(const YamlNode& node, const std::string& path, int depth) {
        JsonObject object;
        JsonObject merged;
        for (const auto& entry : node.pairs) {
            if (!entry.key->is_scalar()) throw Refused(*entry.key, "a key must be a text");
            const std::string& key = entry.key->text;
            if (key == "<<" && entry.key->tag != "!") {
                merge(*entry.value, path, depth, merged);
                continue;
            }
            auto inner = path.empty() ? key : fmt::format("{}.{}", path, key);
            object.insert_or_assign(key, convert(*entry.value, inner, depth + 1));
            places_.places.insert_or_assign(inner,
                                            place(*entry.key));  // the key's line, not its value's
        }
        for (auto& [key, value] : merged)
            if (!object.contains(key)) object.emplace(key, value);
        return object;
    }

    // "<<: *defaults" and "<<: [*a, *b]": of several, the first one that has a key counts.
    void merge(const YamlNode& node, const std::string& path, int depth, JsonObject& merged) {
        if (node.is_list()) {
            for (const YamlNode* item : node.items) merge(*item, path, depth + 1, merged);
            return;
        }
        if (!node.is_mapping() || depth > kMaxYamlDepth) throw Refused(node, "\"<<\" needs a mapping");
        Json source = convert(node, path, depth + 1);
        for (auto& [key, value] : source.get_object())
            if (!merged.contains(key)) merged.emplace(key, value);
    }

    Places& places_;
    int nodes_ = 0;
};

// The line number of the first line that is indented with a tab; 0 = none.
std::size_t tab_indented_line(std::string_view yaml) {
    std::size_t number = 0;
    for (const auto& line : split(yaml, '\n')) {
        ++number;
        auto text = line.find_first_not_of(" \t");
        if (text != std::string::npos && line[text] != '#' && line.find('\t') < text) return number;
    }
    return 0;
}

// yaml-cpp's words, with a hint where wrong indentation is the usual reason.
std::string explained(const std::string& what) {
    for (auto word : {"illegal map value", "end of map not found", "end of sequence not found",
                      "illegal block entry", "block sequence"})
        if (what.find(word) != std::string::npos) return what + " (is the indentation right?)";
    return what;
}

Error syntax_error(std::string_view yaml, const std::string& source, const YamlError& error) {
    if (auto line = tab_indented_line(yaml); line != 0)
        return {ErrorCode::invalid,
                fmt::format("{}:{}: cannot read YAML: indented with a tab; YAML wants blanks", source, line)};
    const std::string place =
        error.line == 0 ? source : fmt::format("{}:{}:{}", source, error.line, error.column);
    return {ErrorCode::invalid, fmt::format("{}: cannot read YAML: {}", place, explained(error.what))};
}

Result<YamlTree> load(std::string_view yaml, const std::string& source) {
    constexpr std::size_t kOneTooMany = 2;
    if (const auto error = unclosed_yaml_quote(yaml, kOneTooMany))
        return std::unexpected(syntax_error(yaml, source, *error));
    auto tree = read_yaml_tree(yaml, kOneTooMany);
    if (!tree) return std::unexpected(syntax_error(yaml, source, tree.error()));
    if (tree->documents.size() == kOneTooMany)
        return fail(ErrorCode::invalid, fmt::format("{}: cannot read YAML: more than one document", source));
    return std::move(*tree);
}

bool is_decimal(std::string_view text) {
    if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
    bool digits = !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
    return digits && (text == "0" || text.front() != '0');
}

// A point is needed ("1e3" is a text to PyYAML), an exponent needs a sign.
bool is_float(std::string_view text) {
    if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
    auto point = text.find('.');
    if (point == std::string_view::npos || text.size() < 2) return false;
    auto exponent = text.find_first_of("eE");
    auto mantissa = text.substr(0, exponent);
    if (mantissa.size() < 2 || mantissa.find_first_not_of("0123456789.") != std::string_view::npos ||
        mantissa.rfind('.') != point)
        return false;
    if (exponent == std::string_view::npos) return true;
    auto power = text.substr(exponent + 1);
    return power.size() > 1 && (power[0] == '+' || power[0] == '-') &&
           power.substr(1).find_first_not_of("0123456789") == std::string_view::npos;
}

}  // namespace

Json plain_scalar(std::string_view text) {
    static constexpr std::array<std::string_view, 5> nulls{"", "~", "null", "Null", "NULL"};
    static constexpr std::array<std::string_view, 9> yes{"yes",  "Yes", "YES", "true", "True",
                                                         "TRUE", "on",  "On",  "ON"};
    static constexpr std::array<std::string_view, 9> no{"no",    "No",  "NO",  "false", "False",
                                                        "FALSE", "off", "Off", "OFF"};
    if (std::ranges::find(nulls, text) != nulls.end()) return nullptr;
    if (std::ranges::find(yes, text) != yes.end()) return true;
    if (std::ranges::find(no, text) != no.end()) return false;
    if (is_decimal(text)) {
        if (auto number = parse_int(text)) return *number;
    } else if (is_float(text)) {
        double number = 0;
        auto digits = text.starts_with('+') ? text.substr(1) : text;
        if (std::from_chars(digits.data(), digits.data() + digits.size(), number).ec == std::errc{})
            return number;
    }
    return Json(text);
}

Result<YamlDocument> read_yaml(std::string_view yaml, const std::string& source) {
    PGHERD_TRY(const YamlTree tree, load(yaml, source));
    YamlDocument document{nullptr, {source, {}}};
    if (tree.documents.empty()) return document;
    try {
        document.json = Converter(document.places).convert(*tree.documents.front(), "");
        return document;
    } catch (const Refused& error) {
        return fail(ErrorCode::invalid,
                    fmt::format("{}:{}: cannot read YAML: {}", source, error.line, error.what()));
    } catch (const std::exception& error) {
        return std::unexpected(syntax_error(yaml, source, {.what = error.what()}));
    }
}

Result<Json> parse_yaml(std::string_view yaml, const std::string& source) {
    PGHERD_TRY(YamlDocument document, read_yaml(yaml, source));
    return std::move(document.json);
}

}  // namespace pgherd
