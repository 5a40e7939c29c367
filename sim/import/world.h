// The two servers of an import, at the level of steward/import/ports.h. All of it outlives the stewards.
//
// The cluster has three states: the present one, the one on its disk, and the one on its standbys. There is
// no SQL, and there are no roles, locks or long transactions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "sim/clock.h"
#include "sim/dice.h"
#include "sim/import/databases.h"

namespace pgherd::sim::imports {

using namespace std::chrono_literals;
using importing::Phase;
using importing::Record;

inline bool listed(const importing::Names& names, const std::string& name) {
    return std::ranges::count(names, name) > 0;
}

// A port that breaks its contract, to show that the histories notice.
enum class PlantedFault : std::uint8_t { none, ignores_standbys, spares_sessions, compares_nothing };

struct Cluster {
    std::shared_ptr<const Record> record = std::make_shared<Record>();
    std::map<std::string, Copy> copies;  // by staging name, even once they are open
};

struct Server {
    // Each grows when such sessions are ended.
    int sessions = 0;
    int lasting_sessions = 0;  // of the guard and of the ledger
    Instant back;              // it is unreachable until then

    void restart(Instant until) { *this = {sessions + 1, lasting_sessions + 1, std::max(back, until)}; }
};

struct World {
    World(std::uint64_t seed, PlantedFault planted) : dice(seed), fault(planted) {}

    const Record& record() const { return *cluster.record; }
    bool opened() const;
    void violation(std::string what);
    bool mishap() { return dice.chance(mishaps); }
    // Counts a moment before, within or after a call. True if the steward is killed at it.
    bool moment();

    // The application.
    void write();
    void create_table(SourceDatabase& database, Flaw flaw = Flaw::none);
    void migrate();
    Lsn advance_wal();

    void flush() { flushed = cluster; }
    void replicate() { replicated = flushed = cluster; }
    void crash_cluster(bool fails_over);
    void corrupt_a_row();
    void lose_source(bool replace);
    // An administrator who has called the source lost sees to it that it stays so.
    void forget_source() { lose_source(/*replace=*/false); }
    std::optional<std::int64_t> held_wal(const Record& import) const;
    // Whether the slot has all that the copy still needs.
    bool can_continue(const importing::Database& database) const;
    void delete_copy(const std::string& staging);

    void check_one_side_is_closed();
    void check_copies_are_exact();

    template <class Map>
    auto& any_of(Map& map) {
        return *std::next(map.begin(), static_cast<std::ptrdiff_t>(dice.below(map.size())));
    }

    VirtualClock clock;
    Dice dice;
    PlantedFault fault;
    std::string first_violation;
    double mishaps = 0;  // the chance of each way in which a call can fail
    int moments = 0;
    int fatal_moment = 0;
    std::function<void()> kill_steward;

    Server source_server;
    std::map<std::string, SourceDatabase> source;
    Lsn wal_end{1};
    Notifier wal_grew;
    int incarnations = 0;
    bool lost = false, replaced = false;  // for good; a replaced source is lost too
    bool copy_is_precious = false;        // it was complete when the source was lost

    Server cluster_server;
    int primary = 0;
    Cluster cluster, flushed, replicated;
    std::weak_ptr<int> record_lock;  // the commit that is on its way owns it
    Instant standbys_back;           // nothing is replicated until then
    bool overloaded = false;         // the cluster applies nothing
    Duration table_copy_time = 500ms;
    std::set<std::string> failed_cutovers;  // as the primary's steward has reported them
    std::map<int, int> times_copied;        // by incarnation
};

// Connects at its first use, and stays broken after an error.
class Session {
  public:
    enum Kind : std::uint8_t { source, guard, cluster, ledger };
    Session(World& world, int member, Kind kind) : world_(world), member_(member), kind_(kind) {}

    // A statement without an effect. The caller then looks at the world.
    Async<void> ask(std::string_view what, Duration typical = 5ms);
    // `effect` may run after the call has ended, so it must not refer to a port.
    Async<void> run(std::string_view what, std::function<void(World&)> effect, Duration typical = 5ms);
    Async<void> wait_for_standbys();
    Status check();

  private:
    bool on_source() const { return kind_ == source || kind_ == guard; }
    Server& server() const { return on_source() ? world_.source_server : world_.cluster_server; }
    int& generation() const {
        return kind_ == source || kind_ == cluster ? server().sessions : server().lasting_sessions;
    }
    Status break_off(ErrorCode code, std::string why);

    World& world_;
    int member_;
    Kind kind_;
    std::optional<int> generation_;
};

std::unique_ptr<importing::Workplace> make_workplace(World& world, int member);
std::unique_ptr<importing::DatabaseCopy> make_copy(World& world, int member, importing::Database database,
                                                   const importing::Ledger& ledger,
                                                   importing::Progress& progress);

}  // namespace pgherd::sim::imports
