#include "lib/json/yaml.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <stdexcept>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/yaml_tree.h"

namespace pgherd {
namespace {

// A long key is repeated in the path of everything below it.
constexpr std::size_t kMaxPlacesSize = 16 * kMaxYamlSize;

struct Refused : std::runtime_error {
    Refused(const YamlNode& where, const std::string& what) : std::runtime_error(what), line(where.line) {}
    int line;
};

// The pairs of a mapping that count, chosen as PyYAML does: of equal keys the last one, and then those that
// only a merge key brings in.
class Entries {
  public:
    explicit Entries(const YamlNode& mapping) { add(mapping); }
    const std::vector<YamlNode::Pair>& all() const { return pairs_; }

  private:
    void add(const YamlNode& mapping) {
        const std::size_t first = pairs_.size();
        for (const YamlNode::Pair& pair : mapping.pairs) {
            if (!pair.key->is_scalar())
                throw Refused(*pair.key, pair.key->is_null() ? "a key must be a string; put it in quotes"
                                                             : "a key must be a string");
            if (pair.key->is_merge_key()) continue;
            const auto [found, fresh] = positions_.emplace(pair.key->text, pairs_.size());
            if (fresh)
                pairs_.push_back(pair);
            else if (found->second >= first)
                pairs_[found->second] = pair;
        }
        for (std::size_t at = mapping.pairs.size(); at-- > 0;)
            if (mapping.pairs[at].key->is_merge_key()) merge(*mapping.pairs[at].value);
    }

    // "<<: *defaults" and "<<: [*a, *b]": of a list, the first one that has a key counts.
    void merge(const YamlNode& node) {
        if (node.is_mapping()) return add(node);
        if (!node.is_list()) throw Refused(node, "\"<<\" requires a mapping");
        for (const YamlNode* item : node.items) merge(*item);
    }

    std::vector<YamlNode::Pair> pairs_;
    std::map<std::string_view, std::size_t> positions_;
};

class Converter {
  public:
    explicit Converter(YamlDocument& document) : document_(document) {}

    Json convert(const YamlNode& node, const std::string& path) {
        switch (node.kind) {
            case YamlNode::Kind::mapping: return mapping(node, path);
            case YamlNode::Kind::list: return list(node, path);
            case YamlNode::Kind::scalar: return scalar(node, path);
            default: return nullptr;
        }
    }

  private:
    void note_place(const std::string& path, const YamlNode& node) {
        Places& places = document_.places;
        places_size_ += path.size() + places.source.size();
        if (places_size_ > kMaxPlacesSize) throw Refused(node, "too large: its keys are too long");
        places.places.insert_or_assign(path, fmt::format("{}:{}", places.source, node.line));
    }

    Json scalar(const YamlNode& node, const std::string& path) {
        if (!node.is_plain()) return Json(node.text);
        Json value = plain_scalar(node.text);
        if (!value.is_string() && scalar_text(value) != node.text) document_.spellings[path] = node.text;
        return value;
    }

    Json list(const YamlNode& node, const std::string& path) {
        boost::json::array array;
        for (const YamlNode* item : node.items) {
            const std::string inner = fmt::format("{}[{}]", path, array.size());
            note_place(inner, *item);
            array.push_back(convert(*item, inner));
        }
        return array;
    }

    Json mapping(const YamlNode& node, const std::string& path) {
        JsonObject object;
        const Entries entries(node);
        for (const auto& [key, value] : entries.all()) {
            const std::string inner = path.empty() ? key->text : fmt::format("{}.{}", path, key->text);
            note_place(inner, *key);
            object.emplace(key->text, convert(*value, inner));
        }
        return object;
    }

    YamlDocument& document_;
    std::size_t places_size_ = 0;
};

// yaml-cpp's words, with a hint where wrong indentation is the usual reason.
std::string explained(const std::string& what) {
    for (auto word : {"illegal map value", "end of map not found", "end of sequence not found",
                      "illegal block entry", "block sequence"})
        if (what.find(word) != std::string::npos) return what + " (check the indentation)";
    return what;
}

Error syntax_error(const std::string& source, const YamlError& error) {
    std::string place = source;
    if (error.line != 0) place += fmt::format(":{}", error.line);
    if (error.column != 0) place += fmt::format(":{}", error.column);
    return {ErrorCode::invalid, fmt::format("{}: cannot read YAML: {}", place, explained(error.what))};
}

// A tree with one document at most. Empty ones, such as a "---" at the end begins, are left out.
Result<YamlTree> load(std::string_view yaml, const std::string& source) {
    constexpr std::size_t kTooMany = 8;
    auto tree = read_yaml_tree(yaml, kTooMany);
    if (!tree && tree.error().past_limit) return std::unexpected(syntax_error(source, tree.error()));
    if (const auto error = unclosed_yaml_quote(yaml, kTooMany))
        return std::unexpected(syntax_error(source, *error));
    if (!tree) return std::unexpected(syntax_error(source, tree.error()));
    std::vector<const YamlNode*>& documents = tree->documents;
    const int stuck_at = documents.size() == kTooMany ? documents.back()->line : 0;
    std::erase_if(documents, [](const YamlNode* root) { return root->is_null(); });
    if (documents.size() > 1)
        return invalid(
            fmt::format("{}:{}: cannot read YAML: more than one document", source, documents[1]->line));
    if (stuck_at != 0)
        return invalid(fmt::format("{}:{}: cannot read YAML: a stray comma or bracket", source, stuck_at));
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
    if (std::ranges::contains(nulls, text)) return nullptr;
    if (std::ranges::contains(yes, text)) return true;
    if (std::ranges::contains(no, text)) return false;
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
    for (const YamlError& flaw : tree.flaws)
        document.flaws.push_back(fmt::format("{}:{}: {}", source, flaw.line, flaw.what));
    if (tree.documents.empty()) return document;
    try {
        document.json = Converter(document).convert(*tree.documents.front(), "");
        return document;
    } catch (const Refused& error) {
        return fail(ErrorCode::invalid,
                    fmt::format("{}:{}: cannot read YAML: {}", source, error.line, error.what()));
    } catch (const std::exception& error) {
        return std::unexpected(syntax_error(source, {.what = error.what()}));
    }
}

Result<YamlDocument> read_flawless_yaml(std::string_view yaml, const std::string& source) {
    PGHERD_TRY(YamlDocument document, read_yaml(yaml, source));
    if (!document.flaws.empty()) return invalid(join(document.flaws, "\n"));
    return document;
}

Result<Json> parse_yaml(std::string_view yaml, const std::string& source) {
    PGHERD_TRY(YamlDocument document, read_yaml(yaml, source));
    return std::move(document.json);
}

}  // namespace pgherd
