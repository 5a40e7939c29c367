#include "postgres/sql/copy.h"

#include <algorithm>

#include <libpq-fe.h>

namespace pgherd::sql {
namespace {

constexpr std::size_t kCopyBuffer = std::size_t{128} * 1024;

}  // namespace

Async<void> CopyRelay::begin(Connection& session, std::string statements, Instant deadline) {
    PGHERD_CO_CHECK(session.begin_query());
    if (!PQsendQuery(session.connection_, statements.c_str()))
        co_return std::unexpected(session.failure("query PostgreSQL"));
    PGHERD_CO_CHECK(co_await session.send_all(deadline));
    while (true) {
        PGHERD_CO_CHECK(co_await session.await_result(deadline));
        const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQgetResult(session.connection_),
                                                                    PQclear);
        const ExecStatusType status = PQresultStatus(result.get());
        if (status == PGRES_COPY_OUT || status == PGRES_COPY_IN) co_return Status{};
        if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
            co_return std::unexpected(session.refusal(result.get()));
    }
}

// Fills the buffer with whole rows. False after the last one.
Async<bool> CopyRelay::receive(std::string& buffer, Instant deadline) {
    while (buffer.size() < kCopyBuffer) {
        char* row = nullptr;
        const int size = PQgetCopyData(from_.connection_, &row, /*async=*/1);
        if (size > 0) {
            buffer.append(row, static_cast<std::size_t>(size));
            PQfreemem(row);
            continue;
        }
        if (size == -1) co_return false;
        if (size == 0 && !co_await wait_ready(*from_.socket_, StreamDescriptor::wait_read, deadline))
            co_return fail(ErrorCode::timeout, "timed out waiting for data from PostgreSQL");
        if (size < 0 || !PQconsumeInput(from_.connection_))
            co_return std::unexpected(from_.failure("read from PostgreSQL"));
    }
    co_return true;
}

Async<void> CopyRelay::send(const std::string& buffer, Instant deadline) {
    // libpq copies what it is given, so a huge row goes in pieces.
    for (std::size_t at = 0; at < buffer.size(); at += 2 * kCopyBuffer) {
        const std::size_t size = std::min(2 * kCopyBuffer, buffer.size() - at);
        if (PQputCopyData(to_.connection_, buffer.data() + at, static_cast<int>(size)) != 1)
            co_return std::unexpected(to_.failure("write to PostgreSQL"));
        PGHERD_CO_CHECK(co_await to_.send_all(deadline));
    }
    co_return Status{};
}

Async<void> CopyRelay::run(std::string copy_out, std::string copy_in, Instant deadline) {
    PGHERD_CO_CHECK(co_await begin(to_, std::move(copy_in), deadline));
    PGHERD_CO_CHECK(co_await begin(from_, std::move(copy_out), deadline));
    std::string buffer;
    for (bool more = true; more; buffer.clear()) {
        PGHERD_CO_TRY(more, co_await receive(buffer, deadline));
        PGHERD_CO_CHECK(co_await send(buffer, deadline));
        copied_(buffer.size());
        // Two fast servers would otherwise keep everything else off the event loop.
        if (more) co_await pause_for(Duration{});
    }
    // The rows also end when the source has failed, and then they must not be committed.
    PGHERD_CO_CHECK(co_await from_.take_results(deadline));
    if (PQputCopyEnd(to_.connection_, nullptr) != 1)
        co_return std::unexpected(to_.failure("write to PostgreSQL"));
    PGHERD_CO_CHECK(co_await to_.take_results(deadline));
    co_return Status{};
}

}  // namespace pgherd::sql
