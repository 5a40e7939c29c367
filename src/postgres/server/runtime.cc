#include "postgres/server/runtime.h"

namespace pgherd::postgres {

void Runtime::accept_operations() {
    begun_ = true;
    begun_changed_.notify();
}

void Runtime::close() {
    closed_ = true;
    tasks_.close();
}

void Runtime::spawn(asio::awaitable<void> task) {
    const auto keep = [](std::shared_ptr<void>, asio::awaitable<void> kept) -> asio::awaitable<void> {
        co_await std::move(kept);
    };
    tasks_.spawn(keep(keep_alive(), std::move(task)));
}

void Runtime::emit(PostgresEvent event) const {
    if (events_) events_(event);
}

}  // namespace pgherd::postgres
