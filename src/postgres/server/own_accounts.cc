#include "postgres/server/own_accounts.h"

namespace pgherd::postgres {

std::string_view Instance::OwnAccounts::column() {
    return "NULL";
}

Async<void> Instance::OwnAccounts::look(Connection& session, std::string, const PostgresState& state,
                                        Instant deadline) {
    if (server_.former_passwords_.empty()) co_return Status{};
    co_return co_await server_.change_passwords(session, state.streaming(), deadline);
}

Async<bool> Instance::OwnAccounts::locked_out(Error, ConnectionParameters&, bool) {
    co_return false;
}

Async<bool> Instance::OwnAccounts::regain_rights(Connection&, Instant) {
    co_return false;
}

}  // namespace pgherd::postgres
