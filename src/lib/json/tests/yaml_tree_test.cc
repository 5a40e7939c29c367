#include "lib/json/yaml_tree.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

TEST(YamlTree, KeepsScalarsAsTheyWereWritten) {
    const YamlTree tree = read_yaml_tree("[1.50, on, '007', !!str 5, ~]", 1).value();
    const auto& items = tree.documents.at(0)->items;
    ASSERT_EQ(items.size(), 5U);
    EXPECT_EQ(items[0]->text, "1.50");
    EXPECT_EQ(items[1]->text, "on");
    EXPECT_EQ(items[1]->tag, "?");
    EXPECT_EQ(items[2]->tag, "!");
    EXPECT_EQ(items[3]->tag, "tag:yaml.org,2002:str");
    EXPECT_TRUE(items[4]->is_null());
}

TEST(YamlTree, KeepsEveryPairWithItsLine) {
    const YamlTree tree = read_yaml_tree("a: 1\n\n<<: {b}\na:\n", 1).value();
    const auto& pairs = tree.documents.at(0)->pairs;
    ASSERT_EQ(pairs.size(), 3U);
    EXPECT_EQ(pairs[0].key->line, 1);
    EXPECT_EQ(pairs[1].key->text, "<<");
    EXPECT_TRUE(pairs[1].value->pairs.at(0).value->is_null());
    EXPECT_EQ(pairs[2].key->text, "a");
    EXPECT_EQ(pairs[2].key->line, 4);
    EXPECT_TRUE(pairs[2].value->is_null());
}

TEST(YamlTree, DoesNotExpandAliases) {
    const YamlTree tree = read_yaml_tree("[&x {a: b}, *x]", 1).value();
    const YamlNode* root = tree.documents.at(0);
    EXPECT_EQ(root->items.at(1), root->items.at(0));
    EXPECT_EQ(tree.nodes.size(), 4U);
}

TEST(YamlTree, ReadsNoMoreDocumentsThanItIsAskedFor) {
    EXPECT_EQ(read_yaml_tree("# nothing\n", 1).value().documents.size(), 0U);
    EXPECT_EQ(read_yaml_tree("a: 1\n---\nb: *unknown\n", 1).value().documents.size(), 1U);
    EXPECT_EQ(read_yaml_tree("a\n---\nb\n---\nc\n", 2).value().documents.size(), 2U);
}

TEST(YamlTree, NamesThePlaceOfAMistake) {
    const auto tree = read_yaml_tree("a: 1\nb: *unknown\n", 1);
    ASSERT_FALSE(tree);
    EXPECT_EQ(tree.error().line, 2);
    EXPECT_EQ(tree.error().column, 4);
}

TEST(YamlTree, FindsAQuoteThatIsNeverClosed) {
    EXPECT_EQ(unclosed_yaml_quote("a: 'b\nc: d\n", 1).value_or(YamlError{}).what,
              "unterminated quoted string");
    EXPECT_FALSE(unclosed_yaml_quote("a: 'b'\n", 1));
}

}  // namespace
}  // namespace pgherd
