// What is read back from an idle session.
//
// The queries run as the client, under the client's settings. They therefore qualify what a search_path or a
// temporary table could hide, contain no backslash, and change nothing that the client could observe.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "gateway/policy/statement_trials.h"
#include "gateway/policy/stored_code.h"
#include "gateway/protocol/pipeline.h"

namespace pgherd::gateway {

struct SessionState {
    // Every parameter that can differ between two sessions on one server.
    struct Setting {
        enum class Source : std::uint8_t {
            server,   // its default or its configuration
            login,    // a default of the role or the database, or an option of the client
            session,  // SET
            custom,   // not known
        };
        std::string value;
        Source source = Source::server;
        bool operator==(const Setting&) const = default;
    };

    std::map<std::string, Setting> settings;
    std::string session_user;
    std::string role;
    bool may_call_set_config = true;
    std::vector<std::string> libraries;
    std::vector<Statement> statements;
    std::set<std::string> missing_statements;  // the names of those that cannot be prepared again
    std::set<std::string> channels;
    std::string position;  // the session may have seen all WAL up to this LSN
    // Two servers that share it have the same contents in their unlogged tables. Empty on a standby, and if
    // there are no such tables.
    std::string unlogged_epoch;
};

// The first round trip, which is repeated on the new server.
class StateQuery {
  public:
    StateQuery() = default;
    StateQuery(const StoredCode& code, const Clues& session);

    void append_to(Batch& batch) const;
    // It is at the end of the batch.
    static std::expected<SessionState, Obstacle> read(const Batch& answered);

  private:
    std::vector<std::string> parameters_;
};

// The second round trip finds the types of the statements, as the client knows them. It fails for one whose
// table is gone or has other columns by now. Prepared again, the latter would return rows that the client
// decodes by the old description.
StatementTrials begin_descriptions(SessionState& state, const UnnamedStatement& unnamed,
                                   std::vector<std::string> settings);
std::optional<Obstacle> take_descriptions(SessionState& state, const StatementTrials& finished);

}  // namespace pgherd::gateway
