#include "gateway/policy/stored_code.h"

#include <ranges>
#include <vector>

#include <fmt/format.h>

namespace pgherd::gateway {
namespace {

// All queries give rows of a kind, a name and a text. Objects from OID 16384 on are the users'. The classes
// 1255, 1259 and 2615 are pg_proc, pg_class and pg_namespace, and function 2078 is set_config().

// Languages 12 and 13 are `internal` and `c`.
constexpr std::string_view kFunctions = R"(SELECT 'function', proname::pg_catalog.text,
 pg_catalog.concat('SET ' || pg_catalog.array_to_string(proconfig, ';SET ') || ';', pg_catalog.pg_get_expr(proargdefaults, 0) || ';',
  CASE WHEN prosqlbody IS NULL THEN prosrc ELSE pg_catalog.pg_get_function_sqlbody(oid) END)
 FROM pg_catalog.pg_proc WHERE oid >= 16384 AND prolang NOT IN (12, 13))";
// This is slower, since it includes the functions in C.
constexpr std::string_view kFunctionsWithoutPgProc =
    R"(SELECT 'function', objid::pg_catalog.regproc::pg_catalog.text,
 pg_catalog.pg_get_functiondef(objid) FROM pg_catalog.pg_depend WHERE classid = 1255 AND objid >= 16384 AND refclassid = 2615
 AND objid NOT IN (SELECT aggfnoid::pg_catalog.oid FROM pg_catalog.pg_aggregate))";

constexpr std::string_view kSuspectsQuery = R"(SELECT * FROM ({}
 UNION ALL SELECT 'other', 'policy ' || polname, pg_catalog.concat(pg_catalog.pg_get_expr(polqual, polrelid), ';',
  pg_catalog.pg_get_expr(polwithcheck, polrelid)) FROM pg_catalog.pg_policy
 UNION ALL SELECT 'other', 'a rule or view', pg_catalog.pg_get_ruledef(oid) FROM pg_catalog.pg_rewrite
  WHERE oid >= 16384 AND ev_action::pg_catalog.text LIKE '%:funcid 2078 %'
 UNION ALL SELECT 'other', 'a column default', pg_catalog.pg_get_expr(adbin, adrelid) FROM pg_catalog.pg_attrdef
  WHERE adbin::pg_catalog.text LIKE '%:funcid 2078 %'
 UNION ALL SELECT 'other', 'constraint ' || conname, pg_catalog.pg_get_constraintdef(oid) FROM pg_catalog.pg_constraint
  WHERE conbin::pg_catalog.text LIKE '%:funcid 2078 %'
) code (kind, name, body) WHERE body ~* 'set|load|dblink_connect|pg_backup_start|pg_start_backup|pgv_'
UNION ALL SELECT 'unlogged', relname, '' FROM pg_catalog.pg_class WHERE relpersistence = 'u' AND relkind IN ('r', 'S'))";

// The text of a row that is no function's body is the name of one object that the row's object uses.
constexpr std::string_view kUsesQuery = R"({}
UNION ALL SELECT DISTINCT CASE WHEN classid = 1255 THEN 'caller' WHEN relation IS NULL THEN 'other' ELSE 'relation' END,
 CASE WHEN classid = 1255 THEN objid::pg_catalog.regproc::pg_catalog.text ELSE relation::pg_catalog.regclass::pg_catalog.text END,
 CASE WHEN refclassid = 1255 THEN refobjid::pg_catalog.regproc::pg_catalog.text ELSE refobjid::pg_catalog.regclass::pg_catalog.text END
 FROM pg_catalog.pg_depend LEFT JOIN (
  SELECT tableoid, oid, ev_class FROM pg_catalog.pg_rewrite UNION ALL SELECT tableoid, oid, tgrelid FROM pg_catalog.pg_trigger
  UNION ALL SELECT tableoid, oid, adrelid FROM pg_catalog.pg_attrdef UNION ALL SELECT tableoid, oid, polrelid FROM pg_catalog.pg_policy
  UNION ALL SELECT tableoid, oid, conrelid FROM pg_catalog.pg_constraint WHERE contype = 'c' AND conrelid <> 0
 ) part (class, id, relation) ON class = classid AND id = objid
 WHERE refobjid >= 16384 AND (refclassid = 1255 OR refclassid = 1259 AND deptype = 'n' AND relation <> refobjid)
UNION ALL SELECT 'relation', inhparent::pg_catalog.regclass::pg_catalog.text, inhrelid::pg_catalog.regclass::pg_catalog.text
 FROM pg_catalog.pg_inherits)";

struct User {
    std::string name;  // empty for an operator, a cast and the like
    bool is_function = false;
};
using Users = std::multimap<std::string, User, std::less<>>;  // by the word for what they use

// Adds all that leads to the objects, directly or not. `follows` may refuse a step.
void add_users(std::map<std::string, std::string>& objects, const Users& users, const auto& follows) {
    const auto words = std::views::keys(objects);
    std::vector<std::string> unvisited(words.begin(), words.end());
    while (!unvisited.empty()) {
        const std::string word = std::move(unvisited.back());
        unvisited.pop_back();
        for (auto [at, end] = users.equal_range(word); at != end; ++at)
            if (const User& user = at->second;
                follows(user, word) && objects.try_emplace(word_for(user.name), user.name).second)
                unvisited.push_back(word_for(user.name));
    }
}

// The client's encoding is not known here.
std::string mention(std::string_view kind, std::string name) {
    std::ranges::replace_if(name, [](unsigned char c) { return c >= 0x80; }, '?');
    return fmt::format("see {}\"{}\"", kind, name);
}

}  // namespace

// The timeout is shorter than kReadBackTime in session_read.cc, after which the gateway closes the
// connection. The code may contain characters that the client's encoding lacks.
std::optional<Batch> StoredCode::next_query(std::vector<std::string> settings) const {
    if (stage_ == Stage::complete) return std::nullopt;
    const std::string_view functions = may_read_pg_proc_ ? kFunctions : kFunctionsWithoutPgProc;
    settings.insert(settings.end(), {"statement_timeout = '8s'", "client_encoding = SQL_ASCII", "jit = off"});
    return Batch().begin(settings).query(stage_ == Stage::suspects ? fmt::format(kSuspectsQuery, functions)
                                                                   : fmt::format(kUsesQuery, functions));
}

std::expected<void, Obstacle> StoredCode::take(const Batch& answered) {
    const Batch::Step& step = answered.steps().front();
    if (step.error) {
        if (step.error->sqlstate == errcode::kInsufficientPrivilege &&
            std::exchange(may_read_pg_proc_, false))
            return {};
        return std::unexpected(Obstacle{api::SessionLoss::unreadable_state, step.error->message});
    }
    if (std::ranges::any_of(step.rows, [](const Batch::Row& row) { return row.size() != 3; }))
        return std::unexpected(Obstacle{api::SessionLoss::unreadable_state});
    stage_ == Stage::suspects ? take_suspects(step.rows) : take_uses(step.rows);
    const bool needs_uses = stage_ == Stage::suspects && !(suspects_.empty() && unlogged_.empty());
    stage_ = needs_uses ? Stage::uses : Stage::complete;
    return {};
}

void StoredCode::take_suspects(const std::vector<Batch::Row>& rows) {
    for (const Batch::Row& row : rows) {
        const std::string &kind = row[0], &name = row[1];
        if (kind == "unlogged") unlogged_.emplace(word_for(name), name);
        Clues clues;
        SqlScanner(clues, SqlScanner::Text::body).scan(row[2], true);
        names_.merge(clues.names);
        if (!clues.computed_name && !clues.unreadable_state) continue;
        if (clues.computed_name) loss_ = api::SessionLoss::computed_setting;
        if (kind == "function")
            suspects_.emplace(word_for(name), name);
        else
            for_all_ = {loss_, "see " + name};
    }
}

void StoredCode::take_uses(const std::vector<Batch::Row>& rows) {
    Users users;
    for (const Batch::Row& row : rows) {
        const std::string &kind = row[0], &name = row[1], &text = row[2];
        if (kind != "function") {
            users.emplace(word_for(text), User{name, kind == "caller"});
            continue;
        }
        for (const std::string& word : words_in(text))
            users.emplace(word == "execute" ? Clues::kDynamicSql : word, User{name, true});
    }
    add_users(suspects_, users, [this](const User& user, const std::string& word) {
        if (!user.is_function) for_all_ = {loss_, mention("function ", suspects_.at(word))};
        return user.is_function;
    });
    if (unlogged_.empty()) return;
    unlogged_.emplace(Clues::kDynamicSql, "EXECUTE");
    add_users(unlogged_, users, [](const User& user, const std::string&) { return !user.name.empty(); });
    const auto words = std::views::keys(unlogged_);
    unlogged_words_ = std::make_shared<const Words>(words.begin(), words.end());
}

std::optional<Obstacle> StoredCode::obstacle_for(const Clues& session) const {
    if (session.computed_name) return Obstacle{api::SessionLoss::computed_setting};
    if (session.unreadable_state) return Obstacle{api::SessionLoss::unreadable_state};
    for (const auto& [word, name] : suspects_)
        if (session.may_have_called(word)) return Obstacle{loss_, mention("function ", name)};
    return for_all_;
}

std::optional<Obstacle> StoredCode::unlogged_use(const Clues& session) const {
    for (const auto& [word, name] : unlogged_)
        if (session.may_have_mentioned(word))
            return Obstacle{api::SessionLoss::unlogged_table, mention("", name)};
    return std::nullopt;
}

}  // namespace pgherd::gateway
