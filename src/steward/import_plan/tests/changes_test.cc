#include "steward/import_plan/changes.h"

#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

constexpr std::uint32_t kTable = 7;

std::string number(std::uint64_t value, std::size_t size) {
    std::string bytes;
    while (size-- > 0) bytes += static_cast<char>(value >> (8 * size));
    return bytes;
}

// "n" is NULL, and "u" an unchanged value.
std::string tuple(char kind, const std::vector<std::string>& values) {
    std::string bytes = kind + number(values.size(), 2);
    for (const std::string& value : values)
        bytes += value == "n" || value == "u" ? value : "t" + number(value.size(), 4) + value;
    return bytes;
}

// Of the table t (id, note), whose copy has a snapshot that sees the transactions below 100 but for 90.
class Changes : public testing::Test {
  protected:
    void describe(char identity, TargetColumn id) {
        const auto column = [](bool key, std::string name) {
            return number(key ? 1 : 0, 1) + name + '\0' + number(0, 8);
        };
        read("R" + number(kTable, 4) + std::string("s\0t\0", 4) + identity + number(2, 2) +
             column(true, "id") + column(identity == 'f', "note"));
        reader_.describe(kTable, {"t", {{"id", std::move(id)}, {"note", {"json"}}}});
        begin(100);
    }
    void begin(std::uint32_t xid, std::uint64_t commit = 10) {
        read("B" + number(commit, 8) + number(0, 8) + number(xid, 4));
    }
    std::string change(char kind, const std::string& tuples) {
        return read(kind + number(kTable, 4) + tuples);
    }

    std::string read(const std::string& message) {
        std::vector<RowStatement> statements;
        if (const auto event = reader_.read(message, statements); !event) return event.error().message;
        if (statements.empty()) return "";
        std::string text = statements.front().sql;
        for (const auto& value : statements.front().values) text += " | " + value.value_or("NULL");
        std::erase(text, '"');
        return text;
    }

    ChangeReader reader_{{{kTable, Snapshot::parse("90:100:90", Lsn{50}).value()}}};
};

TEST_F(Changes, ReachATableOnlyIfItsSnapshotLacksThem) {
    describe('d', {"int", "="});
    for (const auto& [xid, commit, applied] : {std::tuple(99U, 10U, false),
                                               {90U, 10U, true},
                                               {100U, 10U, true},
                                               {0xfffffff0U, 10U, false},
                                               {99U, 50U, true}}) {
        begin(xid, commit);
        EXPECT_EQ(!change('I', tuple('N', {"1", "n"})).empty(), applied) << xid << " " << commit;
    }
    EXPECT_EQ(read("I" + number(kTable + 1, 4) + tuple('N', {"1"})), "");
}

TEST_F(Changes, FindARowByItsKeyAndLeaveAnUnchangedValueAlone) {
    describe('d', {"int", "="});
    EXPECT_EQ(change('U', tuple('N', {"1", "{}"})),
              "UPDATE ONLY t SET note = $2 WHERE id::int = $1::int | 1 | {}");
    EXPECT_EQ(change('U', tuple('K', {"1", "n"}) + tuple('N', {"2", "u"})),
              "UPDATE ONLY t SET id = $2 WHERE id::int = $1::int | 1 | 2");
    EXPECT_EQ(change('D', tuple('K', {"1", "n"})), "DELETE FROM ONLY t WHERE id::int = $1::int | 1");
}

TEST_F(Changes, FindOneIdenticalRowWithoutAKeyAndUseAnIndexForIt) {
    describe('f', {"numeric", "="});
    const std::string identical =
        "pg_catalog.record_image_eq(ROW(id::numeric, note::json), ROW($1::numeric, $2::json)) LIMIT 1)";
    EXPECT_EQ(
        change('D', tuple('O', {"1.0", "n"})),
        "DELETE FROM ONLY t WHERE ctid = (SELECT ctid FROM ONLY t WHERE id::numeric = $1::numeric AND " +
            identical + " | 1.0 | NULL");
    EXPECT_EQ(
        change('D', tuple('O', {"n", "n"})),
        "DELETE FROM ONLY t WHERE ctid = (SELECT ctid FROM ONLY t WHERE " + identical + " | NULL | NULL");
}

TEST_F(Changes, ReplaceARowWhoseIdentityColumnChanges) {
    describe('d', {"int", "=", true});
    EXPECT_TRUE(change('U', tuple('N', {"1", "{}"})).starts_with("UPDATE"));
    EXPECT_EQ(change('U', tuple('K', {"1", "n"}) + tuple('N', {"2", "u"})),
              "WITH gone AS (DELETE FROM ONLY t WHERE id::int = $1::int RETURNING *) INSERT INTO t (id, "
              "note) OVERRIDING "
              "SYSTEM VALUE SELECT $2, note FROM gone | 1 | 2");
}

TEST_F(Changes, ThatAreMalformedAreRefused) {
    describe('d', {"int", "="});
    EXPECT_TRUE(change('I', tuple('N', {"1"})).contains("does not fit"));
    EXPECT_TRUE(change('I', tuple('N', {"1", "long"}).substr(0, 16)).contains("truncated"));
}

}  // namespace
}  // namespace pgherd::importing
