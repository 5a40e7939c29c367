// A page of docs/reference whose tables list what the program has: keys, routes, events.
//
// The rows and their first cells come from the program. The remaining cells are descriptions, which are
// edited in the page and must not be empty. REWRITE=1 adds, updates and removes rows, and keeps the rest.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd {

// `path` is relative to the root of the repository. The caller is a test in src/WING/MODULE/tests.
inline std::filesystem::path in_repository(const std::string& path) {
    return std::filesystem::path(PGHERD_ROOT "/" + path).lexically_normal();
}

inline std::string repository_text(const std::string& path) {
    std::ostringstream text;
    text << std::ifstream(in_repository(path)).rdbuf();
    EXPECT_FALSE(text.str().empty()) << "cannot read " << path;
    return text.str();
}

inline constexpr std::string_view kLettersOfNames = "abcdefghijklmnopqrstuvwxyz0123456789_";

// The string literals of a source file that could be the name of a key.
inline std::set<std::string> quoted_names(const std::string& source) {
    std::set<std::string> names;
    for (const std::string& line : split(source, '\n')) {
        if (trim(line).starts_with("//")) continue;
        for (const std::string& piece : split(line, '"'))
            if (!piece.empty() && piece.find_first_not_of(kLettersOfNames) == std::string::npos)
                names.insert(piece);
    }
    return names;
}

inline std::string as_code(std::string_view text) {
    return "`" + std::string(text) + "`";
}

class ReferencePage {
  public:
    // The text of the first cell, and the generated cells that follow it.
    using Rows = std::map<std::string, std::vector<std::string>>;

    explicit ReferencePage(std::string path)
        : path_(std::move(path)), lines_(split(repository_text(path_), '\n')) {}

    // `rows` are the rows of all tables whose first column is called `column`, taken together.
    void update(std::string_view column, Rows rows) {
        for (const std::size_t at : rows_of(column)) {
            const auto found = rows.find(cells_of(lines_[at]).front());
            if (found == rows.end()) {
                lines_.erase(lines_.begin() + std::ptrdiff_t(at));
            } else {
                lines_[at] = line_of(*found, cells_of(lines_[at]));
                rows.erase(found);
            }
        }
        for (const auto& row : rows) insert(column, row);
    }

    // Fails unless the page is up to date, or writes it if REWRITE is set.
    void check() const {
        if (std::getenv("REWRITE")) std::ofstream(in_repository(path_)) << join(lines_, "\n");
        EXPECT_EQ(repository_text(path_), join(lines_, "\n")) << "run this test with REWRITE=1";
    }

  private:
    static std::vector<std::string> cells_of(const std::string& line) {
        std::vector<std::string> cells = split(line.substr(1, line.size() - 2), '|');
        for (std::string& cell : cells) cell = std::string(trim(cell));
        return cells;
    }

    std::string line_of(const Rows::value_type& row, std::vector<std::string> cells) const {
        cells.resize(std::max(cells.size(), 1 + row.second.size()));
        cells.front() = row.first;
        std::ranges::copy(row.second, cells.begin() + 1);
        EXPECT_EQ(std::ranges::count(cells, ""), 0) << "describe " << row.first << " in " << path_;
        return "| " + join(cells, " | ") + " |";
    }

    // Line numbers, the last one first, so that a line can be removed on the way.
    std::vector<std::size_t> rows_of(std::string_view column) const {
        std::vector<std::size_t> rows;
        bool inside = false;
        for (std::size_t at = 0; at < lines_.size(); ++at) {
            if (!lines_[at].starts_with('|')) inside = false;
            if (!lines_[at].starts_with("| ")) continue;
            if (inside) rows.push_back(at);
            inside = inside || cells_of(lines_[at]).front() == column;
        }
        std::ranges::reverse(rows);
        return rows;
    }

    // A new row goes after the last one of those that begin most like it.
    void insert(std::string_view column, const Rows::value_type& row) {
        const std::vector<std::size_t> rows = rows_of(column);
        ASSERT_FALSE(rows.empty()) << path_ << " has no table of " << column;
        const std::size_t nearest = std::ranges::max(rows, {}, [&](std::size_t at) {
            return std::ranges::mismatch(row.first, std::string_view(lines_[at]).substr(2)).in1;
        });
        const std::vector<std::string> empty(cells_of(lines_[nearest]).size());
        lines_.insert(lines_.begin() + std::ptrdiff_t(nearest) + 1, line_of(row, empty));
    }

    std::string path_;
    std::vector<std::string> lines_;
};

}  // namespace pgherd
