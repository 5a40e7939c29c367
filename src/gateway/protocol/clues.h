// Looks through SQL text for session state that PostgreSQL cannot list.
//
// Custom parameters such as `app.tenant` can be read only by name, so their names are collected from SET,
// set_config() and current_setting(). This is no parser: it looks at words, also inside strings and comments,
// because DO blocks and function bodies are strings. It may therefore find too much, which at worst ends a
// session that could have been moved. The same holds for the tables and functions that a session has used.
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pgherd::gateway {

// In lower case, and cut to the length of an identifier. A "?" stands for other characters than ASCII, whose
// bytes depend on the encoding.
using Words = std::set<std::string, std::less<>>;
Words words_in(std::string_view text);
// The word by which SQL text mentions an object of this name. Empty if the name has none, which stands for
// any.
std::string word_for(std::string_view name);

class Clues {
  public:
    static constexpr std::size_t kMostNames = 1000;
    // Counts as a word of any text that runs dynamic SQL.
    static constexpr std::string_view kDynamicSql = "dynamic sql";

    std::set<std::string> names;    // of custom parameters, in lower case
    bool computed_name = false;     // a parameter may have been set whose name is not among them
    bool unreadable_state = false;  // such as the seed of random(), or a connection of dblink
    bool reads_sequences = false;   // currval() or lastval()
    bool hides_warnings = false;    // client_min_messages may be above WARNING
    std::shared_ptr<const Words> forbidden;
    bool has_forbidden_word = false;

    void add_name(std::string_view name);
    void add_word(std::string_view word);
    void add_call(std::string_view word);
    // Both take the result of word_for(), and may err towards true.
    bool may_have_mentioned(std::string_view word) const;
    bool may_have_called(std::string_view word) const;

  private:
    // Bloom filters
    std::bitset<32768> words_;
    std::bitset<4096> calls_;
};

// Scans one text, which may arrive in pieces of any size.
class SqlScanner {
  public:
    enum class Text : std::uint8_t {
        query,
        prepared,  // the values of $1, $2, … will be seen later, in Bind messages
        body,      // of a function
    };
    SqlScanner(Clues& clues, Text text)
        : clues_(&clues), bound_(text == Text::prepared), procedural_(text == Text::body) {}

    void scan(std::string_view piece, bool last);
    // The numbers of those parameters that are the name in a call of set_config().
    const std::vector<std::size_t>& name_parameters() const { return name_parameters_; }
    // It may prepare a statement with SQL, or list the prepared statements.
    bool concerns_statements() const { return concerns_statements_; }

  private:
    enum class Word : std::uint8_t { other, opens_block, runs_string };

    std::size_t scan_words(std::string_view text, std::size_t limit);
    void examine(std::string_view word, std::string_view rest);
    void examine_load(std::string_view rest);
    void examine_set(std::string_view rest);
    void examine_set_config(std::string_view rest);

    Clues* clues_;
    bool bound_;
    bool procedural_;  // the text has a DO block or the body of a function
    std::string unscanned_;
    char before_word_ = ';';  // the last character that is not blank …
    char before_that_ = ';';  // … and the one before it
    bool begins_line_ = true;
    Word previous_ = Word::other;
    bool in_update_ = false;      // SET is a clause here, not a command
    bool builds_update_ = false;  // a string has begun an UPDATE, and its SET may be appended later
    bool has_execute_ = false;    // procedural code runs dynamic SQL …
    bool has_open_set_ = false;   // … and has a SET whose name is not written out
    bool concerns_statements_ = false;
    std::vector<std::size_t> name_parameters_;
};

// Whether the first word after blanks and comments is this one, in any case.
bool begins_with_word(std::string_view sql, std::string_view word);

}  // namespace pgherd::gateway
