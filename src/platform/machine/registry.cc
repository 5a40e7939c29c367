#include "platform/machine/registry.h"

#include <fmt/format.h>

#include "cluster/store_etcd/store_etcd.h"
#include "lib/eventloop/answer_of.h"
#include "platform/roster/key_change.h"
#include "postgres/scram/seal.h"

namespace pgherd::machine {
namespace {

constexpr const char* kRosterKey = "roster";
constexpr Duration kContention = std::chrono::seconds(10);

// The roster is encrypted, because an external etcd may have other users, and no TLS.
constexpr std::string_view kRosterPurpose = "pgherd roster";

// Empty for a record with a former key, as after a restore of etcd: a removed machine may have written that.
Result<Roster> unseal_roster(std::string_view sealed, const Identity& identity) {
    auto text = unseal(sealed, identity.cluster.roster_key, kRosterPurpose);
    if (!text && identity.spare) text = unseal(sealed, identity.spare->roster_key, kRosterPurpose);
    if (text) return parse_as<Roster>(*text);
    for (const auto& [fingerprint, key] : identity.cluster.former)
        if (unseal(sealed, key, kRosterPurpose)) return Roster();
    return fail("the roster in etcd is damaged, or encrypted with a key that this machine does not have");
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

Result<Registry> Registry::open(EventLoop& loop, const Home& home) {
    PGHERD_TRY(auto opened, open_etcd_store(loop, home.store, roster_prefix(home.identity.cluster.scope)));
    return Registry(std::move(opened), home);
}

Async<Roster> Registry::update(Change change) {
    const Roster known = home_->roster;
    const Instant deadline = after(kContention);
    while (true) {
        PGHERD_CO_TRY(const SnapshotPtr snapshot, co_await load_records(*store_));
        Swap swap{.key = kRosterKey, .expect = IfAbsent{}};
        Roster stored;
        if (const auto record = snapshot->records.find(kRosterKey); record != snapshot->records.end()) {
            PGHERD_CO_TRY(stored, unseal_roster(record->second.value, home_->identity));
            if (!stored.machines.empty() && stored.version.epoch < known.version.epoch)
                co_return fail(ErrorCode::unavailable, "the etcd from before the recovery is still running");
            swap.expect = IfRevision{record->second.modified};
        }
        Roster roster = stored.version >= known.version ? stored : known;
        if (change) PGHERD_CO_CHECK(change(roster));
        if (roster == stored) co_return roster;
        ++roster.version.serial;
        PGHERD_CO_TRY(const std::string key, sealing_key(home_->identity, roster));
        PGHERD_CO_TRY(swap.value, seal(write_json(roster), key, kRosterPurpose));
        const auto written = co_await swap_record(*store_, std::move(swap));
        if (written) co_return roster;
        const bool again = written.error().code == ErrorCode::conflict || written.error().maybe_done();
        if (!again || boottime_now() > deadline) co_return std::unexpected(written.error());
    }
}

}  // namespace pgherd::machine
