#include "steward/import/subscription.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import/functions.h"
#include "steward/import/publication.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

// In a table without a key, the worker finds a row by comparing all its columns. Types such as json and point
// have no equality, so they get one for the time of the import.
constexpr const char* kHelpers = R"(
CREATE SCHEMA pgherd_import;
CREATE TABLE pgherd_import.copied_schema (digest text);
CREATE TABLE pgherd_import.disabled_triggers (statement text);
DO $$ DECLARE type regtype; BEGIN
  FOR type IN SELECT t.oid FROM pg_type t WHERE typtype = 'b' AND typisdefined AND typcategory <> 'A'
    AND t.oid NOT IN (SELECT opcintype FROM pg_opclass JOIN pg_am a ON a.oid = opcmethod
                      WHERE opcdefault AND amname IN ('btree', 'hash'))
    AND t.oid NOT IN (SELECT castsource FROM pg_cast WHERE castmethod = 'b' AND castcontext = 'i')
  LOOP
    EXECUTE format($sql$
      CREATE FUNCTION pgherd_import.same(%1$s, %1$s) RETURNS boolean LANGUAGE sql IMMUTABLE STRICT
        AS 'SELECT $1::pg_catalog.text OPERATOR(pg_catalog.=) $2::pg_catalog.text COLLATE pg_catalog."C"';
      CREATE OPERATOR pgherd_import.= (LEFTARG = %1$s, RIGHTARG = %1$s, FUNCTION = pgherd_import.same);
      CREATE OPERATOR CLASS pgherd_import.type_%2$s DEFAULT FOR TYPE %1$s USING hash AS OPERATOR 1 pgherd_import.=
    $sql$, type, type::oid);
  END LOOP;
END $$)";

// These fire in an apply worker too, and would repeat what they have done on the source.
constexpr const char* kDisableTriggers = R"(
DO $$ DECLARE t record; BEGIN
  FOR t IN SELECT tgrelid::regclass AS relation, tgname, tgenabled FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
    WHERE tgenabled IN ('A', 'R') AND relkind = 'r' AND relpersistence <> 't'
  LOOP
    INSERT INTO pgherd_import.disabled_triggers VALUES (format('ALTER TABLE ONLY %s ENABLE %s TRIGGER %I', t.relation,
      CASE t.tgenabled WHEN 'A' THEN 'ALWAYS' ELSE 'REPLICA' END, t.tgname));
    EXECUTE format('ALTER TABLE ONLY %s DISABLE TRIGGER %I', t.relation, t.tgname);
  END LOOP;
END $$)";

constexpr const char* kEnableTriggers = R"(
DO $$ DECLARE one text; BEGIN
  FOR one IN DELETE FROM pgherd_import.disabled_triggers RETURNING statement LOOP EXECUTE one; END LOOP;
END $$)";

Result<std::string> subscription_login(const Import& import, const Database& database) {
    PGHERD_TRY(const auto login, import.sides().source_login(database.name));
    return quote_literal(sql::conninfo_text(login));
}

std::string of_own_worker(const Link& link, std::string_view expression) {
    return fmt::format("SELECT {} FROM pg_stat_subscription WHERE subname = '{}' AND relid IS NULL",
                       expression, link.database.staging);
}

}  // namespace

// Without run_as_owner the worker acts as each table's owner, whom FORCE ROW LEVEL SECURITY would stop.
Async<void> subscribe(Import& import, Link& link, SchemaDigest copied) {
    PGHERD_CO_CHECK(co_await link.target.run(fmt::format(
        "{}; INSERT INTO pgherd_import.copied_schema VALUES ({})", kHelpers, quote_literal(copied.text()))));
    PGHERD_CO_TRY(const std::string login, subscription_login(import, link.database));
    co_return co_await link.target.run(
        fmt::format("CREATE SUBSCRIPTION {} CONNECTION {} PUBLICATION {} WITH (create_slot = false, "
                    "copy_data = false, enabled = false, streaming = off, synchronous_commit = on{})",
                    link.database.staging, login, publication_list(link.database),
                    import.tools.data_major() >= 16 ? ", run_as_owner = true" : ""),
        kNoLimit);
}

Async<SchemaDigest> copied_schema(Link& link) {
    PGHERD_CO_TRY(const std::string text, co_await link.target.value("TABLE pgherd_import.copied_schema"));
    co_return SchemaDigest::from_text(text);
}

Async<void> keep_applying(Import& import, Link& link) {
    PGHERD_CO_TRY(const std::string login, subscription_login(import, link.database));
    const std::string& name = link.database.staging;
    PGHERD_CO_TRY(const std::string fine,
                  co_await link.target.value(fmt::format(
                      "SELECT subenabled AND subconninfo = {} FROM pg_subscription WHERE subname = '{}'",
                      login, name)));
    if (fine == "t") co_return Status{};
    // It fails for a function that was created after the copy, and then the database is copied again.
    static_cast<void>(co_await lend_search_path(link));
    co_return co_await link.target.run(
        fmt::format("{0}; ALTER SUBSCRIPTION {1} CONNECTION {2}; ALTER SUBSCRIPTION {1} ENABLE",
                    kDisableTriggers, name, login));
}

Async<void> stop_applying(Link& link) {
    PGHERD_CO_CHECK(co_await link.target.run(
        fmt::format("ALTER SUBSCRIPTION {} DISABLE; {}", link.database.staging, kEnableTriggers)));
    co_return co_await take_back_search_path(link);
}

Async<void> drop_subscription(Session& inside, Database database) {
    PGHERD_CO_TRY(const std::string exists,
                  co_await inside.value("SELECT oid FROM pg_subscription WHERE subname = " +
                                        quote_literal(database.staging)));
    if (exists.empty()) co_return Status{};
    PGHERD_CO_CHECK(co_await inside.run(fmt::format(
        "ALTER SUBSCRIPTION {0} DISABLE; ALTER SUBSCRIPTION {0} SET (slot_name = NONE)", database.staging)));
    co_return co_await inside.run(
        fmt::format("DROP SUBSCRIPTION {}; DROP SCHEMA IF EXISTS {} CASCADE", database.staging, kPrefix));
}

Async<std::string> apply_worker(Link& link) {
    return link.target.value(of_own_worker(link, kWorker));
}

// The worker handles the stream in order. Whatever it receives from beyond the message, a keepalive or a part
// of a later transaction, shows that it has committed all earlier transactions.
Async<bool> await_applied(Link& link, Duration patience) {
    const Instant deadline = after(patience);
    PGHERD_CO_TRY(const std::string mark,
                  co_await link.source.value("SELECT pg_logical_emit_message(true, 'pgherd', ''::text)"));
    for (Duration pause = 1ms; boottime_now() < deadline; pause = std::min<Duration>(pause * 9 / 8, 100ms)) {
        co_await pause_for(pause);
        PGHERD_CO_TRY(const std::string applied, co_await link.target.value(of_own_worker(
                                                     link, "received_lsn > " + quote_literal(mark))));
        if (applied == "t") co_return true;
    }
    co_return false;
}

}  // namespace pgherd::importing
