#include "platform/local/idle_store.h"

#include <map>
#include <utility>

#include "cluster/patroni/records.h"
#include "cluster/store_sqlite/store_sqlite.h"

namespace pgherd::local {

ClusterView view_of(const Snapshot& snapshot) {
    std::map<std::string, StoredRecord> records;
    for (const auto& [key, record] : snapshot.records)
        records[key] = {record.value, record.modified, record.lease};
    return parse_cluster(snapshot.revision, records);
}

template <class T>
Result<T> IdleStore::wait(auto start) {
    constexpr Duration kStorePatience = std::chrono::seconds(10);  // with a store that nobody else uses
    auto answer = std::make_shared<std::optional<Result<T>>>();
    start(loop_.clock().now() + kStorePatience,
          Done<T>([answer](Result<T> result) { *answer = std::move(result); }));
    loop_.run_until([&] { return answer->has_value(); }, kStorePatience + std::chrono::seconds(1));
    std::optional<Result<T>>& given = *answer;
    if (!given) return fail(ErrorCode::timeout, store_->describe() + " is not responding");
    return std::move(*given);
}

Result<std::unique_ptr<IdleStore>> IdleStore::open(const Directory& directory) {
    auto idle = std::make_unique<IdleStore>();
    PGHERD_TRY(idle->store_, open_sqlite_store(idle->loop_, directory.store().string()));
    return idle;
}

Result<SnapshotPtr> IdleStore::load() {
    return wait<SnapshotPtr>([&](Instant deadline, auto done) { store_->load(deadline, std::move(done)); });
}

Result<std::optional<Record>> IdleStore::config() {
    PGHERD_TRY(const SnapshotPtr snapshot, load());
    const auto found = snapshot->records.find("config");
    return found == snapshot->records.end() ? std::nullopt : std::optional(found->second);
}

Status IdleStore::swap(Swap swap) {
    PGHERD_CHECK(wait<Revision>(
        [&](Instant deadline, auto done) { store_->swap(std::move(swap), deadline, std::move(done)); }));
    return {};
}

}  // namespace pgherd::local
