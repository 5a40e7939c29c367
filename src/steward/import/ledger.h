// Reads and changes the record of the import.
//
// Each change locks the record's row, starts from what is stored, and waits for the synchronous standbys. So
// a change that has succeeded also settles every earlier one whose outcome was unknown.
#pragma once

#include <functional>

#include "steward/core/tools.h"
#include "steward/import_plan/record.h"

namespace pgherd::importing {

class Ledger {
  public:
    explicit Ledger(const steward::Tools& tools) : tools_(tools) {}

    // As it was last read or written. Any co_await may replace it.
    const Record& record() const { return record_; }
    void forget() { record_ = {}; }
    Async<void> load();
    // Replaces a record that has ended.
    Async<void> begin(Record record, std::string statements);

    // `statements` run in the same transaction. Error: not_found, if the record is another import's now.
    Async<void> change(std::function<void(Record&)> edit, std::string statements = {});
    // The same for an edit that can refuse.
    Async<void> try_change(std::function<Status(Record&)> edit, std::string statements = {});
    Async<void> change_database(std::string staging, std::function<void(Database&)> edit);

  private:
    const steward::Tools& tools_;
    Record record_;
    std::uint64_t writes_ = 0;  // that have locked the row; they may end in another order
    std::uint64_t shown_ = 0;   // the write that `record_` is from
};

}  // namespace pgherd::importing
