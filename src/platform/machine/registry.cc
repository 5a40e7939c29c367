#include "platform/machine/registry.h"

#include <fmt/format.h>

#include "cluster/store_etcd/store_etcd.h"
#include "lib/eventloop/answer_of.h"
#include "postgres/scram/seal.h"

namespace pgherd::machine {
namespace {

constexpr const char* kRosterKey = "roster";
constexpr Duration kContention = std::chrono::seconds(10);

// The roster is encrypted, because an external etcd may have other users, and no TLS.
constexpr std::string_view kRosterPurpose = "pgherd roster";

Result<std::string> unseal_roster(std::string_view sealed, std::string_view key) {
    if (auto text = unseal(sealed, key, kRosterPurpose)) return std::move(*text);
    return fail("the roster in etcd is damaged, or belongs to another cluster of the same name");
}

}  // namespace

std::string agents_prefix(const std::string& scope) {
    return fmt::format("/{}/{}/", ClusterSpec().namespace_, scope);
}

std::string roster_prefix(const std::string& scope) {
    return fmt::format("/pgherd-machines/{}/", scope);
}

Async<SnapshotPtr> load_records(Store& store) {
    return answer_of<Result<SnapshotPtr>>(
        [&store](auto done) { store.load(after(kEtcdPatience), std::move(done)); });
}

Async<Revision> swap_record(Store& store, Swap swap) {
    return answer_of<Result<Revision>>([&store, swap = std::move(swap)](auto done) {
        store.swap(swap, after(kEtcdPatience), std::move(done));
    });
}

Result<Registry> Registry::open(EventLoop& loop, const StoreConfig& store, const ClusterKeys& keys) {
    PGHERD_TRY(auto opened, open_etcd_store(loop, store, roster_prefix(keys.scope)));
    return Registry(std::move(opened), keys.roster_key);
}

Async<Roster> Registry::update(Roster known, Change change) {
    const Instant deadline = after(kContention);
    while (true) {
        PGHERD_CO_TRY(const SnapshotPtr snapshot, co_await load_records(*store_));
        Swap swap{.key = kRosterKey, .expect = IfAbsent{}};
        Roster stored;
        if (const auto record = snapshot->records.find(kRosterKey); record != snapshot->records.end()) {
            PGHERD_CO_TRY(const std::string text, unseal_roster(record->second.value, key_));
            PGHERD_CO_TRY(stored, parse_as<Roster>(text));
            if (stored.version.epoch < known.version.epoch)
                co_return fail(ErrorCode::unavailable, "the etcd from before the recovery is still running");
            swap.expect = IfRevision{record->second.modified};
        }
        Roster roster = stored.version >= known.version ? stored : known;
        if (change) PGHERD_CO_CHECK(change(roster));
        if (roster == stored) co_return roster;
        ++roster.version.serial;
        PGHERD_CO_TRY(swap.value, seal(write_json(roster), key_, kRosterPurpose));
        const auto written = co_await swap_record(*store_, std::move(swap));
        if (written) co_return roster;
        const bool again = written.error().code == ErrorCode::conflict || written.error().maybe_done();
        if (!again || boottime_now() > deadline) co_return std::unexpected(written.error());
    }
}

}  // namespace pgherd::machine
