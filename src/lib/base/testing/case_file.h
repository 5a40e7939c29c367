// Cases that stand in a text file:
//
//     case WHAT IT IS ABOUT
//     what is given
//     ----
//     what is expected
//
// Anything else that is given stands between further lines `----`. Text before the first case explains the
// file. With REWRITE=1 in the environment the file gets the answers instead of being compared with them; read
// the difference before you commit it.
#pragma once

#include <cstdlib>
#include <fstream>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace pgherd::testing {

struct Case {
    std::string title;
    std::vector<std::string> given;  // the parts, each of whole lines
    std::string expected;
};

inline std::vector<Case> read_cases(const std::string& path, std::string& head) {
    std::ifstream file(path);
    std::vector<Case> cases;
    std::string* part = &head;
    std::string blank;  // lines that count only if the part goes on
    for (std::string line; std::getline(file, line);) {
        if (line.starts_with("case ")) {
            cases.push_back({line.substr(5), {""}, ""});
            part = &cases.back().given.back();
        } else if (line == "----") {
            part = &cases.back().given.emplace_back();
        } else if (line.empty()) {
            blank += "\n";
            continue;
        } else {
            *part += std::exchange(blank, "") + line + "\n";
        }
        blank.clear();
    }
    for (Case& each : cases) {
        each.expected = std::move(each.given.back());
        each.given.pop_back();
    }
    return cases;
}

inline std::vector<Case> read_cases(const std::string& path) {
    std::string head;
    return read_cases(path, head);
}

// `answer` says what comes of a case. Its text is compared without the line end.
inline void check_cases(const std::string& path, const std::function<std::string(const Case&)>& answer) {
    std::string whole;
    const std::vector<Case> cases = read_cases(path, whole);
    EXPECT_FALSE(cases.empty()) << path;
    const bool rewrite = std::getenv("REWRITE") != nullptr;
    for (const Case& each : cases) {
        SCOPED_TRACE(path + ": case " + each.title);
        std::string text = answer(each);
        if (!text.ends_with('\n')) text += '\n';
        if (!rewrite) EXPECT_EQ(text, each.expected);
        whole += (whole.empty() ? "case " : "\ncase ") + each.title + "\n";
        for (const std::string& part : each.given) whole += part + "----\n";
        whole += text;
    }
    if (rewrite) std::ofstream(path) << whole;
}

}  // namespace pgherd::testing
