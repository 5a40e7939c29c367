#include "sim/gateway.h"

#include <utility>

#include <fmt/format.h>

#include "cluster/api/gateway_report.h"
#include "lib/base/text.h"

namespace pgherd::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

SimGateway::SimGateway(World& world, Dice dice, int member, int members, GatePtr gate, Rest rest,
                       const agent::Events& events)
    : world_(world),
      dice_(dice),
      member_(member),
      gate_(std::move(gate)),
      rest_(std::move(rest)),
      events_(events),
      recipients_(static_cast<std::size_t>(members)) {
    after(milliseconds(500), [this] { report_regularly(); });
}

void SimGateway::after(Duration delay, std::function<void()> then) {
    world_.clock.after(delay, [gate = gate_, then = std::move(then)] {
        if (gate->alive()) then();
    });
}

// One event at a time, so that the trace shows every state that a reader can see.
void SimGateway::read_events() {
    constexpr std::string_view kType = "event: ";
    constexpr std::string_view kData = "data: ";
    std::string type;
    for (const std::string& line : split(events_.next(last_id_), '\n')) {
        if (line.starts_with(kType)) type = line.substr(kType.size());
        if (!line.starts_with(kData)) continue;
        const bool held = snapshot_.handing_over.has_value();
        api::apply_event(snapshot_, type, std::string_view(line).substr(kData.size()));
        if (held && !snapshot_.handing_over)
            world_.trace.note(member_, "gateway resumes", 0, [&] { return snapshot_.primary.value_or(""); });
    }
    follow_snapshot();
}

void SimGateway::follow_snapshot() {
    for (int member = 0; std::cmp_less(member, recipients_.size()) && !hangs_; ++member) {
        const std::string name = fmt::format("m{}", member + 1);
        const api::ClusterMember* listed = snapshot_.find(name);
        const bool stops = snapshot_.handing_over == name || (listed != nullptr && listed->stopping);
        Recipient& recipient = recipients_[static_cast<std::size_t>(member)];
        if (const bool announced = listed != nullptr && listed->preparing;
            std::exchange(recipient.prepares, announced) != announced)
            prepare(member, announced);
        if (std::exchange(recipient.stops, stops) == stops) continue;
        ++recipient.changes;
        recipient.ready = false;
        if (stops)
            drain(member);
        else
            after(dice_.about(milliseconds(1)), [this, member] { report(member); });
    }
}

void SimGateway::prepare(int member, bool announced) {
    Recipient& recipient = recipients_[static_cast<std::size_t>(member)];
    recipient.prepared = false;
    after(dice_.about(milliseconds(1)), [this, member] { report(member); });
    if (!announced) return;
    const auto work =
        dice_.chance(0.8) ? dice_.about(milliseconds(20)) : dice_.between(seconds(1), seconds(6));
    after(work, [this, member, &recipient] {
        recipient.prepared = recipient.prepares;
        report(member);
    });
}

void SimGateway::drain(int member) {
    if (dice_.chance(0.05)) {
        hangs_ = true;
        world_.trace.note(member_, "gateway hangs", static_cast<std::uint64_t>(member_ + 1));
        after(dice_.between(seconds(5), seconds(20)), [this] {
            hangs_ = false;
            world_.trace.note(member_, "gateway goes on", static_cast<std::uint64_t>(member_ + 1));
            follow_snapshot();
            report_to_all();
        });
        return;
    }
    const auto transactions_end =
        dice_.chance(0.8) ? dice_.about(milliseconds(5)) : dice_.between(milliseconds(100), seconds(6));
    Recipient& recipient = recipients_[static_cast<std::size_t>(member)];
    after(transactions_end, [this, member, &recipient, changes = recipient.changes] {
        if (recipient.changes != changes || hangs_) return;
        recipient.ready = true;
        world_.trace.note(member, "gateway is ready", static_cast<std::uint64_t>(member_ + 1));
        report(member);
    });
}

void SimGateway::report(int member) {
    if (hangs_ || !world_.network.both_ways(member, member_)) return;
    HttpRequest request;
    request.method = "PUT";
    request.path = "/gateway";
    const Recipient& recipient = recipients_[static_cast<std::size_t>(member)];
    request.body = write_json(api::GatewayReport{.name = fmt::format("g{}", member_ + 1),
                                                 .port = 7432,
                                                 .ready = recipient.ready,
                                                 .prepared = recipient.prepared});
    request.peer_address = host_of(member_);
    static_cast<void>(rest_(member, std::move(request), [](const HttpResponse&) {}));
}

void SimGateway::report_to_all() {
    for (int member = 0; std::cmp_less(member, recipients_.size()); ++member) report(member);
}

// More often than a real one, which also reports whenever it opens a session on another member.
void SimGateway::report_regularly() {
    report_to_all();
    after(seconds(3), [this] { report_regularly(); });
}

}  // namespace pgherd::sim
