// What people may write, and what is said about mistakes.
#include "lib/command_line/argument_parser.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

class Parser : public testing::Test {
  protected:
    Parser() {
        parser.option("--dir", "DIR", dir, "A directory").may_be_empty = false;
        parser.flag("-v,--verbose", verbose, "More words");
        ArgumentParser& copy = parser.subcommand("copy", "Copies files");
        copy.option("-s,--set", "KEY=VALUE", settings, "A setting");
        copy.option("-c,--count", "N", count, "How often").otherwise = "1";
        copy.flag("-f,--force", force, "Ask nothing");
        copy.word("FILE", file, "What to copy").required = true;
        copy.word("TARGET", targets, "Where to");
        parser.subcommand("stop", "Stops");
    }
    std::string mistake(std::vector<std::string> words) {
        const auto parsed = parser.parse(words);
        return parsed ? "" : parsed.error().message;
    }

    ArgumentParser parser{"tool", "A tool.", "examples: none"};
    std::string dir, file;
    std::vector<std::string> settings, targets;
    std::uint8_t count = 1;
    bool verbose = false, force = false;
};

TEST_F(Parser, TakesOptionsInEveryFormAndOrder) {
    EXPECT_EQ(
        mistake({"--dir=/x", "copy", "a", "-s", "k=v", "b", "-sl=w", "-fv", "--count", "7", "--", "-c"}), "");
    EXPECT_EQ(parser.chosen()->name(), "copy");
    EXPECT_EQ(dir, "/x");
    EXPECT_EQ(file, "a");
    EXPECT_EQ(targets, (std::vector<std::string>{"b", "-c"}));
    EXPECT_EQ(settings, (std::vector<std::string>{"k=v", "l=w"}));
    EXPECT_EQ(count, 7);
    EXPECT_TRUE(force && verbose);
}

TEST_F(Parser, TakesOptionsOfTheCommandBehindTheSubcommand) {
    EXPECT_EQ(mistake({"stop", "--dir", "/x"}), "");
    EXPECT_EQ(dir, "/x");
}

TEST_F(Parser, NamesMistakes) {
    const std::pair<std::vector<std::string>, std::string> mistakes[] = {
        {{}, "no command specified"},
        {{"go"}, "unknown command \"go\""},
        {{"stop", "now"}, "unexpected argument \"now\""},
        {{"stop", "--force=1"}, "unknown option \"--force\""},
        {{"copy"}, "FILE is missing"},
        {{"copy", "a", "--force=1"}, "--force does not take a value"},
        {{"copy", "a", "-c"}, "-c requires a value"},
        {{"copy", "a", "-c", "256"}, "--count: \"256\" is not an integer between 0 and 255"},
        {{"--dir", ""}, "--dir requires a value"},
    };
    for (const auto& [words, message] : mistakes) EXPECT_EQ(mistake(words), message);
}

TEST_F(Parser, HelpOfASubcommandListsItsOptionsAndEndsAsTheCommandsDoes) {
    const std::string help = parser.subcommands().front()->help();
    for (const char* part : {"usage: tool copy [OPTIONS] FILE [TARGET...]\n", "-s, --set KEY=VALUE",
                             "(default: 1)", "examples: none\n"})
        EXPECT_NE(help.find(part), std::string::npos) << part << " in " << help;
}

}  // namespace
}  // namespace pgherd
