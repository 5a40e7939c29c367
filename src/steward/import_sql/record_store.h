// The port RecordStore, on a table in the cluster's database postgres.
//
// Members of pg_read_all_data can read that table, and backups keep it. So the source's password is encrypted
// with the replication password, which all members have and which is in neither.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "steward/core/tools.h"
#include "steward/import/ledger.h"

namespace pgherd::importing {

class SqlRecordStore final : public RecordStore {
  public:
    explicit SqlRecordStore(const steward::Tools& tools) : tools_(tools) {}

    Async<Record> read() override;
    Async<Record> write(std::function<Status(Record&)> edit, std::string statements) override;
    void remember_key() override;
    bool has_new_key() const override { return used_key_ && *used_key_ != key(); }

  private:
    const std::string& key() const;
    // Returns the encrypted password if no key fits. The record then has none.
    std::string decrypt(Record& record);

    const steward::Tools& tools_;
    std::vector<std::string> former_keys_;  // a write with an unknown outcome may have left any of them
    std::optional<std::string> used_key_;   // for the stored record; absent if it has no password
};

}  // namespace pgherd::importing
