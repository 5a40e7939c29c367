#include "lib/command_line/man_pages.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd {
namespace {

// Text that roff shows as it is, so that commands can be copied from the page.
std::string roff(std::string_view text) {
    constexpr std::string_view kEllipsis = "…";
    std::string written;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const char c = text[at];
        if (text.substr(at).starts_with(kEllipsis)) {
            written += R"(\&...)";
            at += kEllipsis.size() - 1;
            continue;
        }
        if (c == '.' && (at == 0 || text[at - 1] == '\n')) written += R"(\&)";
        switch (c) {
            case '\\': written += R"(\e)"; break;
            case '-': written += R"(\-)"; break;
            case '\'': written += R"(\(aq)"; break;
            case '"': written += R"(\(dq)"; break;
            case '`': written += R"(\(ga)"; break;
            case '~': written += R"(\(ti)"; break;
            default: written += c;
        }
    }
    return written;
}

std::vector<std::string> paragraphs_of(std::string_view text) {
    std::vector<std::string> paragraphs(1);
    for (const std::string& line : split(text, '\n')) {
        if (line.empty())
            paragraphs.emplace_back();
        else
            paragraphs.back() += line + "\n";
    }
    std::erase(paragraphs, "");
    return paragraphs;
}

// A paragraph with indented lines is a table or an example, and keeps its lines.
std::string roff_paragraph(const std::string& paragraph) {
    const bool indented = paragraph.starts_with(' ') || paragraph.contains("\n ");
    return indented ? ".PP\n.nf\n" + roff(paragraph) + ".fi\n" : ".PP\n" + roff(paragraph);
}

std::string roff_paragraphs(std::string_view text) {
    std::string written;
    for (const std::string& paragraph : paragraphs_of(text)) written += roff_paragraph(paragraph);
    return written;
}

std::string roff_arguments(const CommandOutline& command) {
    std::string written;
    for (const auto* arguments : {&command.words, &command.options})
        for (const ArgumentOutline& argument : *arguments) {
            std::vector<std::string> parts;
            if (!argument.names.empty())
                parts.push_back(R"(\fB)" + roff(join(argument.names, ", ")) + R"(\fR)");
            if (!argument.value.empty()) parts.push_back(R"(\fI)" + roff(argument.value) + R"(\fR)");
            written += fmt::format(".TP\n{}\n{}\n", join(parts, " "), roff(argument.help));
        }
    return written;
}

std::string roff_usage(const std::string& path, const CommandOutline& command) {
    return fmt::format("\\fB{}\\fR {}\n", roff(path), roff(command.usage));
}

// Notes that several subcommands share are shown once.
std::string roff_subcommands(const std::string& path, const CommandOutline& command) {
    std::string written;
    std::set<std::string> shown;
    for (const CommandOutline& below : command.commands) {
        written += ".SS " + roff(below.name) + "\n" + roff_usage(path + " " + below.name, below);
        written += roff_paragraphs(below.about) + roff_arguments(below);
        for (const std::string& paragraph : paragraphs_of(below.more))
            if (shown.insert(paragraph).second) written += roff_paragraph(paragraph);
    }
    return written;
}

std::string page_name(std::string path) {
    std::ranges::replace(path, ' ', '-');
    return path;
}

std::string man_page(const std::string& path, const CommandOutline& command, const std::string& commands,
                     const std::string& see_also, const std::string& source) {
    const std::string name = roff(page_name(path));
    std::string page = fmt::format(".TH {} 1 \"\" \"{}\"\n.nh\n.ad l\n", name, roff(source));
    const auto section = [&](std::string_view title, const std::string& text) {
        if (!text.empty()) page += fmt::format(".SH {}\n{}", title, text);
    };
    section("NAME", fmt::format("{} \\- {}\n", name, roff(command.summary)));
    section("SYNOPSIS", roff_usage(path, command));
    section("DESCRIPTION", roff_paragraphs(command.about));
    section("OPTIONS", roff_arguments(command));
    section("COMMANDS", commands);
    section("NOTES", roff_paragraphs(command.more));
    section("SEE ALSO", see_also + "\n");
    return page;
}

std::string page_reference(const std::string& path) {
    return fmt::format(R"(\fB{}\fR(1))", roff(page_name(path)));
}

}  // namespace

std::map<std::string, std::string> man_pages(const CommandOutline& program, std::string_view version) {
    const std::string source = fmt::format("{} {}", program.name, version);
    std::map<std::string, std::string> pages;
    std::string commands;
    std::vector<std::string> references;
    for (const CommandOutline& command : program.commands) {
        commands += fmt::format(".TP\n\\fB{}\\fR\n{}\n", roff(command.name), roff(command.summary));
        if (command.about.empty()) continue;
        const std::string path = program.name + " " + command.name;
        references.push_back(page_reference(path));
        pages[page_name(path) + ".1"] =
            man_page(path, command, roff_subcommands(path, command), page_reference(program.name), source);
    }
    pages[program.name + ".1"] = man_page(program.name, program, commands, join(references, ",\n"), source);
    return pages;
}

}  // namespace pgherd
