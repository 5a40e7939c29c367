#include "steward/import/staging.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/import/catalog.h"
#include "steward/import/subscription.h"

namespace pgherd::importing {
namespace {

constexpr const char* kLocaleOptions = R"(
SELECT format('ENCODING %L LC_COLLATE %L LC_CTYPE %L', pg_encoding_to_char(encoding), datcollate, datctype) ||
  CASE columns->>'datlocprovider'
    WHEN 'i' THEN format(' LOCALE_PROVIDER icu ICU_LOCALE %L', coalesce(columns->>'datlocale', columns->>'daticulocale'))
      || coalesce(' ICU_RULES ' || quote_literal(columns->>'daticurules'), '')
    WHEN 'b' THEN format(' LOCALE_PROVIDER builtin BUILTIN_LOCALE %L', columns->>'datlocale')
    ELSE '' END
FROM pg_database d, to_json(d) columns WHERE datname = current_database())";

struct Present {
    std::string oid;  // empty = there is no such database
    bool open = false;
};
Async<Present> find_database(Session& cluster, std::string name) {
    PGHERD_CO_TRY(const sql::Table found,
                  co_await cluster.query("SELECT oid, datallowconn FROM pg_database WHERE datname = " +
                                         quote_literal(name)));
    co_return Present{found.at(0, "oid"), found.at(0, "datallowconn") == "t"};
}

std::string allow_into(const std::string& name, bool allowed) {
    return fmt::format("ALTER DATABASE {} ALLOW_CONNECTIONS {}", quote_identifier(name), allowed);
}

std::string displaced_name(const Database& database) {
    return database.staging + "_empty";
}

Async<void> check_empty(Session& inside, std::string name) {
    PGHERD_CO_TRY(const std::string object, co_await find_user_object(inside));
    if (object.empty()) co_return Status{};
    co_return fail(ErrorCode::conflict,
                   fmt::format("database \"{}\" exists in the cluster and is not empty: it has {}", name,
                               to_utf8(object)));
}

}  // namespace

Async<std::string> locale_options(Session& source) {
    return source.value(kLocaleOptions);
}

Async<void> create_staging(Import& import, Session& source, Database database) {
    PGHERD_CO_TRY(std::string options, co_await locale_options(source));
    if (!options.contains("LOCALE_PROVIDER") && import.tools.data_major() >= 15)
        options += " LOCALE_PROVIDER libc";
    PGHERD_CO_TRY(
        const std::string owner,
        co_await source.value("SELECT datdba::regrole FROM pg_database WHERE datname = current_database()"));
    PGHERD_CO_TRY(Session cluster, co_await import.cluster());
    PGHERD_CO_CHECK(co_await cluster.run(
        fmt::format("CREATE DATABASE {} OWNER {} TEMPLATE template0 {} ALLOW_CONNECTIONS false",
                    database.staging, owner, options),
        kNoLimit));
    co_return co_await cluster.run(fmt::format("REVOKE ALL ON DATABASE {} FROM PUBLIC, {}; {}",
                                               database.staging, owner, allow_into(database.staging, true)));
}

Async<void> drop_staging(Import& import, Database database) {
    PGHERD_CO_TRY(Session cluster, co_await import.cluster());
    PGHERD_CO_TRY(const std::string subscribed,
                  co_await cluster.value("SELECT oid FROM pg_subscription WHERE subname = " +
                                         quote_literal(database.staging)));
    if (!subscribed.empty()) {
        PGHERD_CO_CHECK(co_await cluster.run(allow_into(database.staging, true)));
        PGHERD_CO_TRY(Session inside, co_await import.cluster(database.staging));
        PGHERD_CO_CHECK(co_await drop_subscription(inside, database));
    }
    co_return co_await cluster.run(fmt::format("DROP DATABASE IF EXISTS {} WITH (FORCE)", database.staging),
                                   kNoLimit);
}

Async<void> check_name_is_free(Session& cluster, const Sides& sides, std::string name) {
    PGHERD_CO_TRY(const Present present, co_await find_database(cluster, name));
    if (present.oid.empty()) co_return Status{};
    if (!present.open)
        co_return fail(
            ErrorCode::conflict,
            fmt::format("database \"{}\" exists in the cluster and does not accept connections", name));
    PGHERD_CO_TRY(Session inside, co_await sides.cluster(name));
    co_return co_await check_empty(inside, name);
}

Async<void> reserve_name(Import& import, Session& cluster, std::string staging) {
    const Database database = import.database(staging);
    PGHERD_CO_TRY(const Present present, co_await find_database(cluster, database.target));
    if (present.oid.empty() || (present.oid == database.placeholder && !present.open)) co_return Status{};
    const Sides sides = import.sides();
    PGHERD_CO_CHECK(co_await check_name_is_free(cluster, sides, database.target));
    PGHERD_CO_TRY(Session inside, co_await sides.cluster(database.target));
    PGHERD_CO_CHECK(co_await import.ledger.change(
        [&](Record& record) { record.database(staging).placeholder = present.oid; },
        allow_into(database.target, false)));
    PGHERD_CO_CHECK(co_await inside.terminate("datname = current_database()"));
    const Status empty = co_await check_empty(inside, database.target);
    if (!empty) PGHERD_CO_CHECK(co_await cluster.run(allow_into(database.target, true)));
    co_return empty;
}

std::string release_names(const std::vector<Database>& databases) {
    std::vector<std::string> oids;
    for (const Database& database : databases)
        if (!database.placeholder.empty()) oids.push_back(database.placeholder);
    return fmt::format(
        "DO $$ DECLARE one name; BEGIN FOR one IN SELECT datname FROM pg_database WHERE oid = ANY ('{{{}}}') "
        "LOOP EXECUTE format('ALTER DATABASE %I ALLOW_CONNECTIONS true', one); END LOOP; END $$",
        join(oids, ","));
}

Async<std::string> prepare_renaming(Session& cluster, Database database) {
    PGHERD_CO_CHECK(co_await cluster.run(allow_into(database.staging, false)));
    PGHERD_CO_CHECK(co_await cluster.terminate("datname = " + quote_literal(database.staging)));
    PGHERD_CO_TRY(const Present present, co_await find_database(cluster, database.target));
    const std::string target = quote_identifier(database.target);
    // Any other database of that name makes the transaction fail.
    const std::string displace =
        !present.oid.empty() && present.oid == database.placeholder && !present.open
            ? fmt::format("ALTER DATABASE {} RENAME TO {}; ", target, displaced_name(database))
            : "";
    co_return fmt::format("{}ALTER DATABASE {} RENAME TO {}; {}", displace, database.staging, target,
                          allow_into(database.target, true));
}

Async<void> tidy_opened(Import& import, Database database) {
    PGHERD_CO_TRY(Session cluster, co_await import.cluster());
    PGHERD_CO_TRY(const Present opened, co_await find_database(cluster, database.target));
    if (opened.open) {
        PGHERD_CO_TRY(Session inside, co_await import.cluster(database.target));
        PGHERD_CO_CHECK(co_await drop_subscription(inside, database));
    }
    const std::string displaced = displaced_name(database);
    PGHERD_CO_TRY(const Present former, co_await find_database(cluster, displaced));
    if (former.oid.empty()) co_return Status{};
    // An interruption of reserve_name() may have let a last transaction into it.
    const Sides sides = import.sides();
    PGHERD_CO_CHECK(co_await cluster.run(
        fmt::format("REVOKE ALL ON DATABASE {} FROM PUBLIC; {}", displaced, allow_into(displaced, true))));
    const Status empty = co_await check_name_is_free(cluster, sides, displaced);
    if (empty)
        co_return co_await cluster.run(fmt::format("DROP DATABASE {} WITH (FORCE)", displaced), kNoLimit);
    if (empty.error().code != ErrorCode::conflict) co_return empty;
    co_return co_await import.ledger.change([&](Record& record) {
        record.note({false, empty.error().message,
                     fmt::format("It was \"{}\" before the cut-over.", database.target)});
    });
}

}  // namespace pgherd::importing
