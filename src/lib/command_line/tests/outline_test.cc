#include "lib/command_line/outline.h"

#include <gtest/gtest.h>

#include "lib/command_line/man_pages.h"

namespace pgherd {
namespace {

using Texts = std::vector<std::string>;

TEST(Outline, ComesInsteadOfTheHelpWithEverySubcommand) {
    std::string text;
    const auto main = [&] {
        ArgumentParser parser("herd", "Herds.");
        parser.subcommand("count", "Counts.").word("FILE", text, "the sheep").required = true;
        EXPECT_EQ(parser.read(Texts{"--help"}), 0);
    };
    const CommandOutline outline = outline_instead_of_help(main);
    EXPECT_EQ(outline.usage, "[OPTIONS] COMMAND");
    ASSERT_EQ(outline.commands.size(), 1U);
    EXPECT_EQ(outline.commands[0].usage, "[OPTIONS] FILE");
    EXPECT_FALSE(give_outline(ArgumentParser("later", "Prints its help again.")));
}

TEST(Outline, FindsChoicesOnlyInAListOfKeywords) {
    const auto choices = [](const std::string& help) {
        std::string text;
        ArgumentParser parser("herd", "Herds.");
        parser.option("--kind", "KIND", text, help);
        return outline_of(parser).options[0].choices;
    };
    EXPECT_EQ(choices("bash, zsh or fish"), (Texts{"bash", "zsh", "fish"}));
    EXPECT_EQ(choices("Only this role: leader, standby-leader"), (Texts{"leader", "standby-leader"}));
    EXPECT_EQ(choices("latest, a time, or a label"), Texts{});
    EXPECT_EQ(choices("database"), Texts{});
}

TEST(ManPages, KeepTextFromBeingReadAsRoff) {
    const auto pages = man_pages({.name = "herd", .about = ".so /etc/passwd\n'quoted' \\n --flag"}, "1");
    EXPECT_TRUE(pages.at("herd.1").contains("\n\\&.so /etc/passwd\n\\(aqquoted\\(aq \\en \\-\\-flag\n"));
}

}  // namespace
}  // namespace pgherd
