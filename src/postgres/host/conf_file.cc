#include "postgres/host/conf_file.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::postgres {

namespace {

constexpr int kDeepestInclude = 10;  // as in PostgreSQL

// `rest` begins behind a backslash, and loses what belongs to the escape.
char take_escaped(std::string_view& rest) {
    constexpr std::string_view kLetters = "bfnrt", kMeanings = "\b\f\n\r\t";
    const std::size_t digits = std::min({rest.find_first_not_of("01234567"), rest.size(), std::size_t{3}});
    int code = 0;
    for (const char digit : rest.substr(0, digits)) code = code * 8 + (digit - '0');
    const char first = rest.front();
    rest.remove_prefix(std::max(digits, std::size_t{1}));
    if (digits > 0) return static_cast<char>(code);
    return kLetters.contains(first) ? kMeanings[kLetters.find(first)] : first;
}

// `rest` begins behind the opening quote.
std::string quoted_value(std::string_view rest) {
    std::string value;
    while (!rest.empty() && (!rest.starts_with('\'') || rest.starts_with("''"))) {
        const char first = rest.front();
        rest.remove_prefix(first == '\'' ? 2 : 1);
        value += first == '\\' && !rest.empty() ? take_escaped(rest) : first;
    }
    return value;
}

Result<std::vector<std::string>> conf_files_in(const std::string& directory) {
    std::vector<std::string> files;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
        const std::string name = entry->path().filename();
        std::error_code ignored;
        if (name.ends_with(".conf") && !name.starts_with('.') && !entry->is_directory(ignored))
            files.push_back(entry->path());
    }
    if (error) return fail(fmt::format("cannot read {}: {}", directory, error.message()));
    std::ranges::sort(files);
    return files;
}

}  // namespace

std::optional<ConfLine> parse_conf_line(std::string_view line) {
    line = trim(line);
    const std::string_view name = line.substr(0, line.find_first_of("= \t'#"));
    if (name.empty()) return std::nullopt;
    std::string_view rest = trim(line.substr(name.size()));
    if (rest.starts_with('=')) rest = trim(rest.substr(1));
    return ConfLine{to_lower(name), rest.starts_with('\'')
                                        ? quoted_value(rest.substr(1))
                                        : std::string(rest.substr(0, rest.find_first_of(" \t#")))};
}

void ConfFiles::read(const std::string& path, int depth) {
    const auto text = depth > kDeepestInclude ? fail(path + " exceeds the maximum nesting depth of includes")
                                              : read_file(path);
    if (!text) return faults.push_back(text.error().message);
    int number = 0;
    for (const std::string& whole : split(*text, '\n')) {
        ++number;
        auto line = parse_conf_line(whole);
        if (!line) continue;
        const std::string other = std::filesystem::path(path).parent_path() / line->value;
        const std::size_t known_faults = faults.size();
        std::error_code ignored;
        if (line->name == "include_dir") {
            const auto files = conf_files_in(other);
            if (!files) faults.push_back(files.error().message);
            for (const std::string& file : files.value_or(std::vector<std::string>()))
                if (faults.size() == known_faults) read(file, depth + 1);
        } else if (line->name == "include" || line->name == "include_if_exists") {
            if (line->name == "include" || std::filesystem::exists(other, ignored)) read(other, depth + 1);
        } else {
            settings[line->name] = {std::move(line->value), fmt::format("{}:{}", path, number)};
        }
        // Files that include each other would be read again for each of their lines.
        if (depth > 0 && faults.size() > known_faults) return;
    }
}

std::vector<std::string> directories_in(std::string_view list) {
    std::vector<std::string> entries(1);
    bool quoted = false;
    for (const char c : list) {
        if (c == '"') quoted = !quoted;
        if (c == ',' && !quoted)
            entries.emplace_back();
        else
            entries.back() += c;
    }
    for (std::string& entry : entries) {
        entry = std::string(trim(entry));
        if (entry.size() < 2 || !entry.starts_with('"')) continue;
        entry = entry.substr(1, entry.size() - 2);
        for (auto at = entry.find("\"\""); at != std::string::npos; at = entry.find("\"\"", at + 1))
            entry.erase(at, 1);
    }
    return entries;
}

}  // namespace pgherd::postgres
