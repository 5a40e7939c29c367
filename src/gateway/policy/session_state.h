// What is read back from an idle session, and how it is rebuilt on another server.
//
// The queries run as the client, under the client's settings. They therefore qualify what a search_path or a
// temporary table could hide, contain no backslash, and change nothing that the client could observe.
#pragma once

#include <expected>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/api/gateway_report.h"
#include "gateway/protocol/batch.h"
#include "gateway/protocol/pipeline.h"

namespace pgherd::gateway {

// Why a session cannot move.
struct Obstacle {
    api::SessionLoss loss;
    std::string detail = {};
};
// What the client is told.
Notice notice_of(const Obstacle& obstacle);

struct SessionState {
    struct Setting {
        std::string name;
        std::string value;
        bool own = false;  // the session has set it; others are set only where the new default differs
    };
    struct Statement {
        std::string name;
        std::string text;
        bool from_sql = false;  // made by PREPARE
        TypeList parameter_types = {};
        TypeList result_types = {};
    };

    std::vector<std::string> libraries;
    std::vector<Setting> settings;  // in the order in which they must be applied
    std::vector<Statement> statements;
    std::set<std::string> missing_statements;  // the names of those that cannot be prepared again
    std::vector<std::string> channels;
    std::string position;  // the session may have seen all WAL up to this LSN
};

Batch state_query(const std::set<std::string>& custom_names);
std::expected<SessionState, Obstacle> read_state(const Batch& answered, const UnnamedStatement& unnamed);

// The second round trip, if there are statements: their types as the client knows them.
Batch description_query(const SessionState& state);
std::optional<Obstacle> read_descriptions(const Batch& answered, SessionState& state);

Batch restoration(const SessionState& state);
// The new server has not come as far as the old one had: it is lagging, or commits were lost.
bool lacks_position(const Batch& answered);
// A driver's statement that the new server has refused is added to `state.missing_statements`.
std::optional<Obstacle> check_restoration(const Batch& answered, SessionState& state);

}  // namespace pgherd::gateway
