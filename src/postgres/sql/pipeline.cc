#include "postgres/sql/pipeline.h"

#include <fmt/format.h>
#include <libpq-fe.h>

#include "lib/base/text.h"

namespace pgherd::sql {

Status Pipeline::add(const std::string& sql, const std::vector<std::optional<std::string>>& values) {
    PGconn* const connection = session_.connection_;
    if (executes_.empty()) {
        PGHERD_CHECK(session_.begin_query());
        if (!PQenterPipelineMode(connection)) return std::unexpected(session_.failure("query PostgreSQL"));
    }
    const auto [name, is_new] = names_.try_emplace(sql);
    if (is_new) {
        name->second = fmt::format("pipeline_{}", names_.size());
        if (!PQsendPrepare(connection, name->second.c_str(), sql.c_str(), 0, nullptr))
            return std::unexpected(session_.failure("query PostgreSQL"));
        executes_.push_back(false);
    }
    std::vector<const char*> texts;
    for (const std::optional<std::string>& value : values) texts.push_back(value ? value->c_str() : nullptr);
    if (!PQsendQueryPrepared(connection, name->second.c_str(), static_cast<int>(texts.size()), texts.data(),
                             nullptr, nullptr, 0))
        return std::unexpected(session_.failure("query PostgreSQL"));
    executes_.push_back(true);
    return {};
}

// Each command gives one result and a null pointer.
Async<Pipeline::Outcome> Pipeline::run(Instant deadline) {
    PGconn* const connection = session_.connection_;
    Outcome outcome;
    if (executes_.empty()) co_return outcome;
    if (!PQpipelineSync(connection)) co_return std::unexpected(session_.failure("query PostgreSQL"));
    PGHERD_CO_CHECK(co_await session_.send_all(deadline));
    const std::vector<bool> executes = std::exchange(executes_, {});
    for (std::size_t command = 0; PQstatus(connection) == CONNECTION_OK;) {
        if (PQisBusy(connection)) PGHERD_CO_CHECK(co_await session_.await_result(deadline));
        const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQgetResult(connection), PQclear);
        if (!result) {
            if (++command > executes.size()) break;
            continue;
        }
        const ExecStatusType status = PQresultStatus(result.get());
        if (status == PGRES_PIPELINE_SYNC) {
            session_.ok_ = PQexitPipelineMode(connection) != 0;
            break;
        }
        if (status == PGRES_FATAL_ERROR && outcome.refusal)
            outcome.refusal = std::unexpected(session_.refusal(result.get()));
        if (outcome.refusal && command < executes.size() && executes[command])
            outcome.rows.push_back(parse_uint(PQcmdTuples(result.get())).value_or(0));
    }
    if (!session_.ok_) co_return std::unexpected(session_.failure("query PostgreSQL"));
    co_return outcome;
}

}  // namespace pgherd::sql
