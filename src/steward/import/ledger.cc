#include "steward/import/ledger.h"

#include <algorithm>

namespace pgherd::importing {

Async<void> Ledger::load() {
    if (unsettled()) co_return co_await commit([](Record& /*stored*/) { return Status{}; }, {});
    const std::uint64_t shown = shown_;
    PGHERD_CO_TRY(Record stored, co_await store_.read());
    if (shown == shown_) record_ = std::move(stored);
    co_return Status{};
}

Async<void> Ledger::begin(Record record, std::string statements) {
    co_return co_await try_change(
        [&](Record& stored) -> Status {
            if (stored.phase != Phase::ended)
                return fail(ErrorCode::conflict, "another import is in progress");
            stored = record;
            return {};
        },
        std::move(statements));
}

Async<void> Ledger::try_change(std::function<Status(Record&)> edit, std::string statements) {
    return commit(
        [this, edit = std::move(edit)](Record& next) -> Status {
            if (next.tag != record_.tag)
                return fail(ErrorCode::not_found, "the record of the import is no longer in the cluster");
            return edit(next);
        },
        std::move(statements));
}

Async<void> Ledger::commit(std::function<Status(Record&)> edit, std::string statements) {
    std::uint64_t write = 0;
    const auto edit_and_count = [&](Record& next) -> Status {
        PGHERD_CHECK(edit(next));
        write = ++writes_;
        if (next.phase == Phase::ended) next.forget_secrets();
        return {};
    };
    PGHERD_CO_TRY(Record next, co_await store_.write(edit_and_count, std::move(statements)));
    if (write > shown_) {
        shown_ = write;
        record_ = std::move(next);
    }
    co_return Status{};
}

Async<void> Ledger::change(std::function<void(Record&)> edit, std::string statements) {
    return try_change(
        [edit = std::move(edit)](Record& record) {
            edit(record);
            return Status{};
        },
        std::move(statements));
}

Async<void> Ledger::change_database(std::string staging, std::function<void(Database&)> edit) {
    return change([staging = std::move(staging), edit = std::move(edit)](Record& record) {
        edit(record.database(staging));
    });
}

Async<void> Ledger::note(api::ImportFinding finding) {
    if (std::ranges::count(record_.operation.findings, finding) > 0) co_return Status{};
    co_return co_await change([&](Record& record) { record.note(finding); });
}

}  // namespace pgherd::importing
