#include "steward/import_sql/salvage.h"

#include <algorithm>

#include <fmt/format.h>

#include "steward/import_plan/texts.h"
#include "steward/import_sql/applier.h"

namespace pgherd::importing {
namespace {

// The sequences were copied up to a round before the last rows arrived.
constexpr const char* kAdvanceSequences = R"(
DO $$ DECLARE one record; BEGIN
  FOR one IN SELECT seqrelid::regclass AS sequence, seqincrement > 0 AS ascends, attrelid::regclass AS relation, attname
    FROM pg_sequence JOIN (
      SELECT objid, refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype IN ('a', 'i')
      UNION SELECT refobjid, adrelid, adnum FROM pg_depend JOIN pg_attrdef d ON (d.tableoid, d.oid) = (classid, objid)
    ) uses(sequence, relation, number) ON sequence = seqrelid
    JOIN pg_attribute ON (attrelid, attnum) = (relation, number) JOIN pg_class c ON c.oid = attrelid
    WHERE atttypid = ANY ('{int2,int4,int8}'::regtype[]) AND relkind IN ('r', 'p')
  LOOP
    EXECUTE format('SELECT setval(seqrelid, used) FROM pg_sequence, %1$s, (SELECT %2$s(%3$I) FROM %4$s) t(used) '
      'WHERE seqrelid = %1$L::regclass AND used %5$s last_value AND used BETWEEN seqmin AND seqmax', one.sequence,
      CASE WHEN one.ascends THEN 'max' ELSE 'min' END, one.attname, one.relation, CASE WHEN one.ascends THEN '>=' ELSE '<=' END);
  END LOOP;
END $$)";

}  // namespace

Async<Names> salvage_copy(SchemaBuilder& builder) {
    for (const Stage stage : {Stage::before_rows, Stage::index, Stage::after_rows})
        PGHERD_CO_CHECK(
            co_await builder.create(stage, [&](const SchemaObject& one) { return builder.is_untried(one); }));
    Session& target = builder.target();
    PGHERD_CO_CHECK(co_await target.run(kAdvanceSequences, kNoLimit));
    Names lacks{
        "sequences that belong to no column, unlogged tables, large objects and materialized views may be "
        "out of date"};
    const auto tell = [&](std::string_view text, const Names& names) {
        if (!names.empty()) lacks.push_back(fmt::format("{}: {}", text, name_list(names)));
    };
    PGHERD_CO_TRY(const Names filled, co_await target.column("SELECT source FROM pgherd_import.tables"));
    Names empty;
    for (const SchemaObject& object : builder.schema())
        if (object.kind == "TABLE" && std::ranges::count(filled, object.table) == 0)
            empty.push_back(object.name);
    tell("these tables were waiting to be copied, and are empty", empty);
    PGHERD_CO_TRY(const Names apart,
                  co_await target.column(fmt::format("SELECT name FROM pgherd_import.tables WHERE state IN "
                                                     "('stale', 'differs') OR wal_end > {} ORDER BY 1",
                                                     kStoredPosition)));
    tell("these tables may be older or newer than the others", apart);
    PGHERD_CO_CHECK(co_await builder.try_seal({}));
    for (const Difference& failure : builder.explain({}, {}))
        lacks.push_back(failure.name + ": " + failure.detail);
    PGHERD_CO_CHECK(co_await builder.seal());
    co_return lacks;
}

}  // namespace pgherd::importing
