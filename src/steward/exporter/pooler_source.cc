#include "steward/exporter/pooler_source.h"

namespace pgherd::exporter {

asio::awaitable<Scrape> PoolerSource::scrape(Depth depth) {
    const auto answers = co_await ask(depth);
    if (!answers) co_return Scrape{down_text(), "pgbouncer_up is 0: " + answers.error().message};
    co_return Scrape{metrics_text(*answers), ""};
}

Async<Answers> PoolerSource::ask(Depth depth) {
    const Instant deadline = after(std::chrono::seconds(5));
    PGHERD_CO_TRY(const auto connection, co_await sql::Connection::open(parameters_, deadline));
    Answers answers;
    for (const std::string& question : kQuestions) {
        auto table = co_await connection->query("SHOW " + question, deadline);
        if (!table) co_return std::unexpected(with_context(std::move(table).error(), "SHOW " + question));
        answers.emplace(question, std::move(*table));
        if (depth == Depth::probe) break;
    }
    co_return answers;
}

}  // namespace pgherd::exporter
