#include "gateway/protocol/clues.h"

#include <algorithm>
#include <array>
#include <functional>

#include "gateway/protocol/sql_cursor.h"

namespace pgherd::gateway {
namespace {

constexpr std::size_t kLookahead = 4096;  // after a word; a call that is longer counts as computed
constexpr std::size_t kLongestWord = 63;
constexpr std::size_t kLongestParameterName = 256;

constexpr auto kFunctionsWithUnreadableState = std::to_array<std::string_view>(
    {"setseed", "dblink_connect", "dblink_connect_u", "pg_backup_start", "pg_start_backup",
     "pg_replication_origin_session_setup", "set_user", "set_user_u", "pgv_set", "pgv_insert"});

std::array<std::size_t, 2> filter_bits(std::string_view word, std::size_t bits) {
    const std::size_t hash = std::hash<std::string_view>()(word);
    return {hash % bits, hash / bits % bits};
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

void Clues::add_name(std::string_view name) {
    if (iequals(name, "seed")) unreadable_state = true;
    if (!name.contains('.')) return;
    if (names.size() < kMostNames && name.size() <= kLongestParameterName)
        names.insert(to_lower(name));
    else
        computed_name = true;
}

void Clues::add_call(std::string_view word) {
    for (const std::size_t bit : filter_bits(word, calls_.size())) calls_.set(bit);
}

bool Clues::may_have_called(std::string_view function) const {
    const auto last_word = std::find_if_not(function.rbegin(), function.rend(), is_word_character).base();
    const std::string word = to_lower({last_word, function.end()});
    return word.empty() || std::ranges::all_of(filter_bits(word, calls_.size()),
                                               [&](std::size_t bit) { return calls_[bit]; });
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
    }
    return std::min(at, text.size());
}

void SqlScanner::examine(std::string_view word, std::string_view rest) {
    if (word == "set") return examine_set(rest);
    if (word == "update" || word == "alter") in_update_ = true;
    if (word == "execute") in_update_ = false, has_execute_ = true;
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

void SqlScanner::examine_set(std::string_view rest) {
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
    if (begins_a_string && open) has_open_set_ = true;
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
