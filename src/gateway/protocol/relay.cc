#include "gateway/protocol/relay.h"

namespace pgherd::gateway {
namespace {

constexpr std::size_t kLongestExamined = std::size_t{64} * 1024;

// Notification, CommandComplete, Error, Notice, ParameterStatus and ReadyForQuery.
bool is_examined(char type) {
    return type == 'A' || type == 'C' || type == 'E' || type == 'N' || type == 'S' || type == 'Z';
}

Relay::Ending invalid_length(std::string_view sender) {
    return {
        Relay::Ending::Cause::violation,
        refuse(errcode::kProtocolViolation, "invalid message length from " + std::string(sender)).error()};
}

}  // namespace

void Relay::attach(std::uint32_t process) {
    if (process_ == 0) first_process_ = process;
    has_moved_ = process_ != 0;
    process_ = process;
    has_inserted_ = false;
    server_ = {};
    withheld_.clear();
    ending_.reset();
}

void Relay::report(const Parameters& parameters, std::string& to_client) {
    for (const auto& [name, value] : parameters) {
        const auto [known, is_new] = parameters_.try_emplace(name, value);
        if (!is_new && known->second == value) continue;
        known->second = value;
        to_client += Body().text(name).text(value).message('S');
    }
}

void Relay::note_missing_statement(const std::string& name) {
    statement_is_missing_ = true;
    if (!name.empty()) requests_.reserve_name(name);
}

void Relay::hold(bool wanted) {
    holding_ = wanted;
    passes_ = false;
}

// While responses are outstanding, it is not known whether they will leave a transaction open.
bool Relay::holds_client() const {
    return holding_ && !passes_ && client_.between_messages() && pipeline_.complete() &&
           !(pipeline_.idle() && in_transaction_);
}

bool Relay::idle() const {
    return pipeline_.idle() && !in_transaction_ && client_.between_messages() && server_.between_messages();
}

void Relay::from_client(std::string_view& input, std::string& to_server) {
    while (!ending_ && !holds_client()) {
        const std::optional<Piece> piece = client_.next(input);
        if (!piece) break;
        passes_ = false;
        if (piece->type == 'X') has_terminated_ = true;
        requests_.see(*piece);
        if (requests_.reveals_missing_statement())
            ending_ = {Ending::Cause::missing_state,
                       {.message = "an invalid prepared statement was not moved"}};
        else if (clues_.has_forbidden_word)
            ending_ = {Ending::Cause::missing_state, {.message = "the move has emptied the unlogged tables"}};
        else
            to_server.append(piece->header).append(piece->bytes);
    }
    if (client_.broken() && !ending_) ending_ = invalid_length("the client");
}

void Relay::from_server(std::string_view input, std::string& to_client) {
    while (!ending_) {
        const std::optional<Piece> piece = server_.next(input);
        if (!piece) break;
        if (piece->first()) withholds_ = is_examined(piece->type) && piece->size <= kLongestExamined;
        (withholds_ ? withheld_ : to_client).append(piece->header).append(piece->bytes);
        if (!piece->last) continue;
        if (withholds_) {
            examine(piece->type, withheld_);
            if (!ending_) to_client += withheld_;
            withheld_.clear();
            if (withheld_.capacity() > 1024) withheld_.shrink_to_fit();
        }
        if (!ending_) pipeline_.received(piece->type);
    }
    if (server_.broken() && !ending_) ending_ = invalid_length("the server");
    if (pipeline_.idle()) canceled_ = false;
}

void Relay::examine(char type, std::string& message) {
    Fields fields(std::string_view(message).substr(kHeaderSize));
    switch (type) {
        case 'A':
            if (has_moved_ && fields.int32() == process_)
                message = Body().int32(first_process_).bytes(fields.rest()).message('A');
            return;
        case 'C': return examine_completion(fields.text());
        case 'E': return examine_error(read_notice(fields.rest()));
        case 'N':
            if (read_notice(fields.rest()).routine == "SyncRepWaitForLSN") distrust_commit();
            return;
        case 'S': {
            const std::string name(fields.text());
            parameters_[name] = fields.text();
            return;
        }
        default:
            ++rounds_;
            in_transaction_ = fields.byte() != 'I';
            if (!in_transaction_ && canceled_ && clues_.hides_warnings) distrust_commit();
    }
}

void Relay::examine_error(const Notice& error) {
    canceled_ = false;
    const bool misses_statement =
        statement_is_missing_ && error.sqlstate == errcode::kInvalidSqlStatementName;
    const bool misses_sequence = has_moved_ && error.sqlstate == errcode::kObjectNotInPrerequisiteState &&
                                 (error.routine == "currval_oid" || error.routine == "lastval");
    if (error.fatal)
        ending_ = {Ending::Cause::server, error};
    else if (misses_statement || misses_sequence)
        ending_ = {Ending::Cause::missing_state, error};
}

void Relay::examine_completion(std::string_view tag) {
    if (tag.starts_with("INSERT") || tag.starts_with("SELECT")) has_inserted_ = tag.front() == 'I';
    if (tag == "DEALLOCATE ALL" || tag == "DISCARD ALL") requests_.release_names();
    if (tag == "LISTEN") has_listened_ = true;
    if (tag == "LOAD") clues_.unreadable_state = true;
    // The server's warning would be the only sign that the request has hit the wait for the standbys.
    if (canceled_ && clues_.hides_warnings && tag.starts_with("COMMIT")) distrust_commit();
}

void Relay::distrust_commit() {
    ending_ = {Ending::Cause::canceled_commit,
               {.sqlstate = std::string(errcode::kTransactionResolutionUnknown),
                .message = "terminating connection because a commit was canceled while it waited for "
                           "synchronous replication",
                .detail = "The transaction has committed on the primary, but might not have been replicated. "
                          "A failover could lose it.",
                .hint = "Check whether the transaction took effect before you repeat it."}};
}

}  // namespace pgherd::gateway
