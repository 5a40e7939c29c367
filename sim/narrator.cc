#include "sim/narrator.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cluster/api/member_status.h"

namespace pgherd::sim {

namespace {

int number_of(const MemberName& member) {
    return std::stoi(member.text().substr(1)) - 1;  // "m1"
}

std::string_view text_of(std::string_view rule) {
    const auto& rules = ha::rules();
    return std::ranges::find(rules, rule, &ha::RuleInfo::name)->text;
}

}  // namespace

Narrator::Narrator(Trace& trace, VirtualClock& clock, StoreServer& store) : trace_(trace), store_(store) {
    if (!trace.read()) return;
    // The server must not be called while it tells of a change.
    listening_ = store.on_change([this, &clock] { clock.post([this] { look_at_the_store(); }); });
}

void Narrator::decided(const ha::Observation& seen, const ha::Decision& decision) {
    if (!trace_.read()) return;
    const int member = number_of(seen.self.name);
    std::string receivers = "WAL goes to:";
    for (const ReplicationRow& row : seen.pg.replication) receivers += " " + row.application_name;
    if (std::exchange(receivers_[seen.self.name], receivers) != receivers)
        trace_.tell(member, "sees", receivers);
    auto text = fmt::format("{}: {}", decision.rule, decision.text);
    if (std::string& last = decisions_[seen.self.name]; last != text) {
        trace_.tell(member, "decides", text);
        last = std::move(text);
    }
    for (const auto duty : decision.duties)
        trace_.tell(member, "decides", fmt::format("{}: {}", duty, text_of(duty)));
}

void Narrator::answered(int member, const HttpRequest& question, const HttpResponse& answer) {
    if (!trace_.read() || question.path != "/patroni") return;
    // The address of m3 is 10.0.0.3.
    const std::string asker = "m" + question.peer_address.substr(question.peer_address.rfind('.') + 1);
    const auto status = api::parse_peer_status(answer.body);
    trace_.tell(member, "answers",
                !status ? asker + ": PostgreSQL does not run here"
                        : fmt::format("{}: a {} at {} on timeline {}", asker,
                                      status->in_recovery ? "standby" : "primary",
                                      to_string(status->position.lsn), status->position.timeline.value));
}

void Narrator::look_at_the_store() {
    std::map<std::string, std::string> now;
    for (const auto& [key, record] : store_.snapshot()->records) now[key] = record.value;
    for (const auto& [key, value] : now)
        if (const auto before = records_.find(key); before == records_.end() || before->second != value)
            trace_.tell(Trace::kNobody, "store", fmt::format("{} = {}", key, value));
    for (const auto& [key, value] : records_)
        if (!now.contains(key)) trace_.tell(Trace::kNobody, "store", fmt::format("{} is deleted", key));
    records_ = std::move(now);
}

}  // namespace pgherd::sim
