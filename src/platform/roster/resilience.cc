#include "platform/roster/resilience.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/model/dispensable.h"
#include "lib/base/text.h"
#include "platform/roster/key_change.h"
#include "platform/roster/layout.h"
#include "platform/systemd/render_machine.h"

namespace pgherd::machine {
namespace {

struct Strength {
    int machines = 0;
    int members = 0;  // reachable ones
    int seats = 0;
    int votes = 0;

    bool has_majority() const { return 2 * votes > seats; }
    bool has_spare_vote() const { return 2 * (votes - 1) > seats; }
};

Strength strength_of(const Roster& roster, const States& states, const std::string& without = {}) {
    Strength strength;
    for (const Entry& entry : roster.machines) {
        if (!entry.joined || entry.name == without) continue;
        const State* state = state_of(states, entry.name);
        ++strength.machines;
        strength.members += state && !entry.witness;
        strength.seats += entry.seated;
        strength.votes += state && entry.seated && state->votes;
    }
    return strength;
}

bool agrees(const State& state, WallTime now) {
    constexpr std::int64_t kTolerance = 60;  // seconds, which include the age of the answer
    return std::abs(state.time - unix_seconds(now)) <= kTolerance;
}

class Findings {
  public:
    void fault(std::string text, std::string hint) {
        if (!report_.fails()) report_.hint = std::move(hint);
        report_.state = api::DutyState::failing;
        texts_.push_back(std::move(text));
    }
    void warning(std::string text, std::string hint) {
        if (texts_.empty()) report_.hint = std::move(hint);
        texts_.push_back(std::move(text));
    }
    api::DutyReport report(const std::string& otherwise) {
        report_.text = texts_.empty() ? otherwise : join(texts_, "; ");
        report_.warning = !texts_.empty() && !report_.fails();
        return report_;
    }

  private:
    api::DutyReport report_{.name = "machines", .state = api::DutyState::well};
    std::vector<std::string> texts_;
};

void inspect(const Entry& entry, const State* state, bool etcd_works, Findings& findings) {
    const std::string& name = entry.name;
    const std::string see_log = fmt::format("See `journalctl -u pgherd` on {}.", name);
    if (!entry.joined)
        findings.warning(
            name + " has not finished joining",
            fmt::format("Run `pgherd join` on it again, or run `pgherd machine remove {}`.", name));
    else if (!state)
        findings.fault(
            name + " is unreachable",
            fmt::format(
                "Start it again. If it has a new address, run `pgherd machine set-address` on it. If it "
                "is permanently lost, run `pgherd machine remove {}`.",
                name));
    else if (!state->alarm.empty())
        findings.fault(fmt::format("etcd on {} has raised the alarm {}", name, state->alarm),
                       "It accepts no writes until you remove the cause, and run `etcdctl alarm disarm`.");
    else if (etcd_works && !state->trouble.empty())
        findings.fault(fmt::format("{}: {}", name, state->trouble), see_log);
    else if (etcd_works && entry.seated && !state->votes)
        findings.fault(fmt::format("etcd on {} is not voting", name),
                       fmt::format("{} If etcd's data is damaged, stop pgherd there, empty {}, and start "
                                   "pgherd again.",
                                   see_log, kEtcdDir));
}

// A voter that is down has been reported already.
void inspect_links(const States& states, Findings& findings) {
    for (const auto& [name, state] : states) {
        if (!state) continue;
        for (const auto& [voter, error] : state->broken_links)
            if (const State* other = state_of(states, voter); other && other->votes)
                findings.fault(
                    fmt::format("{} cannot connect to etcd on {} ({}), so the loss of another machine can "
                                "stop the cluster",
                                name, voter, error),
                    fmt::format("Open ports {} and {} between all machines.", kEtcdClientPort,
                                kEtcdPeerPort));
    }
}

void inspect_keys(const Roster& roster, const States& states, Findings& findings) {
    Names holders;
    for (const auto& [address, name] : roster.keys.holders) holders.insert(name);
    if (roster.keys.step != KeyStep::none)
        findings.warning("the keys are being replaced: " + key_change_progress(roster, states),
                         "This continues by itself, but needs every machine.");
    else if (!holders.empty())
        findings.warning(
            "removed machines still have valid keys: " + join({holders.begin(), holders.end()}, ", "),
            "Run `pgherd machine rotate-keys`.");
    else if (!roster.ca.successor_key.empty())
        findings.warning("the previous CA is still in use",
                         fmt::format("Give your clients {}/ca.crt, and then run `pgherd machine retire-ca`.",
                                     kMachineTlsDir));
}

}  // namespace

api::DutyReport assess(const Roster& roster, const States& states, WallTime now) {
    const Strength strength = strength_of(roster, states);
    // A voter may not have noticed yet that the others are gone.
    const bool etcd_works = !roster.own_etcd || std::ranges::any_of(states, [&](const auto& entry) {
        return entry.second && entry.second->votes && (strength.has_majority() || !entry.second->settled);
    });
    Findings findings;
    if (!etcd_works)
        findings.fault(
            "etcd has lost its majority",
            "Start the missing machines. If they are permanently lost, run `pgherd machine recover`.");
    for (const Entry& entry : roster.machines)
        inspect(entry, state_of(states, entry.name), etcd_works, findings);
    inspect_links(states, findings);
    if (std::ranges::any_of(states,
                            [&](const auto& entry) { return entry.second && !agrees(*entry.second, now); }))
        findings.fault("the machines' clocks differ by more than a minute",
                       "Synchronize them, for example with NTP.");
    if (etcd_works && (strength.members < 2 || (roster.own_etcd && !strength.has_spare_vote())))
        findings.warning("the cluster cannot survive the loss of a machine",
                         strength.members < 2
                             ? "Add a member with `pgherd join`."
                             : "etcd needs a third machine: add a member or a witness with `pgherd join`.");
    for (const Entry& entry : roster.machines)
        if (const State* state = state_of(states, entry.name); state && state->outdated)
            findings.warning(fmt::format("restart pending on {}: a new binary is installed", entry.name),
                             fmt::format("Run `systemctl restart pgherd` on {}.", entry.name));
    inspect_keys(roster, states, findings);
    for (const Entry& entry : roster.machines)
        if (const State* state = state_of(states, entry.name); state && state->unconfined)
            findings.warning(
                fmt::format("pgherd.service on {} has no sandbox", entry.name),
                fmt::format("Run `cp {} {}; systemctl daemon-reload; systemctl restart pgherd` on {}.",
                            kInstalledSandbox, kSandboxDropIn, entry.name));
    return findings.report(
        fmt::format("{} machines; the cluster can survive the loss of any one", strength.machines));
}

bool clock_is_confirmed(const Roster& roster, const States& states, WallTime now) {
    int balance = 0;
    for (const Entry& entry : roster.machines)
        if (const State* state = state_of(states, entry.name); entry.joined)
            balance += state && agrees(*state, now) ? 1 : -1;
    return balance > 0;
}

Status check_removal(const Roster& roster, const States& states, const ClusterView& cluster,
                     const Entry& leaving) {
    if (!leaving.joined) return {};
    const Strength left = strength_of(roster, states, leaving.name);
    if (!leaving.witness && roster.members().size() == 1) return fail("it is the last member");
    if (leaving.seated && left.seats > 0 && !left.has_majority())
        return fail("etcd would lose its majority; first start or remove the machines that are down");
    if (leaving.witness) return {};
    PGHERD_CHECK(check_dispensable(cluster, MemberName(leaving.name)));
    const DynamicConfig config = cluster.config.value_or(DynamicConfig{});
    if (config.is_synchronous() && config.synchronous_mode_strict && left.members < 2 &&
        state_of(states, leaving.name))
        return fail(
            "it is the last standby, and commits would wait for it because synchronous replication is "
            "strict");
    return {};
}

}  // namespace pgherd::machine
