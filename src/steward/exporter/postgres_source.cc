#include "steward/exporter/postgres_source.h"

#include <array>

#include <fmt/format.h>

namespace pgherd::exporter {
namespace {

using namespace std::chrono_literals;

constexpr Duration kWaitForTables = 1s;  // from the beginning of a scrape

constexpr const char* kStatementsSchema = R"(
SELECT extnamespace::regnamespace AS schema FROM pg_extension
WHERE extname = 'pg_stat_statements' AND current_setting('shared_preload_libraries') LIKE '%pg_stat_statements%')";

double in_seconds(Duration duration) {
    return std::chrono::duration<double>(duration).count();
}

std::string server_label(sql::ConnectionParameters parameters) {
    parameters.insert({{"host", "localhost"}, {"port", "5432"}});
    return parameters["host"] + ":" + parameters["port"];
}

std::string in_schema(std::string_view sql, const std::string& schema) {
    std::string text(sql);
    if (const auto place = text.find("{}"); place != std::string::npos) text.replace(place, 2, schema);
    return text;
}

}  // namespace

PostgresSource::PostgresSource(EventLoop& loop, sql::ConnectionParameters parameters,
                               const std::string& program, MetricQueries queries, Log& log)
    : server_(server_label(parameters)),
      log_(log),
      session_(parameters),
      rounds_(loop, session_, log),
      queries_(std::move(queries), session_, log) {
    if (!program.empty()) settings_.emplace(loop, program, std::move(parameters), log);
}

asio::awaitable<Scrape> PostgresSource::scrape(Depth depth) {
    const Instant began = boottime_now();
    co_await rounds_.hold();
    Exposition out;
    Scrape scrape;
    const Status up = co_await session_.renew();
    if (up) {
        const Result<std::string> settings = co_await read_settings();
        Status collected = co_await collect(depth, out);
        if (depth == Depth::figures) co_await queries_.collect(out);
        if (collected && depth == Depth::figures) collected = co_await rounds_.plan();
        if (!collected) scrape.trouble = collected.error().message;
        if (!settings) scrape.trouble = settings.error().message;
        if (settings && depth == Depth::figures) scrape.text = passed_on(*settings, server_);
    } else {
        scrape.trouble = "pg_up is 0: " + up.error().message;
    }
    rounds_.resume();
    scrape.warning = queries_.failure();
    if (depth == Depth::probe) co_return scrape;
    if (up) {
        co_await rounds_.wait(began + kWaitForTables);
        rounds_.show(out, server_);
    }
    add_own_figures(out, up.has_value(), !scrape.trouble.empty(), boottime_now() - began);
    scrape.text = out.take() + scrape.text;
    co_return scrape;
}

Async<std::string> PostgresSource::read_settings() {
    if (!settings_) co_return "";
    PGHERD_CO_CHECK(co_await session_.make_room());
    co_return co_await settings_->scrape();
}

// A probe runs only what has failed before.
Async<void> PostgresSource::collect(Depth depth, Exposition& out) {
    // Another version has other collectors.
    if (std::exchange(major_, session_.major()) != session_.major()) runs_.clear();
    Status all;
    for (const Collector* collector : server_collectors(session_.major())) {
        Run& run = runs_[collector->name];
        if (depth == Depth::probe && (collector->optional || !run.setbacks.any())) continue;
        const Instant began = boottime_now();
        const Result<sql::Table> table = co_await read(*collector, run);
        run.worked = table.has_value();
        run.took = boottime_now() - began;
        if (table)
            add_figures(out, *collector, std::array{Rows{&*table, {{"server", server_}}}});
        else if (all && !collector->optional)
            all = std::unexpected(
                with_context(table.error(), fmt::format("collector {} failed", collector->name)));
    }
    co_return all;
}

Async<sql::Table> PostgresSource::read(const Collector& collector, Run& run) {
    if (!session_.ok()) co_return fail(ErrorCode::unavailable, "the connection to PostgreSQL was lost");
    std::string schema;
    if (collector.name == kStatementsCollector) {
        PGHERD_CO_TRY(const sql::Table found, co_await session_.query(kStatementsSchema));
        if (found.rows.empty()) co_return sql::Table{};
        schema = found.at(0, "schema");
    }
    Result<sql::Table> table = fail("suspended after two failures");
    if (!collector.optional || run.setbacks.allow_try(boottime_now())) {
        table = co_await session_.query(in_schema(collector.sql, schema));
        if (!table && collector.optional && !run.setbacks.any())
            log_.warning("collector",
                         fmt::format("collector {} failed: {}", collector.name, table.error().message));
        run.setbacks.note(table.has_value(), boottime_now());
    }
    if (table || collector.fallback.empty()) co_return table;
    co_return co_await session_.query(in_schema(collector.fallback, schema));
}

void PostgresSource::add_own_figures(Exposition& out, bool up, bool troubled, Duration took) {
    out.unlisted_family("pg_exporter_last_scrape_duration_seconds", "gauge", "Duration of this scrape.");
    out.sample(in_seconds(took));
    out.unlisted_family("pg_exporter_last_scrape_error", "gauge",
                        "1 if some server metrics are missing from this scrape.");
    out.sample(int(troubled));
    out.unlisted_family("pg_exporter_scrapes_total", "counter", "Total number of scrapes.");
    out.sample(++scrapes_);
    // Existing alerts use this metric. It is always 0: the exporter does not start with an invalid query.
    out.unlisted_family("pg_exporter_user_queries_load_error", "gauge",
                        "1 if the additional queries could not be loaded.");
    out.sample(0, {{"filename", "built-in"}, {"hashsum", ""}});
    out.unlisted_family("pg_up", "gauge", "1 if the exporter can log in to PostgreSQL.");
    out.sample(int(up));
    if (!up) return;
    out.unlisted_family("pg_scrape_collector_duration_seconds", "gauge",
                        "Duration of this collector's scrape.");
    for (const auto& [name, run] : runs_) out.sample(in_seconds(run.took), {{"collector", name}});
    out.unlisted_family("pg_scrape_collector_success", "gauge", "1 if this collector succeeded.");
    for (const auto& [name, run] : runs_) out.sample(int(run.worked), {{"collector", name}});
}

}  // namespace pgherd::exporter
