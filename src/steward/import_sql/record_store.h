// The port RecordStore, on a table in the cluster's database postgres.
#pragma once

#include "steward/core/tools.h"
#include "steward/import/ledger.h"

namespace pgherd::importing {

class SqlRecordStore final : public RecordStore {
  public:
    explicit SqlRecordStore(const steward::Tools& tools) : tools_(tools) {}

    Async<Record> read() override;
    Async<Record> write(std::function<Status(Record&)> edit, std::string statements) override;

  private:
    const steward::Tools& tools_;
};

}  // namespace pgherd::importing
