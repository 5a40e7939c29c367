#include "steward/import_plan/undo.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

constexpr auto kOwnedKinds = std::to_array<std::string_view>({"AGGREGATE",
                                                              "COLLATION",
                                                              "CONVERSION",
                                                              "DOMAIN",
                                                              "EVENT TRIGGER",
                                                              "FOREIGN DATA WRAPPER",
                                                              "FOREIGN TABLE",
                                                              "FUNCTION",
                                                              "MATERIALIZED VIEW",
                                                              "OPERATOR",
                                                              "OPERATOR CLASS",
                                                              "OPERATOR FAMILY",
                                                              "PROCEDURAL LANGUAGE",
                                                              "PROCEDURE",
                                                              "PUBLICATION",
                                                              "SEQUENCE",
                                                              "SERVER",
                                                              "STATISTICS",
                                                              "TABLE",
                                                              "TEXT SEARCH CONFIGURATION",
                                                              "TEXT SEARCH DICTIONARY",
                                                              "TYPE",
                                                              "VIEW"});

// The first place of `words` outside quoted identifiers.
std::size_t find_words(std::string_view sql, std::string_view words) {
    bool quoted = false;
    for (std::size_t at = 0; at < sql.size(); ++at) {
        if (!quoted && sql.substr(at).starts_with(words)) return at;
        quoted = quoted != (sql[at] == '"');
    }
    return std::string_view::npos;
}

bool replace_words(std::string& sql, std::string_view words, std::string_view others) {
    const std::size_t at = find_words(sql, words);
    if (at != std::string::npos) sql.replace(at, words.size(), others);
    return at != std::string::npos;
}

// pg_dump writes the steps from an object's default privileges to its present ones, so these lead back.
std::string reversed_privileges(std::string_view sql) {
    std::vector<std::string> steps;
    std::string grantor;  // the statement that has made it the session's user
    for (std::size_t end = 0; (end = find_words(sql, ";")) != std::string_view::npos;
         sql.remove_prefix(end + 1)) {
        std::string step(trim(sql.substr(0, end)));
        if (step.starts_with("SET ") || step.starts_with("RESET ")) {
            grantor = step.starts_with("SET ") ? step : "";
            continue;
        }
        replace_words(step, " WITH GRANT OPTION", "");
        if (replace_words(step, "GRANT ", "REVOKE ")) {
            replace_words(step, " TO ", " FROM ");
        } else {
            replace_words(step, "REVOKE ", "GRANT ");
            replace_words(step, " FROM ", " TO ");
        }
        steps.insert(steps.begin(), grantor.empty()
                                        ? step
                                        : fmt::format("{}; {}; RESET SESSION AUTHORIZATION", grantor, step));
    }
    return join(steps, "; ");
}

}  // namespace

std::string undo_statement(const ArchiveEntry& entry) {
    std::string sql = entry.create;
    if (entry.kind == "ACL" || entry.kind == "DEFAULT ACL") return reversed_privileges(sql);
    if (entry.kind == "COMMENT" || entry.kind == "SECURITY LABEL")
        return sql.substr(0, find_words(sql, " IS ")) + " IS NULL";
    if (entry.kind == "ROW SECURITY" && replace_words(sql, " ENABLE ROW", " DISABLE ROW")) return sql;
    // For a partition's copy of a trigger, there is only a state that differs from its parent's.
    if (entry.kind == "TRIGGER" && !trim(sql).starts_with("CREATE"))
        for (const char* state : {" DISABLE TRIGGER ", " ENABLE ALWAYS TRIGGER ", " ENABLE REPLICA TRIGGER "})
            if (replace_words(sql, state, " ENABLE TRIGGER ")) return sql;
    // The children have defaults of their own.
    if (entry.kind == "DEFAULT" && find_words(entry.drop, " TABLE ONLY ") == std::string::npos) {
        sql = entry.drop;
        replace_words(sql, " TABLE ", " TABLE ONLY ");
        return sql;
    }
    // A table keeps this identity when its index is dropped.
    if (const std::size_t at = sql.rfind(" REPLICA IDENTITY USING INDEX ");
        at != std::string::npos && (entry.kind == "INDEX" || entry.kind == "CONSTRAINT"))
        if (const std::size_t begin = sql.rfind("\nALTER TABLE ONLY ", at); begin != std::string::npos)
            return fmt::format("{}{} REPLICA IDENTITY DEFAULT", entry.drop, sql.substr(begin, at - begin));
    // A dump does not list all that a schema holds, such as the shell of an operator.
    if (entry.kind == "SCHEMA" && entry.drop.starts_with("DROP "))
        return entry.drop.substr(0, entry.drop.rfind(';')) + " CASCADE";
    return entry.drop;
}

std::string owner_statement(const ArchiveEntry& entry) {
    if (entry.owner.empty()) return {};
    const std::string owner = quote_identifier(entry.owner);
    if (entry.kind == "SCHEMA")
        return fmt::format("ALTER SCHEMA {} OWNER TO {}", quote_identifier(entry.tag), owner);
    if (std::ranges::count(kOwnedKinds, entry.kind) == 0 || !entry.drop.starts_with("DROP ")) return {};
    std::string object = entry.drop.substr(0, find_words(entry.drop, ";"));
    replace_words(object, " CASCADE", "");
    replace_words(object, "DROP ", "ALTER ");
    const std::string statement = fmt::format("{} OWNER TO {}", object, owner);
    if (entry.kind != "EVENT TRIGGER" && entry.kind != "FOREIGN DATA WRAPPER") return statement;
    // Only a managed service lets others than superusers own these. The comparison then names the owner.
    return "DO " + quote_literal(fmt::format("BEGIN {}; EXCEPTION WHEN insufficient_privilege THEN NULL; END",
                                             statement));
}

}  // namespace pgherd::importing
