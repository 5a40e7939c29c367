// Looks through SQL text for session state that PostgreSQL cannot list.
//
// Custom parameters such as `app.tenant` can be read only by name, so their names are collected from SET,
// set_config() and current_setting(). This is no parser: it looks at words, also inside strings and comments,
// because DO blocks and function bodies are strings. It may therefore find too much, which at worst ends a
// session that could have been moved.
#pragma once

#include <bitset>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pgherd::gateway {

class Clues {
  public:
    static constexpr std::size_t kMostNames = 1000;

    std::set<std::string> names;    // of custom parameters, in lower case
    bool computed_name = false;     // a parameter may have been set whose name is not among them
    bool unreadable_state = false;  // such as the seed of random(), or a connection of dblink
    bool reads_sequences = false;   // currval() or lastval()
    bool hides_warnings = false;    // client_min_messages may be above WARNING

    void add_name(std::string_view name);
    void add_call(std::string_view word);
    // False only if no function of this name was called directly.
    bool may_have_called(std::string_view function) const;

  private:
    std::bitset<4096> calls_;  // a Bloom filter
};

// Scans one text, which may arrive in pieces of any size.
class SqlScanner {
  public:
    // `bound`: the values of $1, $2, … will be seen later, in Bind messages.
    SqlScanner(Clues& clues, bool bound) : clues_(&clues), bound_(bound) {}

    void scan(std::string_view piece, bool last);
    // The numbers of those parameters that are the name in a call of set_config().
    const std::vector<std::size_t>& name_parameters() const { return name_parameters_; }
    // It may prepare a statement with SQL, or list the prepared statements.
    bool concerns_statements() const { return concerns_statements_; }

  private:
    std::size_t scan_words(std::string_view text, std::size_t limit);
    void examine(std::string_view word, std::string_view rest);
    void examine_set(std::string_view rest);
    void examine_set_config(std::string_view rest);

    Clues* clues_;
    bool bound_;
    std::string unscanned_;
    char before_word_ = ';';     // the last character that is not blank
    bool in_update_ = false;     // SET is a clause here, not a command
    bool has_execute_ = false;   // the text runs dynamic SQL …
    bool has_open_set_ = false;  // … and has a SET whose name is not written out
    bool concerns_statements_ = false;
    std::vector<std::size_t> name_parameters_;
};

// Whether the first word after blanks and comments is this one, in any case.
bool begins_with_word(std::string_view sql, std::string_view word);

}  // namespace pgherd::gateway
