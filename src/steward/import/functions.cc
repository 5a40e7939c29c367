#include "steward/import/functions.h"

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::importing {
namespace {

// The source is asked, because the copy has no indexes and few constraints while its rows are loaded.
constexpr std::string_view kCalledFunctions = R"(
SELECT {} FROM pg_proc p WHERE p.oid >= 16384 AND prokind = 'f' AND probin IS NULL
  AND NOT EXISTS (SELECT FROM unnest(proconfig) setting WHERE starts_with(setting, 'search_path='))
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e')
  AND EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid = p.oid
    AND classid = ANY ('{{pg_class,pg_constraint,pg_attrdef,pg_rewrite,pg_statistic_ext}}'::regclass[])))";

constexpr std::string_view kLend = R"(
format('SELECT pg_catalog.set_config(''search_path'', %L, true); ALTER FUNCTION %s SET search_path FROM CURRENT',
  concat_ws(', ', (SELECT nullif(reset_val, '') FROM pg_settings WHERE name = 'search_path'), pronamespace::regnamespace, 'public'),
  p.oid::regprocedure))";

Async<void> alter_functions(Link& link, std::string_view statement) {
    PGHERD_CO_TRY(const auto statements,
                  co_await link.source.column(fmt::format(kCalledFunctions, statement)));
    co_return co_await link.target.run(join(statements, "; "));
}

}  // namespace

Async<void> lend_search_path(Link& link) {
    return alter_functions(link, kLend);
}

Async<void> take_back_search_path(Link& link) {
    return alter_functions(link, "format('ALTER FUNCTION %s RESET search_path', p.oid::regprocedure)");
}

}  // namespace pgherd::importing
