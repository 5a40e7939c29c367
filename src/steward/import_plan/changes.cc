#include "steward/import_plan/changes.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/byte_reader.h"

namespace pgherd::importing {
namespace {

struct Value {
    std::optional<std::string_view> text;  // none = NULL
    bool unchanged = false;                // and too large to be sent again
};
using Tuple = std::vector<Value>;

class MessageReader : public ByteReader {
  public:
    using ByteReader::ByteReader;

    char letter() { return static_cast<char>(number(1)); }
    std::uint32_t id() { return static_cast<std::uint32_t>(number(4)); }
    Tuple tuple() {
        Tuple values(number(2));
        for (Value& value : values) {
            const char kind = letter();
            if (kind == 't') value.text = take(number(4));
            value.unchanged = kind == 'u';
        }
        return values;
    }
};

// A column that the copy lacks is named all the same, and the server then refuses the statement.
class StatementWriter {
  public:
    StatementWriter(std::uint32_t table, const ChangeReader::Relation& relation)
        : relation_(relation), name_(relation.target.name), statement_{.table = table} {}

    RowStatement insert(const Tuple& row) {
        if (row.empty()) return finish(fmt::format("INSERT INTO {} DEFAULT VALUES", name_), false);
        return finish(fmt::format("{} VALUES ({})", insert_into(), values_of(row)), false);
    }

    RowStatement remove(const Tuple& old) {
        return finish(fmt::format("DELETE FROM ONLY {} WHERE {}", name_, condition(old)), true);
    }

    // `old` is empty if the key has not changed.
    RowStatement update(const Tuple& old, const Tuple& row) {
        const std::string where = condition(old.empty() ? row : old);
        std::vector<std::size_t> changed;
        for (std::size_t at = 0; at < row.size(); ++at) {
            const bool same_key = relation_.columns[at].key && (old.empty() || old[at].text == row[at].text);
            if (!row[at].unchanged && !same_key) changed.push_back(at);
        }
        if (changed.empty()) return finish(fmt::format("SELECT FROM ONLY {} WHERE {}", name_, where), true);
        // No UPDATE can give a value to such a column.
        if (std::ranges::any_of(changed, [this](std::size_t at) { return column(at).always_identity; }))
            return finish(
                fmt::format("WITH gone AS (DELETE FROM ONLY {} WHERE {} RETURNING *) {} SELECT {} FROM gone",
                            name_, where, insert_into(), values_of(row)),
                true);
        std::vector<std::string> assignments;
        for (const std::size_t at : changed) assignments.push_back(quoted(at) + " = " + parameter(row[at]));
        return finish(fmt::format("UPDATE ONLY {} SET {} WHERE {}", name_, join(assignments, ", "), where),
                      true);
    }

  private:
    std::string quoted(std::size_t at) const { return quote_identifier(relation_.columns[at].name); }
    const TargetColumn& column(std::size_t at) const {
        static const TargetColumn absent{"text"};
        const auto found = relation_.target.columns.find(relation_.columns[at].name);
        return found == relation_.target.columns.end() ? absent : found->second;
    }
    std::string parameter(const Value& value) {
        statement_.values.emplace_back(value.text);
        return fmt::format("${}", statement_.values.size());
    }
    std::string insert_into() const {
        std::vector<std::string> names;
        for (std::size_t at = 0; at < relation_.columns.size(); ++at) names.push_back(quoted(at));
        return fmt::format("INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE", name_, join(names, ", "));
    }
    std::string values_of(const Tuple& row) {
        std::vector<std::string> values;
        for (std::size_t at = 0; at < row.size(); ++at)
            values.push_back(row[at].unchanged ? quoted(at) : parameter(row[at]));
        return join(values, ", ");
    }

    // An index narrows the search. Without a key, only identical bytes tell a row from one that is merely
    // equal, such as 1.0 from 1.00, and some types have no equality at all.
    std::string condition(const Tuple& key) {
        std::vector<std::string> terms;
        std::vector<std::string> stored;
        std::vector<std::string> sent;
        bool by_bytes = relation_.keyless;
        for (std::size_t at = 0; at < key.size(); ++at) {
            if (!relation_.columns[at].key) continue;
            const TargetColumn& target = column(at);
            stored.push_back(fmt::format("{}::{}", quoted(at), target.type));
            sent.push_back(fmt::format("{}::{}", parameter(key[at]), target.type));
            if (target.equality.empty() || !key[at].text)
                by_bytes = true;
            else
                terms.push_back(fmt::format("{} {} {}", stored.back(), target.equality, sent.back()));
        }
        if (!by_bytes) return terms.empty() ? "false" : join(terms, " AND ");
        terms.push_back(fmt::format("pg_catalog.record_image_eq(ROW({}), ROW({}))", join(stored, ", "),
                                    join(sent, ", ")));
        return fmt::format("ctid = (SELECT ctid FROM ONLY {} WHERE {} LIMIT 1)", name_, join(terms, " AND "));
    }

    RowStatement finish(std::string sql, bool needs_row) {
        statement_.sql = std::move(sql);
        statement_.needs_row = needs_row;
        return std::move(statement_);
    }

    const ChangeReader::Relation& relation_;
    const std::string& name_;
    RowStatement statement_;
};

ChangeReader::Relation read_relation(MessageReader& in) {
    in.c_string();  // its schema
    in.c_string();  // its name
    ChangeReader::Relation relation{.keyless = in.letter() == 'f'};
    relation.columns.resize(in.number(2));
    for (ChangeReader::Column& column : relation.columns) {
        column.key = (in.number(1) & 1U) != 0;
        column.name = in.c_string();
        in.number(8);  // its type
    }
    return relation;
}

Result<RowStatement> read_row(char kind, MessageReader& in, std::uint32_t table,
                              const ChangeReader::Relation& relation) {
    Tuple old;
    Tuple row;
    const bool has_old = in.letter() != 'N';
    if (has_old) old = in.tuple();
    if (has_old && kind == 'U') in.letter();
    if (kind != 'D') row = in.tuple();
    if ((has_old && old.size() != relation.columns.size()) ||
        (kind != 'D' && row.size() != relation.columns.size()))
        return fail("the source has sent a row that does not fit its table");
    StatementWriter writer(table, relation);
    return kind == 'I' ? writer.insert(row) : kind == 'U' ? writer.update(old, row) : writer.remove(old);
}

}  // namespace

Result<Snapshot> Snapshot::parse(std::string_view text, Lsn end) {
    const std::vector<std::string> parts = split(text, ':');
    if (parts.size() != 3) return fail(fmt::format("\"{}\" is not a snapshot", text));
    Snapshot snapshot;
    snapshot.end_ = end;
    PGHERD_TRY(const std::uint64_t next, parse_uint(parts[1]));
    snapshot.next_ = static_cast<std::uint32_t>(next);
    for (const std::string& running : split(parts[2], ','))
        if (const auto xid = parse_uint(running)) snapshot.running_.insert(static_cast<std::uint32_t>(*xid));
    return snapshot;
}

// The slot gives IDs without their epoch. The position rules out those that could have wrapped around.
bool Snapshot::sees(std::uint32_t xid, Lsn commit) const {
    return commit < end_ && static_cast<std::int32_t>(xid - next_) < 0 && !running_.contains(xid);
}

const ChangeReader::Relation* ChangeReader::wanted(std::uint32_t table) const {
    const auto relation = relations_.find(table);
    if (relation == relations_.end() || snapshots_.at(table).sees(transaction_.id, transaction_.position))
        return nullptr;
    return &relation->second;
}

Result<ChangeReader::Event> ChangeReader::read(std::string_view message,
                                               std::vector<RowStatement>& statements) {
    MessageReader in(message);
    Event event;
    const char kind = in.letter();
    if (kind == 'B') {
        event = {.kind = Event::begin, .position = {in.number(8)}};
        in.number(8);  // its time
        event.id = in.id();
        transaction_ = event;
    } else if (kind == 'C') {
        in.number(1);  // flags
        in.number(8);  // where its record begins
        event = {.kind = Event::commit, .position = {in.number(8)}};
    } else if (kind == 'R') {
        if (const std::uint32_t table = in.id(); snapshots_.contains(table)) {
            relations_[table] = read_relation(in);
            event = {.kind = Event::relation, .id = table};
        }
    } else if (kind == 'I' || kind == 'U' || kind == 'D') {
        const std::uint32_t table = in.id();
        if (const Relation* relation = wanted(table)) {
            PGHERD_TRY(RowStatement statement, read_row(kind, in, table, *relation));
            statements.push_back(std::move(statement));
        }
    } else if (kind == 'T') {
        std::uint32_t left = in.id();
        in.number(1);  // options
        for (; left > 0 && !in.truncated(); --left)
            if (const std::uint32_t table = in.id(); const Relation* relation = wanted(table))
                statements.push_back(
                    {table,
                     fmt::format("{} ONLY {}", relation->target.referenced ? "DELETE FROM" : "TRUNCATE",
                                 relation->target.name)});
    }
    if (in.truncated()) return fail("the source has sent a truncated message");
    return event;
}

}  // namespace pgherd::importing
