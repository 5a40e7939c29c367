#include "steward/checks/file_owners.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/checks/vitals_queries.h"
#include "steward/policy/damage.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kOwnersTime = 30s;

// $1 is the last part of a directory's path.
constexpr const char* kDatabaseOfDirectory = R"(
SELECT datname, quote_ident(datname) AS quoted, datallowconn, dattablespace FROM pg_database
WHERE datconnlimit <> -2 AND (oid::text = $1 OR $1 = 'global' AND datname = current_database()))";

// $1 is the tablespace, and $2 a list of file names.
constexpr const char* kRelationsOfFiles = R"(
SELECT file, c.oid::regclass AS name, relkind, relpersistence
FROM unnest(string_to_array($2, ' ')) file JOIN pg_class c ON c.oid = pg_filenode_relation($1::oid, split_part(file, '.', 1)::oid))";

std::string tablespace_of(const std::string& directory) {
    if (directory == "global") return "1664";
    return directory.starts_with("base/") ? "1663" : split(directory, '/').at(1);
}

// The errors of a damaged catalog: internal error, corrupted data or index, I/O error, an invalid PG_VERSION,
// and missing files.
bool is_lasting_refusal(const Error& error) {
    constexpr auto kStates = std::to_array<SqlState>(
        {SqlState("XX000"), SqlState("XX001"), SqlState("XX002"), SqlState("58030"), SqlState("22023"),
         sql::kUndefinedFile, sql::kInvalidCatalogName, sql::kObjectNotInPrerequisiteState});
    return std::ranges::count(kStates, error.sqlstate) > 0;
}

Async<sql::Table> read_relations(const Tools& tools, std::string database, std::string tablespace,
                                 std::vector<std::string> files) {
    std::erase_if(files, [](const std::string& file) { return !care::parse_segment_name(file); });
    PGHERD_CO_TRY(const auto session, co_await enter_as_guest(tools, std::move(database)));
    const std::vector parameters{std::move(tablespace), join(files, " ")};
    co_return co_await session->query(kRelationsOfFiles, parameters, after(kOwnersTime));
}

Async<void> find_in_directory(const Tools& tools, sql::Connection& home, std::string directory,
                              std::vector<std::string> files, std::map<std::string, FileOwner>& owners) {
    const std::vector parameters{directory.substr(directory.rfind('/') + 1)};
    PGHERD_CO_TRY(const sql::Table database,
                  co_await home.query(kDatabaseOfDirectory, parameters, after(kOwnersTime)));
    const std::string place =
        directory == "global" ? "the shared catalogs" : "database " + to_utf8(database.at(0, "quoted"));
    const bool is_default =
        directory == "global" || database.at(0, "dattablespace") == tablespace_of(directory);
    Result<sql::Table> relations = sql::Table{};
    const bool open = database.at(0, "datallowconn") == "t";
    if (open)
        relations =
            co_await read_relations(tools, database.at(0, "datname"), tablespace_of(directory), files);
    if (!relations && !is_lasting_refusal(relations.error())) co_return Status{};
    const bool listed = open && relations;
    // Without a list of its relations, a database is taken to own the files in its directory.
    for (const std::string& file : files) {
        const bool owned = care::parse_segment_name(file) ? !listed && (open || is_default) : is_default;
        owners[directory + "/" + file] = {.exists = !database.rows.empty() && owned, .name = place};
    }
    for (std::size_t row = 0; listed && row < relations->rows.size(); ++row)
        owners[directory + "/" + relations->at(row, "file")] = {
            .exists = true,
            .logged = relations->at(row, "relpersistence") == "p",
            .name = fmt::format("{} {} in {}", relations->at(row, "relkind") == "i" ? "index" : "table",
                                to_utf8(relations->at(row, "name")), place)};
    co_return Status{};
}

}  // namespace

Async<std::map<std::string, FileOwner>> find_file_owners(const Tools& tools, sql::Connection& home,
                                                         std::vector<std::string> paths) {
    std::map<std::string, std::vector<std::string>> directories;
    for (const std::string& path : paths)
        directories[path.substr(0, path.rfind('/'))].push_back(path.substr(path.rfind('/') + 1));
    std::map<std::string, FileOwner> owners;
    for (const auto& [directory, files] : directories)
        PGHERD_CO_CHECK(co_await find_in_directory(tools, home, directory, files, owners));
    co_return owners;
}

}  // namespace pgherd::steward
