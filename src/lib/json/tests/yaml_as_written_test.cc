// YAML as people type, paste and save it, and YAML that is past the limits.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "lib/json/difference.h"
#include "lib/json/yaml.h"
#include "lib/json/yaml_tree.h"

namespace pgherd {
namespace {

using namespace std::string_view_literals;

std::string read_strictly(std::string_view yaml) {
    const auto document = read_flawless_yaml(yaml, "f.yml");
    return document ? to_text(document->json) : document.error().message;
}

std::string repeated(std::string_view text, std::size_t times) {
    std::string all;
    for (std::size_t count = 0; count < times; ++count) all += text;
    return all;
}

TEST(YamlAsWritten, MeansTheSameHoweverItIsSaved) {
    for (const std::string_view yaml :
         {"# ours\r\na: 'x'\r\n"sv, "# ours\ra: x\r"sv, "\xef\xbb\xbf# ours\na: x"sv,
          "\xff\xfe\x61\0:\0 \0x\0\r\0\n\0"sv, "---\na: x\n---\n"sv, "---\n# ours\n---\na: x\n...\n"sv})
        EXPECT_EQ(read_strictly(yaml), R"({"a":"x"})") << yaml;
}

TEST(YamlAsWritten, IsRefusedWithTheCause) {
    for (const auto& [yaml, cause] : std::initializer_list<std::pair<std::string_view, std::string_view>>{
             {"a: 1\nb: 2\n'a': 3\n", "f.yml:3: duplicate key \"a\": it overrides the value on line 1"},
             {"x: [{a: 1,\n a: 1}]\n", "f.yml:2: duplicate key \"a\""},
             {"{path: app, public, b: 1}", "the value of \"path\" ends at the first comma"},
             {"{path: \"$user\", \"public\" }", "quote a value that contains commas"},
             {"{a:1}", "with a space after the colon"},
             {"a: 1\nb:\u00a03\n", "a non-breaking space (U+00A0)"},
             {"a:\n\u00a0\u00a0b: 3\n", "f.yml:2: this line contains a non-breaking space"},
             {"a: b\u200b\n", "a zero-width space"},
             {"a: \u201cb\u201d\n", "typographic quote"},
             {"a: caf\xe9\n", "not valid UTF-8"},
             {"a: b\x1b\n", "U+001B"},
             {"a: !secret\nb: !x y", "as a tag"},
             {"```yaml\na: 1\n```\n", "Markdown"},
             {"a: @daily\n", "put it in quotes"},
             {"a: */5 * * * *\n", "put it in quotes"},
             {"a: * * * * *\n", "put it in quotes"},
             {"a: 1\n---\nb: 2\n", "f.yml:3: cannot read YAML: more than one document"}})
        EXPECT_TRUE(read_strictly(yaml).contains(cause)) << yaml << "\n" << read_strictly(yaml);
}

TEST(YamlAsWritten, HasNoFlawWhereItIsMeant) {
    EXPECT_EQ(read_strictly("{a, b, c: {}, d, e: 1, f: , g: 2, h: }"),
              R"({"a":null,"b":null,"c":{},"d":null,"e":1,"f":null,"g":2,"h":null})");
    EXPECT_EQ(read_strictly("a: '\u00a0' # \u00a0 caf\xe9\nb: &b {p: 1}\nc: {<<: *b, p: 2}"),
              "{\"a\":\"\u00a0\",\"b\":{\"p\":1},\"c\":{\"p\":2}}");
}

TEST(YamlAsWritten, IsReadAsPyYamlReadsIt) {
    EXPECT_EQ(read_strictly("{<<: {a: 1, <<: {b: 1}}, <<: {a: 2}}"), R"({"a":2,"b":1})");
    EXPECT_EQ(read_strictly(R"("\_")"), "\"\u00a0\"");
    EXPECT_EQ(scalar_int(Json("1_048_576")), 1048576);
    EXPECT_EQ(scalar_int(Json("0x1F")), 31);
    const auto twice = read_yaml("a: 1\na: 2\n", "f.yml").value();
    EXPECT_EQ(to_text(twice.json), R"({"a":2})");
    EXPECT_EQ(twice.flaws.size(), 1U);
}

TEST(YamlAsWritten, ByThisProgramHasNoFlaws) {
    const Json json = {{"a\u00a0", {"b\u200b", "\u201cc", "d\x7f", "!e", "f\u0085", "g\r\n"}}};
    EXPECT_EQ(read_strictly(to_yaml(json)), to_text(json));
}

TEST(YamlLimits, HoldForEveryReader) {
    std::string multiplied = "<<: [&a0 []";
    for (int level = 1; level < 13; ++level)
        multiplied += fmt::format(", &a{} [{}]", level, repeated(fmt::format("*a{},", level - 1), 10));
    const std::string deep = repeated("[", 40), up = repeated("]", 40);
    for (const std::string& yaml :
         {std::string("<<: &a [*a]"), multiplied + "]",
          fmt::format("[&s {}, {}]", std::string(10'000, 'x'), repeated("*s,", 1000)),
          fmt::format("- &d {0}{1}\n- {0}*d{1}\n", deep, up), deep + deep + up + up,
          std::string(kMaxYamlSize + 1, '#'), std::string(kMaxYamlNodes + 1, '[')}) {
        const auto tree = read_yaml_tree(yaml, 1);
        ASSERT_FALSE(tree) << yaml.substr(0, 80);
        EXPECT_TRUE(tree.error().past_limit) << tree.error().what;
    }
    EXPECT_TRUE(read_yaml_tree(repeated("[", kMaxYamlDepth) + repeated("]", kMaxYamlDepth), 1));
}

TEST(YamlLimits, HoldForALongKeyAboveManyValues) {
    EXPECT_TRUE(read_strictly(fmt::format("? {}\n: [{}]", std::string(50'000, 'k'), repeated("1,", 1000)))
                    .contains("too large"));
}

// Comparing each line with each other one would take 13 GB.
TEST(Difference, OfLongDocumentsHasOnlyWhatChanged) {
    JsonObject before;
    for (int number = 0; number < 20'000; ++number) before[fmt::format("u{:05}", number)] = {{"a", 1}};
    JsonObject after = before;
    after.erase("u00001");
    after["u19998"] = {{"a", 2}};
    std::vector<std::string> changed = split(difference(before, after), '\n');
    std::erase_if(changed,
                  [](const std::string& line) { return !line.starts_with('-') && !line.starts_with('+'); });
    EXPECT_EQ(join(changed, "|"), "-u00001:|-  a: 1|-  a: 1|+  a: 2");
}

}  // namespace
}  // namespace pgherd
