#include "steward/import_sql/trial.h"

#include <fcntl.h>
#include <fmt/format.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/host/binaries.h"
#include "postgres/host/child.h"
#include "steward/import/crew.h"
#include "steward/import_sql/extensions.h"
#include "steward/import_sql/standing.h"

namespace pgherd::importing {
namespace {

constexpr Duration kTimeToStart = std::chrono::minutes(2);

// Those that decide whether a schema can be restored.
constexpr const char* kClusterOptions = R"(
SELECT format('--%s=%s', name, setting) FROM pg_settings WHERE name IN ('shared_preload_libraries', 'dynamic_library_path',
  'extension_control_path', 'max_locks_per_transaction', 'max_stack_depth'))";

class ScratchDirectory {
  public:
    explicit ScratchDirectory(std::string path) : path_(std::move(path)) { std::ignore = remove_tree(path_); }
    ~ScratchDirectory() { std::ignore = remove_tree(path_); }
    ScratchDirectory(const ScratchDirectory&) = delete;
    ScratchDirectory& operator=(const ScratchDirectory&) = delete;
    const std::string& path() const { return path_; }

  private:
    std::string path_;
};

class Trial {
  public:
    Trial(Transfer transfer, std::string roles) : transfer_(std::move(transfer)), roles_(std::move(roles)) {}

    Async<std::vector<Difference>> run(Session& cluster) {
        const steward::Settings& settings = transfer_.tools.settings;
        const ScratchDirectory directory(settings.directory + "/import-check");
        PGHERD_CO_TRY(const Names options, co_await cluster.column(kClusterOptions));
        PGHERD_CO_CHECK(
            co_await run_program({"initdb", "--pgdata=" + directory.path(),
                                  "--username=" + settings.agent.postgres.superuser.username, "--auth=trust",
                                  "--encoding=UTF8", "--locale=C", "--wal-segsize=1", "--no-sync"}));
        // The path of a socket may have only 107 bytes.
        const Descriptor sockets(::open(directory.path().c_str(), O_PATH | O_CLOEXEC));
        transfer_.scratch = fmt::format("/proc/self/fd/{}", sockets.get());
        Names server{"postgres",
                     "-D",
                     directory.path(),
                     fmt::format("--port={}", kScratchPort),
                     "--listen_addresses=",
                     "--unix_socket_directories=.",
                     "--fsync=off",
                     "--full_page_writes=off",
                     "--max_wal_size=32MB",
                     "--min_wal_size=2MB",
                     "--shared_buffers=16MB",
                     "--autovacuum=off",
                     "--log_min_messages=fatal"};
        server.insert(server.end(), options.begin(), options.end());
        Crew crew(transfer_.tools.loop.context());
        crew.add(run_program(std::move(server)));
        crew.add(try_databases());
        const Status ended = co_await crew.join();
        if (!finished_)
            co_return std::unexpected(ended ? Error{.message = "the scratch server has stopped"}
                                            : ended.error());
        co_return std::move(differences_);
    }

  private:
    Async<void> run_program(Names argv) {
        const steward::Settings& settings = transfer_.tools.settings;
        PGHERD_CO_TRY(const auto identity, transfer_.tools.identity());
        PGHERD_CO_TRY(const auto binaries,
                      postgres::find_binaries(settings.agent.postgres, transfer_.tools.data_major()));
        PGHERD_CO_CHECK(postgres::make_directory(identity, settings.directory));
        const std::string program = std::exchange(argv.front(), binaries.path(argv.front()));
        PGHERD_CO_TRY(
            const auto result,
            co_await postgres::run_child(identity,
                                         {.argv = std::move(argv),
                                          .environment = postgres::tool_environment(identity, {"LC_ALL=C"}),
                                          .end_signal = SIGQUIT},
                                         Instant::max()));
        if (result.succeeded()) co_return Status{};
        co_return fail(
            fmt::format("cannot try the import on a scratch server: {} {}", program, result.describe()));
    }

    // It always fails, since that ends the server.
    Async<void> try_databases() {
        Result<Session> server = co_await transfer_.cluster();
        for (const Instant deadline = after(kTimeToStart); !server && boottime_now() < deadline;) {
            co_await pause_for(std::chrono::milliseconds(20));
            server = co_await transfer_.cluster();
        }
        if (!server) co_return std::unexpected(server.error());
        PGHERD_CO_CHECK(co_await server->run(roles_));
        for (const Database& database : transfer_.record.databases)
            PGHERD_CO_CHECK(co_await try_database(database));
        finished_ = true;
        co_return fail(ErrorCode::cancelled, "finished");
    }

    Async<void> try_database(const Database& database) {
        PGHERD_CO_TRY(Session source, co_await transfer_.source(database.name));
        PGHERD_CO_CHECK(co_await create_empty_copy(transfer_, source, database, {}));
        PGHERD_CO_TRY(const SourceSchema schema,
                      co_await read_source_schema(transfer_, source, database, /*tablespaces=*/false));
        PGHERD_CO_CHECK(co_await source.run("COMMIT"));
        SchemaBuilder builder(transfer_, database);
        PGHERD_CO_CHECK(co_await builder.open());
        PGHERD_CO_CHECK(co_await builder.adopt(schema.objects, schema.settings, {}));
        PGHERD_CO_CHECK(co_await create_extensions_and_tables(transfer_, database, schema, builder));
        PGHERD_CO_TRY(const Failures failures, co_await copy_extension_tables(transfer_, database, schema));
        if (!failures.empty())
            co_return invalid(fmt::format("database \"{}\": {}; correct its rows, or use --exclude-table",
                                          database.name, failures.begin()->second));
        for (const Stage stage : {Stage::index, Stage::after_rows})
            PGHERD_CO_CHECK(co_await builder.create(stage, [](const SchemaObject&) { return true; }));
        PGHERD_CO_TRY(const Inventory inventory, co_await builder.try_seal(transfer_.record.excluded));
        for (Difference& one :
             builder.explain(compare_inventories(schema.inventory, inventory), schema.inventory)) {
            one.database = database.name;
            differences_.push_back(std::move(one));
        }
        builder.close();
        PGHERD_CO_TRY(Session server, co_await transfer_.cluster());
        co_return co_await server.run(fmt::format("DROP DATABASE {} WITH (FORCE)", database.staging),
                                      kNoLimit);
    }

    Transfer transfer_;
    std::string roles_;
    std::vector<Difference> differences_;
    bool finished_ = false;
};

}  // namespace

Async<std::vector<Difference>> try_import(Transfer transfer, Session& cluster, std::string roles) {
    Trial trial(std::move(transfer), std::move(roles));
    co_return co_await trial.run(cluster);
}

}  // namespace pgherd::importing
