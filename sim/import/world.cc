// What happens to the two servers, the invariants that concern them, and how a statement reaches them.
#include "sim/import/world.h"

#include <algorithm>

#include <fmt/format.h>

#include "sim/steward/histories.h"

namespace pgherd::sim::imports {

bool World::opened() const {
    return std::ranges::any_of(cluster.copies, [](const auto& copy) { return copy.second.open; });
}

void World::violation(std::string what) {
    trace(clock, "VIOLATION: " + what);
    if (first_violation.empty()) first_violation = std::move(what);
}

bool World::moment() {
    if (++moments != fatal_moment) return false;
    clock.post(kill_steward);
    return true;
}

Lsn World::advance_wal() {
    wal_end.value += 1024;
    wal_grew.notify();
    return wal_end;
}

// A commit in the cluster waits for the standbys, and so does all that precedes it.
void World::write() {
    if (opened() && clock.now() >= std::max(cluster_server.back, standbys_back)) replicate();
    SourceDatabase& database = any_of(source).second;
    if (lost || !database.open) return;
    auto& [name, table] = any_of(database.tables);
    const SourceDatabase::Change change{advance_wal(), name, table.incarnation, dice.next()};
    table.rows += change.rows;
    ++database.sequence;
    for (auto& [staging, slot] : database.slots)
        if (database.publications[staging].contains(name)) slot.changes.push_back(change);
}

void World::create_table(SourceDatabase& database, Flaw flaw) {
    if (lost || !database.open) return;
    ++incarnations;
    database.tables[fmt::format("t{}", incarnations)] = {incarnations, flaw, dice.next()};
    trace(clock, fmt::format("CREATE TABLE t{} with the flaw {}", incarnations, static_cast<int>(flaw)));
}

void World::migrate() {
    SourceDatabase& database = any_of(source).second;
    if (lost || !database.open) return;
    if (dice.chance(0.5))
        return create_table(database, dice.chance(0.5) ? Flaw::none : static_cast<Flaw>(1 + dice.below(4)));
    const std::string name = any_of(database.tables).first;
    trace(clock, "ALTER or DROP TABLE " + name);
    if (database.tables.size() > 1 && dice.chance(0.4))
        database.tables.erase(name);
    else
        database.tables[name] = {++incarnations, database.tables[name].flaw, dice.next()};
}

void World::crash_cluster(bool fails_over) {
    if (dice.chance(0.3)) flush();  // by the WAL writer
    if (fails_over && dice.chance(0.7)) flushed = replicated;
    cluster = flushed;
    if (fails_over) replicated = flushed;
    if (fails_over) primary = 1 - primary;
    record_lock.reset();
    cluster_server.restart(clock.now() + dice.between(100ms, 5s));
}

// The import promises to find this only in a table that it still compares before the cut-over.
void World::corrupt_a_row() {
    if (cluster.copies.empty() || record().phase != Phase::following || record().wants_cutover() ||
        record().offline)
        return;
    Copy& copy = any_of(cluster.copies).second;
    if (copy.tables.empty()) return;
    CopiedTable& table = any_of(copy.tables).second;
    if (!table.snapshot) return;
    ++table.rows;
    table.damaged = table.doubtful = true;
}

void World::lose_source(bool replace) {
    if (lost) return;
    const auto intact = [this](const auto& database) { return database.copied && can_continue(database); };
    copy_is_precious = record().keeps_databases_closed() && !record().offline &&
                       std::ranges::all_of(record().databases, intact) &&
                       held_wal(record()) <= record().limits.max_wal;
    lost = true;
    replaced = replace;
    source_server.restart(replace ? clock.now() + 2s : Instant::max());
    for (auto& [name, database] : source) database = {.tables = database.tables};
}

std::optional<std::int64_t> World::held_wal(const Record& import) const {
    std::optional<std::int64_t> held;
    for (const importing::Database& database : import.databases)
        if (const auto& slots = source.at(database.name).slots; slots.contains(database.staging))
            held = std::max<std::int64_t>(
                held.value_or(0),
                static_cast<std::int64_t>(bytes_between(slots.at(database.staging).confirmed, wal_end)));
    return held;
}

bool World::can_continue(const importing::Database& database) const {
    const auto& slots = source.at(database.name).slots;
    return cluster.copies.contains(database.staging) && slots.contains(database.staging) &&
           slots.at(database.staging).confirmed <= cluster.copies.at(database.staging).applied;
}

void World::delete_copy(const std::string& staging) {
    const auto copy = cluster.copies.find(staging);
    if (copy == cluster.copies.end()) return;
    if (copy->second.open) violation("an open database is deleted");
    if (copy_is_precious && !record().forgets_source) violation("the copy of a lost source is deleted");
    cluster.copies.erase(copy);
}

void World::check_one_side_is_closed() {
    if (lost || record().offline || !opened()) return;
    for (const auto& [name, database] : source)
        if (database.open) violation("both sides accept writes");
}

void World::check_copies_are_exact() {
    for (const importing::Database& database : record().databases) {
        const SourceDatabase& original = source.at(database.name);
        const Copy& copy = cluster.copies.at(database.staging);
        if (!copy.finished || !copy.sealed) violation("the copy is opened without all of its schema");
        if (copy.sequence != original.sequence) violation("the copy is opened with old sequences");
        for (const auto& [name, table] : copy.tables)
            if (!original.tables.contains(name)) violation("the copy is opened with the dropped " + name);
        for (const auto& [name, table] : original.tables) {
            if (listed(record().excluded.tables, name)) continue;
            const auto twin = copy.tables.find(name);
            if (twin == copy.tables.end() || twin->second.incarnation != table.incarnation)
                return violation("the copy is opened without the present " + name);
            if (twin->second.rows != table.rows && !listed(record().accepted, "rows of " + name))
                violation("the copy is opened with other rows in " + name);
            if (table.flaw == Flaw::alien && !listed(record().accepted, "table " + name))
                violation("the copy is opened with another definition of " + name);
        }
    }
}

Status Session::break_off(ErrorCode code, std::string why) {
    generation_ = -1;
    trace(world_.clock, fmt::format("  {}: {}", member_, why));
    return fail(code, std::move(why));
}

Status Session::check() {
    if (world_.clock.now() < server().back || (!on_source() && member_ != world_.primary))
        return break_off(ErrorCode::unavailable, "the server is unreachable");
    if (!generation_) generation_ = generation();
    if (generation_ != generation()) return break_off(ErrorCode::unavailable, "the session has ended");
    return {};
}

Async<void> Session::ask(std::string_view what, Duration typical) {
    trace(world_.clock, fmt::format("  {}: {}", member_, what));
    world_.moment();
    const bool silent = on_source() && world_.clock.now() < server().back;
    co_await pause_for(world_.clock, world_.dice.about(silent ? 1s : typical));
    if (world_.mishap()) co_return break_off(ErrorCode::failed, "the statement has failed");
    co_return check();
}

Async<void> Session::run(std::string_view what, std::function<void(World&)> effect, Duration typical) {
    struct Reply {
        bool done = false;
        Notifier arrived;
    };
    PGHERD_CO_CHECK(co_await ask(what, typical));
    const auto reply = std::make_shared<Reply>();
    const bool late = world_.moment() || world_.mishap();
    world_.clock.after(late ? world_.dice.between(0s, 8s) : 1ms,
                       [&world = world_, &now = generation(), then = generation(), reply, what,
                        effect = std::exchange(effect, nullptr)] {
                           reply->done = now == then;
                           reply->arrived.notify();
                           if (!reply->done) return;
                           trace(world.clock, fmt::format("     {} takes effect", what));
                           effect(world);
                           world.check_one_side_is_closed();
                           world.moment();
                       });
    co_await reply->arrived.wait(world_.clock, world_.clock.now() + world_.dice.between(10ms, 4s));
    if (!reply->done || world_.mishap()) co_return break_off(ErrorCode::timeout, "there is no answer");
    co_return Status{};
}

Async<void> Session::wait_for_standbys() {
    if (world_.clock.now() >= world_.standbys_back)
        co_return co_await run("wait for the standbys", &World::replicate);
    co_await pause_for(world_.clock, 3s);
    co_return break_off(ErrorCode::timeout, "no standby answers");
}

}  // namespace pgherd::sim::imports
