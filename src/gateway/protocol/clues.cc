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
    for (auto at = text.begin(); (at = std::find_if(at, text.end(), is_word_character)) != text.end();) {
        const bool escaped = at != text.begin() && at[-1] == '\\';  // "\nname" in an escape string
        const auto end = std::find_if_not(at, text.end(), is_word_character);
        const std::string_view word(std::exchange(at, end), end);
        words.insert(to_lower(word.substr(0, kLongestWord)));
        if (escaped) words.insert(to_lower(word.substr(1, kLongestWord)));
    }
    return words;
}

std::string word_for(std::string_view name) {
    const auto end = std::find_if(name.rbegin(), name.rend(), is_word_character);
    const std::string_view word(std::find_if_not(end, name.rend(), is_word_character).base(), end.base());
    const bool is_ascii = std::ranges::none_of(word, [](unsigned char c) { return c >= 0x80; });
    return is_ascii && !word.empty() && !is_digit(word.front()) ? to_lower(word) : "";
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
        if (open_sets_ > open_updates_ && has_execute_) clues_->computed_name = true;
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
            if (first == ';') in_update_ = false, open_updates_ += std::exchange(update_lacks_set_, false);
            begins_line_ = first == '\n' || (begins_line_ && is_sql_blank(first));
            if (first == '\\')
                ++at;  // "\nSET" in an escape string
            else if (!is_sql_blank(first))
                before_word_ = first;
            ++at;
            continue;
        }
        std::array<char, kLongestWord> word;
        std::size_t size = 0;
        for (; at < text.size() && is_word_character(text[at]); ++at)
            if (const char c = text[at]; size < word.size())
                word[size++] = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
        if (!is_digit(first)) examine({word.data(), size}, text.substr(at, kLookahead));
        before_word_ = first;
        begins_line_ = false;
    }
    return std::min(at, text.size());
}

void SqlScanner::examine(std::string_view word, std::string_view rest) {
    clues_->add_word(word);
    if (word == "set") examine_set(rest);
    if (word == "load") examine_load(rest);
    if (word == "update" || word == "alter") {
        in_update_ = true;
        const bool begins = before_word_ == '\'' || before_word_ == '$' || previous_ == Word::do_;
        if (begins && rest.starts_with(' ')) update_lacks_set_ = true;
    }
    if (word == "function" || word == "procedure" || (word == "do" && begins_block(rest))) procedural_ = true;
    if (word == "execute" && procedural_) {
        in_update_ = false, has_execute_ = true;
        SqlCursor command(rest);
        if (!command.take("'") || !command.take_word("set")) clues_->add_word(Clues::kDynamicSql);
    }
    previous_ = word == "begin" || word == "then" || word == "else" || word == "loop" ? Word::opens_block
                : word == "execute" || (word == "format" && previous_ == Word::runs_string)
                    ? Word::runs_string
                : word == "do" ? Word::do_
                               : Word::other;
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
    update_lacks_set_ = false;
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
    if (!begins_a_string || !open) return;
    if (previous_ == Word::runs_string && has_execute_) clues_->computed_name = true;
    ++open_sets_;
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
