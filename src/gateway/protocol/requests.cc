#include "gateway/protocol/requests.h"

#include <algorithm>

namespace pgherd::gateway {
namespace {

constexpr std::size_t kNameAndMore = 128;
constexpr std::size_t kMostStatementsWithNames = 64;
constexpr std::uint32_t kSetConfigOid = 2078;
constexpr std::uint32_t kSetseedOid = 1599;

}  // namespace

void RequestWatch::see(const Piece& piece) {
    if (piece.type == 'd') return;  // CopyData
    if (piece.type == 'Q' || piece.type == 'P') {
        using Text = SqlScanner::Text;
        if (piece.first()) scanner_.emplace(clues_, piece.type == 'P' ? Text::prepared : Text::query);
        scanner_->scan(piece.bytes, piece.last);
        if (scanner_->concerns_statements() && !reserved_names_.empty()) reveals_missing_statement_ = true;
    }
    std::string_view body = piece.bytes;
    if (!piece.first() || !piece.last)
        body = kept_ += piece.bytes.substr(0, bytes_to_keep(piece.type) - kept_.size());
    if (!piece.last) return;
    switch (piece.type) {
        case 'P': end_parse(Fields(body)); break;
        case 'B': end_bind(Fields(body)); break;
        case 'C': end_close(Fields(body)); break;
        case 'F': end_function_call(Fields(body)); break;
        default: pipeline_.sent(piece.type);
    }
    if (!kept_.empty()) std::string().swap(kept_);
}

std::size_t RequestWatch::bytes_to_keep(char type) const {
    return type == 'P' || (type == 'B' && !name_parameters_.empty()) ? kLongestKept : kNameAndMore;
}

void RequestWatch::end_parse(Fields fields) {
    const std::string_view name = fields.text(), text = fields.text();
    if (reserved_names_.contains(name)) reveals_missing_statement_ = true;
    // The earlier entry of this name stays, because this Parse may fail or be skipped.
    if (const auto& numbers = scanner_->name_parameters(); !numbers.empty()) {
        if (name_parameters_.size() < kMostStatementsWithNames)
            name_parameters_.insert_or_assign(std::string(name), numbers);
        else
            clues_.computed_name = true;
    } else if (name.empty() && pipeline_.idle()) {
        name_parameters_.erase("");
    }
    using State = UnnamedStatement::State;
    if (!name.empty()) return pipeline_.sent('P');
    pipeline_.sent_unnamed_parse({fields.ok() ? State::known : State::unknown, std::string(text)});
}

void RequestWatch::end_bind(Fields fields) {
    pipeline_.sent('B');
    fields.text();  // the portal
    const auto found = name_parameters_.find(fields.text());
    if (found == name_parameters_.end()) return;
    fields.bytes(std::size_t{2} * fields.int16());  // text is the same in both formats
    const std::vector<std::size_t>& numbers = found->second;
    const std::size_t count = std::min<std::size_t>(fields.int16(), std::ranges::max(numbers));
    for (std::size_t number = 1; number <= count; ++number)
        if (const std::string_view value = fields.value(); std::ranges::count(numbers, number) > 0)
            clues_.add_name(value);
    if (!fields.ok()) clues_.computed_name = true;
}

void RequestWatch::end_close(Fields fields) {
    const bool statement = fields.byte() == 'S';
    const std::string_view name = fields.text();
    if (statement) reserved_names_.erase(std::string(name));
    if (statement && pipeline_.idle()) name_parameters_.erase(std::string(name));
    if (statement && name.empty() && fields.ok())
        pipeline_.sent_unnamed_close();
    else
        pipeline_.sent('C');
}

void RequestWatch::end_function_call(Fields fields) {
    pipeline_.sent('F');
    const std::uint32_t function = fields.int32();
    if (function == kSetConfigOid) clues_.computed_name = true;
    if (function == kSetseedOid) clues_.unreadable_state = true;
}

}  // namespace pgherd::gateway
