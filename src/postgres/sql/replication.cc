#include "postgres/sql/replication.h"

#include <libpq-fe.h>

namespace pgherd::sql {
namespace {

constexpr std::size_t kNumberSize = 8;
constexpr std::size_t kDataHeader = 1 + 3 * kNumberSize;  // two positions and a time
constexpr Duration kTimeToSend = std::chrono::seconds(30);

}  // namespace

Async<void> ReplicationReader::start(std::string command, Instant deadline) {
    PGHERD_CO_CHECK(sender_.begin_query());
    if (!PQsendQuery(sender_.connection_, command.c_str()))
        co_return std::unexpected(sender_.failure("query PostgreSQL"));
    PGHERD_CO_CHECK(co_await sender_.send_all(deadline));
    PGHERD_CO_CHECK(co_await sender_.await_result(deadline));
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQgetResult(sender_.connection_), PQclear);
    if (PQresultStatus(result.get()) != PGRES_COPY_BOTH)
        co_return std::unexpected(sender_.refusal(result.get()));
    co_return Status{};
}

Async<std::optional<ReplicationReader::Message>> ReplicationReader::next(Instant deadline) {
    for (bool polled = false;; polled = true) {
        char* bytes = nullptr;
        const int size = PQgetCopyData(sender_.connection_, &bytes, /*async=*/1);
        const std::unique_ptr<char, void (*)(void*)> owner(bytes, PQfreemem);
        const std::string_view message(bytes, static_cast<std::size_t>(std::max(size, 0)));
        if (message.starts_with('w') && message.size() > kDataHeader)
            co_return Message{.data = std::string(message.substr(kDataHeader))};
        if (message.starts_with('k')) {
            Lsn position;
            for (const char c : message.substr(1, kNumberSize))
                position.value = position.value << 8U | static_cast<std::uint8_t>(c);
            PGHERD_CO_CHECK(co_await acknowledge(position));
            co_return Message{.position = position};
        }
        if (size == -1) {
            PGHERD_CO_CHECK(co_await sender_.take_results(after(kTimeToSend)));
            co_return fail(ErrorCode::unavailable, "the server has ended the replication");
        }
        if (size == 0 && polled &&
            (boottime_now() >= deadline ||
             !co_await wait_ready(*sender_.socket_, StreamDescriptor::wait_read, deadline)))
            co_return std::nullopt;
        if (size < 0 || !PQconsumeInput(sender_.connection_))
            co_return std::unexpected(sender_.failure("read from PostgreSQL"));
    }
}

// The server sends no further keepalive, and does not shut down, until it has this answer.
Async<void> ReplicationReader::acknowledge(Lsn position) {
    std::string update = "r";
    for (std::size_t at = kNumberSize; at-- > 0;) update += static_cast<char>(position.value >> (8 * at));
    update.append(3 * kNumberSize + 1, '\0');  // flushed, applied, the time, and whether to reply
    if (PQputCopyData(sender_.connection_, update.data(), static_cast<int>(update.size())) != 1)
        co_return std::unexpected(sender_.failure("write to PostgreSQL"));
    co_return co_await sender_.send_all(after(kTimeToSend));
}

}  // namespace pgherd::sql
