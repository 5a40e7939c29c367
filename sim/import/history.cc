// The events of a history, and what must hold at its end.
#include "sim/import/history.h"

#include <algorithm>

#include "sim/steward/histories.h"
#include "steward/import/import_duty.h"

namespace pgherd::sim::imports {
namespace {

using api::OperationKind;

constexpr Duration kPatience = 10min;
constexpr int kMostMomentsPerSecond = 100;  // over 30 s; more is a loop without a pause
constexpr int kMostCalmCutovers = 3;        // the first may meet what the faults have left

}  // namespace

History::History(std::uint64_t seed, PlantedFault fault) : world_(seed, fault) {
    for (const char* name : {"shop", "blog"})
        if (world_.source.empty() || world_.dice.chance(0.4))
            for (int table = 0; table < 2; ++table) world_.create_table(world_.source[name]);
    world_.kill_steward = [this] { kill_steward(); };
    for (int index = 0; index < 2; ++index) {
        members_.at(index).situation.self = std::to_string(index);
        members_.at(index).situation.primary = "0";
        start_steward(index);
    }
    keep_writing();
}

Async<api::Reply> History::call(api::Request /*request*/) {
    co_return api::Reply{200, write_json(api::ImportSource{"host=old user=importer", "secret"})};
}
Async<api::Reply> History::call_member(std::string /*api_url*/, api::Request /*request*/) {
    co_return fail("the import asks no other member");
}

void History::wait(Duration duration) {
    bool over = false;
    world_.clock.after(duration, [&over] { over = true; });
    const auto work = [this] {
        for (Member& member : members_)
            if (member.steward && world_.clock.now() >= member.thaws) member.steward->work();
    };
    for (work(); !over && world_.clock.run_one();) work();
}

// It has not heard of the orders that were sent while it was down.
void History::start_steward(int index) {
    Member& member = members_.at(index);
    member.situation.orders.clear();
    member.steward = std::make_unique<StewardProcess>(world_.clock);
    member.steward->tell(member.situation);
    member.steward->add(
        importing::make_import_duty({member.steward->context(), world_.clock, *this, *this, cluster_},
                                    make_workplace(world_, index)),
        [this] { hear_report(); });
}

void History::kill_steward() {
    if (!members_.at(world_.primary).steward) return;
    trace(world_.clock, "the steward is killed");
    members_.at(world_.primary).steward.reset();
    world_.clock.after(world_.dice.about(500ms), [this, index = world_.primary] { start_steward(index); });
}

// The former steward may be frozen, and then goes on for a while as if nothing had happened.
void History::fail_over() {
    if (world_.clock.now() < members_.at(1 - world_.primary).thaws + 10s) return;
    Member& former = members_.at(world_.primary);
    former.thaws = world_.clock.now() + (world_.dice.chance(0.5) ? world_.dice.between(0s, 20s) : 0s);
    world_.crash_cluster(/*fails_over=*/true);
    trace(world_.clock, fmt::format("failover to {}", world_.primary));
    world_.clock.after(former.thaws - world_.clock.now(), [] {});
    for (Member& member : members_)
        world_.clock.after(
            std::max<Duration>(member.thaws - world_.clock.now(), 0s) + world_.dice.between(0s, 2s),
            [&member, primary = world_.primary] {
                member.situation.primary = std::to_string(primary);
                if (member.steward) member.steward->tell(member.situation);
            });
}

void History::send(api::Order order) {
    trace(world_.clock, write_json(order));
    Member& member = members_.at(world_.primary);
    member.situation.orders.push_back(std::move(order));
    if (member.steward) member.steward->tell(member.situation);
}

void History::order_import() {
    api::Order order = api::Order::of(OperationKind::import, fmt::format("import-{}", ++orders_));
    order.import = options_;
    send(std::move(order));
}

void History::order_cutover(bool without_source) {
    api::Order order = api::Order::of(OperationKind::cutover, fmt::format("cutover-{}", ++orders_));
    order.forget = without_source;
    order.import = {.accept = options_.accept};
    send(std::move(order));
}

// `type` tells it from an earlier cancellation, which the steward would not carry out again.
void History::cancel(const std::string& id, bool forget) {
    api::Order order = api::Order::of(OperationKind::import, id).cancellation();
    order.forget = forget;
    order.type = std::to_string(++orders_);
    send(std::move(order));
}

void History::keep_writing() {
    if (!options_.offline) world_.write();
    world_.clock.after(world_.dice.about(world_.record().wants_cutover() ? 50ms : 1s),
                       [this] { keep_writing(); });
}

void History::cause_a_fault() {
    const std::uint64_t fault = world_.dice.below(100);
    const Instant later = world_.clock.now() + world_.dice.between(100ms, 8s);
    const auto happens = [&](std::uint64_t below, std::string_view what) {
        if (fault < below) trace(world_.clock, what);
        return fault < below;
    };
    if (fault < 15) return kill_steward();
    if (fault < 30) return fail_over();
    if (happens(40, "the cluster crashes")) return world_.crash_cluster(/*fails_over=*/false);
    if (happens(47, "the source restarts")) return world_.source_server.restart(later);
    if (happens(55, "the link is cut"))
        world_.source_server.back = std::max(world_.source_server.back, later);
    else if (happens(59, "a slot is lost"))
        world_.any_of(world_.source).second.slots.clear();
    else if (happens(61, "the source is lost or replaced"))
        world_.lose_source(world_.dice.chance(0.5));
    else if (happens(63, "the cluster is overloaded"))
        world_.overloaded = true;
    else if (happens(73, "a row is corrupted"))
        world_.corrupt_a_row();
    else if (happens(79, "the standbys are gone"))
        world_.standbys_back = world_.clock.now() + world_.dice.between(1s, 40s);
    else if (!options_.offline)
        world_.migrate();
}

void History::give_any_order() {
    const std::uint64_t order = world_.dice.below(100);
    const Record& record = world_.record();
    if (order < 15 || record.phase == Phase::ended) {
        order_import();
        if (world_.dice.chance(0.2)) cancel(fmt::format("import-{}", orders_), false);
    } else if (order < 85) {
        order_cutover(/*without_source=*/order < 20);
    } else if (order < 92) {
        if (!record.cutover.id.empty()) cancel(record.cutover.id, false);
    } else {
        cancel(record.operation.id, /*forget=*/order == 99);
    }
}

// The short steps are those of an import that begins, or of a cut-over, so events crowd there.
void History::disturb(Duration duration) {
    options_.offline = world_.dice.chance(0.1);
    if (world_.dice.chance(0.1)) options_.max_wal = "32kB";
    world_.mishaps = world_.dice.chance(0.3) ? 0 : world_.dice.unit() * 0.01;
    order_import();
    const Instant end = world_.clock.now() + duration;
    for (bool ordered = true;
         world_.clock.now() < end && !(world_.opened() && world_.record().phase == Phase::ended);) {
        const Instant next =
            world_.clock.now() + world_.dice.between(0s, ordered && world_.dice.chance(0.5) ? 600ms : 6s);
        const bool aims_at_pause = world_.dice.chance(0.7) && world_.record().phase != Phase::pausing;
        while (world_.clock.now() < next && !(aims_at_pause && world_.record().phase == Phase::pausing))
            wait(ordered || world_.record().wants_cutover() ? 100ms : next - world_.clock.now());
        ordered = world_.dice.chance(world_.record().phase == Phase::pausing ? 0.15 : 0.5);
        ordered ? give_any_order() : cause_a_fault();
    }
    world_.mishaps = 0;
    options_.max_wal = "1GB";
}

api::DutyReport History::report() const {
    const auto& steward = members_.at(world_.primary).steward;
    return steward ? steward->update().report.duty(api::kImportDuty) : api::DutyReport{};
}

void History::hear_report() {
    if (!world_.record().wants_cutover()) return;
    const api::DutyReport shown = report();
    const auto cutover = shown.orders.find(world_.record().cutover.id);
    if (cutover != shown.orders.end() && cutover->second.state == api::OperationState::failed)
        world_.failed_cutovers.insert(cutover->first);
}

void History::administer() {
    const Record& record = world_.record();
    const api::DutyReport report = this->report();
    trace(world_.clock, "the report: " + report.text);
    // A client repeats its order until the steward lists it.
    if (record.phase == Phase::ended || !report.orders.contains(record.operation.id)) return order_import();
    if (world_.lost) {
        const bool can_open = record.has_copy() && !record.offline && record.is_copied();
        for (const importing::Difference& difference : record.differences)
            if (!listed(options_.accept, difference.name)) options_.accept.push_back(difference.name);
        if (report.fails())
            can_open ? order_cutover(/*without_source=*/true) : cancel(record.operation.id, true);
        return;
    }
    // As the documentation says, by hand: without its slots, the import does not know that it may.
    if (report.fails() && record.phase == Phase::pausing && !world_.held_wal(record) &&
        world_.record_lock.expired())
        for (auto& [name, database] : world_.source) database.open = true;
    if (report.fails()) return;
    if (report.warning) world_.overloaded = false;
    const auto shown = report.orders.find(record.operation.id);
    if (shown == report.orders.end() || !shown->second.ready || record.wants_cutover()) return;
    const api::ImportOptions before = options_;
    for (const api::ImportFinding& finding : shown->second.findings)
        if (finding.obstacle && report.warning && !finding.name.empty())
            options_.accept.push_back(finding.name);
    for (const auto& [database, original] : world_.source)
        for (const auto& [name, table] : original.tables)
            if ((table.flaw == Flaw::uncopyable || table.flaw == Flaw::unappliable) &&
                (report.warning || calm_cutovers_ > 0) && !listed(record.excluded.tables, name))
                options_.exclude_tables.push_back(name);
    if (options_ != before) return order_import();
    if (record.offline || report.warning) return;
    if (++calm_cutovers_ > kMostCalmCutovers)
        world_.violation("the cut-over keeps failing: " + record.cutover.text);
    order_cutover();
}

std::string History::complete() {
    const Instant deadline = world_.clock.now() + kPatience;
    const auto over = [this] {
        return world_.record().phase == Phase::ended && (world_.opened() || world_.lost);
    };
    for (int turn = 0, moments = world_.moments; !over() && world_.first_violation.empty(); ++turn) {
        if (world_.clock.now() > deadline) world_.violation("the import gets nowhere");
        if (turn % 15 == 0 &&
            world_.moments - std::exchange(moments, world_.moments) > 30 * kMostMomentsPerSecond)
            world_.violation("the steward is busy without a pause");
        wait(2s);
        if (!over()) administer();
    }
    // For late statements, and for a former steward that is still frozen.
    wait(25s);
    if (over()) check_the_end();
    return over() || !world_.first_violation.empty() ? world_.first_violation : complete();
}

void History::check_the_end() {
    const Record& record = world_.record();
    if (record.tag.empty()) return;  // The source was lost before any import began.
    for (const auto& [staging, copy] : world_.cluster.copies)
        if (!copy.open) world_.violation("a copy is left in the cluster");
    if (!record.source.password.empty()) world_.violation("the record keeps the password");
    if (record.operation.open() || record.wants_cutover()) world_.violation("an operation never ends");
    if (world_.opened() != (record.operation.state == api::OperationState::done))
        world_.violation("the outcome of the import is reported wrongly");
    if (world_.lost) return;
    world_.check_copies_are_exact();
    for (const importing::Database& database : record.databases) {
        const SourceDatabase& original = world_.source.at(database.name);
        const bool told = std::ranges::count(record.operation.findings, "drop " + database.staging,
                                             &api::ImportFinding::remedy) > 0;
        if (!original.slots.empty()) world_.violation("a slot is left on the source");
        if (original.publications.size() > (told ? 1 : 0))
            world_.violation("a publication is left on the source");
    }
}

}  // namespace pgherd::sim::imports
