// The only file that uses yaml-cpp. It takes the parser's events, and lets none of its exceptions out.
#include "lib/json/yaml_tree.h"

#include <exception>
#include <map>
#include <sstream>
#include <utility>

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

namespace pgherd {
namespace {

class TreeBuilder final : public YAML::EventHandler {
  public:
    explicit TreeBuilder(YamlTree& tree) : tree_(tree) {}

    void OnDocumentStart(const YAML::Mark&) override {}
    void OnDocumentEnd() override {}
    void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
        add(YamlNode::Kind::null, mark, anchor);
    }
    void OnAlias(const YAML::Mark&, YAML::anchor_t anchor) override { attach(anchors_.at(anchor)); }
    void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  const std::string& text) override {
        YamlNode* node = add(YamlNode::Kind::scalar, mark, anchor);
        node->tag = tag;
        node->text = text;
    }
    void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                         YAML::EmitterStyle::value) override {
        open_.push_back(add(YamlNode::Kind::list, mark, anchor));
    }
    void OnSequenceEnd() override { open_.pop_back(); }
    void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                    YAML::EmitterStyle::value) override {
        open_.push_back(add(YamlNode::Kind::mapping, mark, anchor));
    }
    void OnMapEnd() override { open_.pop_back(); }

  private:
    YamlNode* add(YamlNode::Kind kind, const YAML::Mark& mark, YAML::anchor_t anchor) {
        YamlNode* node = tree_.nodes.emplace_back(std::make_unique<YamlNode>()).get();
        node->kind = kind;
        node->line = mark.line + 1;
        if (anchor != YAML::NullAnchor) anchors_[anchor] = node;
        attach(node);
        return node;
    }

    // The parser gives every key a value, which is null where the text has none.
    void attach(const YamlNode* node) {
        if (open_.empty()) {
            tree_.documents.push_back(node);
            return;
        }
        YamlNode& parent = *open_.back();
        if (parent.is_list())
            parent.items.push_back(node);
        else if (parent.pairs.empty() || parent.pairs.back().value != nullptr)
            parent.pairs.push_back({.key = node});
        else
            parent.pairs.back().value = node;
    }

    YamlTree& tree_;
    std::vector<YamlNode*> open_;  // the lists and mappings that have not ended yet, the innermost last
    std::map<YAML::anchor_t, const YamlNode*> anchors_;
};

}  // namespace

std::expected<YamlTree, YamlError> read_yaml_tree(std::string_view yaml, std::size_t most_documents) {
    try {
        std::istringstream stream{std::string(yaml)};
        YAML::Parser parser(stream);
        YamlTree tree;
        TreeBuilder builder(tree);
        while (tree.documents.size() < most_documents && parser.HandleNextDocument(builder)) {
        }
        return tree;
    } catch (const YAML::Exception& error) {
        return std::unexpected(
            YamlError{.line = error.mark.line + 1, .column = error.mark.column + 1, .what = error.msg});
    } catch (const std::exception& error) {
        return std::unexpected(YamlError{.what = error.what()});
    }
}

std::optional<YamlError> unclosed_yaml_quote(std::string_view yaml, std::size_t most_documents) {
    auto tree = read_yaml_tree(yaml.substr(0, yaml.find_last_not_of(" \t\r\n") + 1), most_documents);
    if (tree || tree.error().what != YAML::ErrorMsg::EOF_IN_SCALAR) return std::nullopt;
    tree.error().what = "a quote is never closed";
    return std::move(tree.error());
}

}  // namespace pgherd
