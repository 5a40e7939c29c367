// YAML as it was written, for readers that need more than JSON keeps: scalars as their text, the line of
// every node, and every pair of a mapping, also one whose key is repeated or is the merge key ("<<").
//
// An alias is the very node of its anchor, so a tree is no larger than its text. The limits below count
// what aliases expand to, and no alias is inside its own anchor, so a reader needs no bound of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pgherd {

inline constexpr std::size_t kMaxYamlSize = std::size_t{2} << 20U;  // bytes of the text
inline constexpr std::size_t kMaxYamlExpansion = 4 * kMaxYamlSize;  // bytes of all keys and values
inline constexpr std::size_t kMaxYamlNodes = 100'000;               // keys and values
inline constexpr std::size_t kMaxYamlDepth = 64;

struct YamlNode {
    enum class Kind : std::uint8_t { null, scalar, list, mapping };
    struct Pair {
        const YamlNode* key = nullptr;
        const YamlNode* value = nullptr;
    };

    Kind kind = Kind::null;
    int line = 0;     // from 1
    std::string tag;  // of a scalar: "?" when it is plain, "!" when it is quoted or a block, or the one given
    std::string text;                    // of a scalar
    std::vector<const YamlNode*> items;  // of a list
    std::vector<Pair> pairs;             // of a mapping

    bool is_plain() const { return is_scalar() && (tag == "?" || tag.empty()); }
    bool is_merge_key() const { return text == "<<" && (is_plain() || tag == "tag:yaml.org,2002:merge"); }
    bool is_null() const { return kind == Kind::null; }
    bool is_scalar() const { return kind == Kind::scalar; }
    bool is_list() const { return kind == Kind::list; }
    bool is_mapping() const { return kind == Kind::mapping; }
};

struct YamlError {
    int line = 0;    // from 1; 0 when the place is not known
    int column = 0;  // likewise
    std::string what;
    bool past_limit = false;  // the syntax may be right
};

struct YamlTree {
    std::vector<std::unique_ptr<YamlNode>> nodes;  // owns what all the pointers point to
    std::vector<const YamlNode*> documents;        // their roots; none in a text that has only comments
    // What can be read, but hardly as its writer meant it (yaml_flaws.h). Only the first ones are kept.
    std::vector<YamlError> flaws;
};

// The text may be in UTF-8 or UTF-16, with a byte order mark, and with any kind of line ends.
// Stops after `most_documents`. There is always a bound, because after some mistakes yaml-cpp finds empty
// documents without end.
std::expected<YamlTree, YamlError> read_yaml_tree(std::string_view yaml, std::size_t most_documents);

// When the text ends with a line end, read_yaml_tree takes a quote that is never closed for complete, with
// all that follows it. This finds such a quote.
std::optional<YamlError> unclosed_yaml_quote(std::string_view yaml, std::size_t most_documents);

}  // namespace pgherd
