#include "gateway/protocol/clues.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "gateway/protocol/sql_cursor.h"

namespace pgherd::gateway {
namespace {

constexpr std::size_t kLookahead = 4096;  // after a word; a call that is longer counts as computed
constexpr std::size_t kLongestWord = 63;
constexpr std::size_t kLongestParameterName = 256;

constexpr auto kFunctionsWithUnreadableState = std::to_array<std::string_view>(
    {"setseed", "dblink_connect", "dblink_connect_u", "pg_backup_start", "pg_start_backup",
     "pg_replication_origin_session_setup", "set_user", "set_user_u", "pgv_set", "pgv_insert"});

template <std::size_t kBits>
std::array<std::size_t, 3> filter_bits(const std::bitset<kBits>&, std::string_view word) {
    const std::size_t hash = std::hash<std::string_view>()(word);
    return {hash % kBits, hash / kBits % kBits, hash / kBits / kBits % kBits};
}

void insert(auto& filter, std::string_view word) {
    for (const std::size_t bit : filter_bits(filter, word)) filter[bit] = true;
}

bool may_contain(const auto& filter, std::string_view word) {
    return word.empty() ||
           std::ranges::all_of(filter_bits(filter, word), [&](std::size_t bit) { return filter[bit]; });
}

using WordBuffer = std::array<char, kLongestWord>;

// Advances `at` past the word that begins there.
std::string_view take_word(std::string_view text, std::size_t& at, WordBuffer& word) {
    std::size_t size = 0;
    for (; at < text.size() && is_word_character(text[at]); ++at) {
        const char c = static_cast<unsigned char>(text[at]) >= 0x80 ? '?' : text[at];
        if (size == word.size() || (c == '?' && size > 0 && word[size - 1] == c)) continue;
        word[size++] = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    }
    return {word.data(), size};
}

// `rest` follows the word DO.
bool begins_block(std::string_view rest) {
    SqlCursor cursor(rest);
    return cursor.take("$") || cursor.take("'") || cursor.take_word("e") || cursor.take_word("u") ||
           cursor.take_word("language");
}

bool is_call(std::string_view rest) {
    if (rest.starts_with('"')) rest.remove_prefix(1);
    return SqlCursor(rest).take("(");
}

SqlCursor at_arguments(std::string_view rest) {
    SqlCursor cursor(rest);
    cursor.take("\"");
    cursor.take("(");
    return cursor;
}

bool is_true(std::string_view argument) {
    return iequals(argument, "true") || iequals(argument, "'true'") || iequals(argument, "'t'");
}

// `rest` follows the word client_min_messages.
bool may_be_above_warning(std::string_view rest) {
    const std::string value = to_lower(rest.substr(0, std::min<std::size_t>(rest.find(';'), 32)));
    return std::ranges::any_of(std::array{"error", "fatal", "panic", "$"},
                               [&](const char* level) { return value.contains(level); });
}

}  // namespace

Words words_in(std::string_view text) {
    Words words;
    WordBuffer buffer;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (!is_word_character(text[at])) continue;
        const bool escaped = at > 0 && text[at - 1] == '\\';  // "\nname" in an escape string
        const std::string_view word = take_word(text, at, buffer);
        words.emplace(word);
        if (escaped && word.size() > 1) words.emplace(word.substr(1));
    }
    return words;
}

std::string word_for(std::string_view name) {
    std::string last;
    WordBuffer buffer;
    for (std::size_t at = 0; at < name.size(); ++at)
        if (is_word_character(name[at]))
            if (const std::string_view word = take_word(name, at, buffer); !is_digit(word.front()))
                last = word;
    return last;
}

void Clues::add_name(std::string_view name) {
    if (iequals(name, "seed")) unreadable_state = true;
    if (!name.contains('.')) return;
    if (names.size() < kMostNames && name.size() <= kLongestParameterName)
        names.insert(to_lower(name));
    else
        computed_name = true;
}

void Clues::add_word(std::string_view word) {
    insert(words_, word);
    if (forbidden && forbidden->contains(word)) has_forbidden_word = true;
}

void Clues::add_call(std::string_view word) {
    insert(calls_, word);
}

bool Clues::may_have_mentioned(std::string_view word) const {
    return may_contain(words_, word);
}

bool Clues::may_have_called(std::string_view word) const {
    return may_contain(calls_, word);
}

void SqlScanner::scan(std::string_view piece, bool last) {
    if (!last || !unscanned_.empty()) piece = unscanned_ += piece;
    if (last) {
        scan_words(piece, piece.size());
        unscanned_ = {};
        if (has_open_set_ && has_execute_) clues_->computed_name = true;
    } else if (piece.size() > 2 * kLookahead) {
        unscanned_.erase(0, scan_words(piece, piece.size() - kLookahead));
    }
}

// Examines the words that begin before `limit`, and returns how far it has come.
std::size_t SqlScanner::scan_words(std::string_view text, std::size_t limit) {
    std::size_t at = 0;
    while (at < limit) {
        const char first = text[at];
        if (!is_word_character(first)) {
            if (first == ';') in_update_ = false;
            begins_line_ = first == '\n' || (begins_line_ && is_sql_blank(first));
            if (first == '\\')
                ++at;  // "\nSET" in an escape string
            else if (!is_sql_blank(first))
                before_that_ = std::exchange(before_word_, first);
            ++at;
            continue;
        }
        WordBuffer buffer;
        const std::string_view word = take_word(text, at, buffer);
        if (!is_digit(first)) examine(word, text.substr(at, kLookahead));
        before_word_ = first;
        begins_line_ = false;
    }
    return std::min(at, text.size());
}

void SqlScanner::examine(std::string_view word, std::string_view rest) {
    clues_->add_word(word);
    if (word == "set") examine_set(rest);
    if (word == "load") examine_load(rest);
    if (word == "update" || word == "alter") in_update_ = true;
    if (word == "update" && before_word_ == '\'' && rest.starts_with(' ')) builds_update_ = true;
    if (word == "function" || word == "procedure" || (word == "do" && begins_block(rest))) procedural_ = true;
    if (word == "execute" && procedural_) {
        in_update_ = false, has_execute_ = true;
        SqlCursor command(rest);
        if (!command.take("'") || !command.take_word("set")) clues_->add_word(Clues::kDynamicSql);
    }
    if (word == "execute" || (word == "format" && previous_ == Word::runs_string))
        previous_ = Word::runs_string;
    else if (word == "begin" || word == "then" || word == "else" || word == "loop")
        previous_ = Word::opens_block;
    else
        previous_ = Word::other;
    if (word == "prepare" || word == "pg_prepared_statements") concerns_statements_ = true;
    if (word == "reset" && before_word_ == ';') clues_->add_name(SqlCursor(rest).take_name());
    if (word == "client_min_messages" && may_be_above_warning(rest)) clues_->hides_warnings = true;
    if (!is_call(rest)) return;
    clues_->add_call(word);
    if (word == "set_config") examine_set_config(rest);
    if (word == "current_setting")
        if (const auto name = at_arguments(rest).take_quoted_name()) clues_->add_name(*name);
    if (word == "currval" || word == "lastval") clues_->reads_sequences = true;
    if (std::ranges::count(kFunctionsWithUnreadableState, word) > 0) clues_->unreadable_state = true;
}

// Outside of procedural code, the command's tag shows it.
void SqlScanner::examine_load(std::string_view rest) {
    SqlCursor cursor(rest);
    const bool is_command = before_word_ == ';' || before_word_ == '$' || begins_line_ ||
                            previous_ == Word::opens_block || previous_ == Word::runs_string;
    if (procedural_ && is_command && (cursor.take("'") || cursor.take("%"))) clues_->unreadable_state = true;
}

void SqlScanner::examine_set(std::string_view rest) {
    if (rest.starts_with("\":")) return;  // a key in JSON
    SqlCursor cursor(rest);
    const bool local = !cursor.take_word("session") && cursor.take_word("local");
    const std::string name = cursor.take_name();
    const char next = cursor.peek();
    if (cursor.take("=") || cursor.take_word("to") || cursor.take_word("from")) {
        if (!in_update_ || name.contains('.')) clues_->add_name(name);
        return;
    }
    if (local || in_update_) return;
    // U&"…", or a comment that is longer than the lookahead
    if (next == '&' || (cursor.peek() == '\0' && rest.size() == kLookahead)) clues_->computed_name = true;
    const bool begins_a_string = std::string_view("'\"$;").contains(before_word_);
    const bool open = name.empty() || name.contains('.') || name.contains('$') || next == '\'' || next == '%';
    const bool is_appended = before_word_ == '\'' && before_that_ == '|';
    if (begins_a_string && open && !(is_appended && std::exchange(builds_update_, false)))
        has_open_set_ = true;
}

void SqlScanner::examine_set_config(std::string_view rest) {
    SqlCursor cursor = at_arguments(rest);
    const bool local = is_true(cursor.last_argument());
    const auto name = cursor.take_quoted_name();
    const auto parameter = name ? std::nullopt : cursor.take_parameter();
    const bool plain = cursor.take_end_of_argument();
    if (name && plain) return clues_->add_name(*name);
    if (parameter && plain && bound_ && !has_execute_ && name_parameters_.size() < Clues::kMostNames)
        name_parameters_.push_back(*parameter);
    else if (!local)
        clues_->computed_name = true;
}

bool begins_with_word(std::string_view sql, std::string_view word) {
    return SqlCursor(sql).take_word(word);
}

}  // namespace pgherd::gateway
