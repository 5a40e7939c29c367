// Watches what a client sends, piece by piece, and tells the pipeline and the clues about it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "gateway/protocol/clues.h"
#include "gateway/protocol/framer.h"
#include "gateway/protocol/pipeline.h"

namespace pgherd::gateway {

class RequestWatch {
  public:
    // A longer unnamed statement is not remembered, and a longer Bind is not searched for names.
    static constexpr std::size_t kLongestKept = std::size_t{1024} * 1024;

    RequestWatch(Pipeline& pipeline, Clues& clues) : pipeline_(pipeline), clues_(clues) {}
    void see(const Piece& piece);

    // A statement of this name was lost in a move. Unless the client closes it, the server's answers would
    // differ when the client prepares that name again, or lists its statements.
    void reserve_name(const std::string& name) { reserved_names_.insert(name); }
    void release_names() { reserved_names_.clear(); }
    bool reveals_missing_statement() const { return reveals_missing_statement_; }

  private:
    std::size_t bytes_to_keep(char type) const;
    void end_parse(Fields fields);
    void end_bind(Fields fields);
    void end_close(Fields fields);
    void end_function_call(Fields fields);

    Pipeline& pipeline_;
    Clues& clues_;
    std::optional<SqlScanner> scanner_;
    std::string kept_;  // the beginning of the current message
    // For each prepared statement that has any, the parameters that are the name in a call of set_config().
    std::map<std::string, std::vector<std::size_t>, std::less<>> name_parameters_;
    std::set<std::string, std::less<>> reserved_names_;
    bool reveals_missing_statement_ = false;
};

}  // namespace pgherd::gateway
