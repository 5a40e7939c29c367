// Reads and changes the record of the import.
//
// Each change locks the record's row, starts from what is stored, and waits for the synchronous standbys. So
// a change that has succeeded also settles every earlier one whose outcome was unknown.
#pragma once

#include <functional>

#include "lib/eventloop/async.h"
#include "steward/import_plan/record.h"

namespace pgherd::importing {

// A port. A cluster that has never imported has an empty record.
class RecordStore {
  public:
    virtual ~RecordStore() = default;
    virtual Async<Record> read() = 0;
    // Commits the edited record together with `statements`, and gives it.
    virtual Async<Record> write(std::function<Status(Record&)> edit, std::string statements) = 0;
    // Remembers the present key, which a record may still need after it has changed.
    virtual void remember_key() {}
    // Whether the record must be written again, to encrypt it with the present key.
    virtual bool has_new_key() const { return false; }
};

class Ledger {
  public:
    explicit Ledger(RecordStore& store) : store_(store) {}

    // As it was last read or written. Any co_await may replace it.
    const Record& record() const { return record_; }
    void forget() { record_ = {}; }
    // The outcome of a change is unknown, so the stored record may be newer. load() settles that too.
    bool unsettled() const { return writes_ > shown_; }
    Async<void> load();
    // Replaces a record that has ended.
    Async<void> begin(Record record, std::string statements);

    // `statements` run in the same transaction. Error: not_found, if the record is another import's now.
    Async<void> change(std::function<void(Record&)> edit, std::string statements = {});
    // The same for an edit that can refuse.
    Async<void> try_change(std::function<Status(Record&)> edit, std::string statements = {});
    Async<void> change_database(std::string staging, std::function<void(Database&)> edit);
    // Writes nothing if the record has the finding.
    Async<void> note(api::ImportFinding finding);

  private:
    Async<void> commit(std::function<Status(Record&)> edit, std::string statements);

    RecordStore& store_;
    Record record_;
    std::uint64_t writes_ = 0;  // that were sent; they may end in another order
    std::uint64_t shown_ = 0;   // the write that `record_` is from
};

}  // namespace pgherd::importing
