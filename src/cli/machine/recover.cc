// `pgherd machine recover`: goes on without the machines that took etcd's majority with them.
//
// The survivors start an empty etcd, because a minority's copy may be outdated. The agents refill it from
// what they recall, as after any loss of the store (docs/internals/ha.md).
#include "agent/health/judgement.h"
#include "cli/machine/console.h"
#include "cli/machine/manage.h"
#include "cluster/patroni/agent_config.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/eventloop/complete.h"
#include "platform/roster/render.h"
#include "platform/systemd/render_machine.h"
#include "postgres/host/datadir.h"

namespace pgherd::machine {
namespace {

constexpr Duration kRecoveryStep = std::chrono::minutes(2);

// A machine whose service is down may still run a primary, or a part of the old etcd.
Status check_silent(const Roster& roster, const Names& lost) {
    EventLoop loop;
    std::vector<Endpoint> ports;
    for (const Entry& entry : roster.machines)
        for (const std::uint16_t port : cluster_ports(!entry.witness, entry.seated))
            if (entry.joined && lost.contains(entry.name)) ports.push_back({entry.address, port});
    for (const Endpoint& closed : complete(loop, closed_among(ports))) std::erase(ports, closed);
    if (ports.empty()) return {};
    return fail(fmt::format("{} still accepts connections at {}; repair that machine or switch it off first",
                            roster.at(ports.front().host)->name, to_string(ports.front())));
}

// A machine that was to get a new address may be at either. Its old one may belong to another machine now.
Status check_silent(const Session& session, const Names& lost) {
    const Roster located = session.located();
    Roster before = session.roster();
    std::erase_if(before.machines, [&](const Entry& entry) { return located.at(entry.address) != nullptr; });
    PGHERD_CHECK(check_silent(before, lost));
    return check_silent(located, lost);
}

Status check_own_data() {
    PGHERD_TRY(const AgentConfig agent, load_agent_config(kMachineAgentFile, {}));
    const std::string& data = agent.postgres.data_dir;
    PGHERD_TRY(const bool has_control_file, is_there(data + "/global/pg_control"));
    PGHERD_TRY(const std::string interrupted, postgres::interrupted_operation(data));
    if (has_control_file && interrupted != "clone") return {};
    return fail("this machine has no copy of the data; run this command on one that has");
}

// Waits until no machine reports a working etcd. If one keeps doing so, this machine is merely cut off.
Status await_confirmed_loss(Session& session) {
    return session.wait(std::chrono::seconds(30), [&]() -> Session::Pending {
        for (const auto& [name, state] : session.survey())
            if (state && state->votes)
                return {"the machines to confirm the loss",
                        fmt::format("etcd still works on {}; check the network", name)};
        return {};
    });
}

Status replace_etcd(Session& session, bool force) {
    PGHERD_CHECK(await_confirmed_loss(session));
    const Entry& self = session.identity().self;
    const Names lost = unreachable_in(session.survey());
    if (lost.contains(self.name))
        return fail("pgherd is not running on this machine; run `systemctl start pgherd` first");
    PGHERD_CHECK(check_silent(session, lost));
    say("etcd has no majority. It will be replaced by a new one on the remaining machines.");
    if (!lost.empty())
        say("These machines will be removed, and must not be running anywhere: {}.\n"
            "Commits that reached only them will be lost. There are none if the last primary is among the "
            "remaining machines.",
            join({lost.begin(), lost.end()}, ", "));
    PGHERD_CHECK(confirm_unless(force, "Recover the cluster?", "the recovery"));
    if (!force &&
        (session.update() || unreachable_in(session.survey()) != lost || !check_silent(session, lost)))
        return fail("etcd or a machine has come or gone meanwhile; nothing was changed");
    if (session.announce(recovered(session.located(), self.id, lost, wall_now())).contains(self.name))
        return fail("this machine's service has stopped responding; see `journalctl -u pgherd`");
    return {};
}

// Sets `candidate` once all members are up and have stopped expecting an election.
Session::Pending pending_leader(Session& session, std::string& candidate) {
    const auto cluster = session.cluster();
    if (!cluster) return {"the members", cluster.error().message};
    if (!health::why_no_writes(*cluster)) return {};
    std::tuple<std::uint32_t, Lsn, std::string> best;
    bool stuck = false;
    for (const Entry& entry : session.roster().members()) {
        const Member* member = cluster->member(MemberName(entry.name));
        const auto status = member ? session.status_of(*member) : fail("its agent is not running");
        if (!status) return {"the members", fmt::format("{}: {}", entry.name, status.error().message)};
        if (status->role == Role::uninitialized) continue;
        if (!status->running() || !status->xlog || status->reads_own_wal)
            return {"the members", entry.name + ": PostgreSQL is not running",
                    status->state == MemberState::starting};
        best = std::max(best, {status->timeline, status->xlog->furthest(), entry.name});
        stuck = stuck || status->troubles.contains("agent");
    }
    if (stuck && cluster->unlocked()) candidate = std::get<std::string>(best);
    return {candidate.empty() ? "a leader" : ""};
}

}  // namespace

Status recover(Session& session, bool force) {
    if (!session.roster().own_etcd)
        return fail("this cluster uses an external etcd; repair that, or start it empty");
    PGHERD_CHECK(check_own_data());
    const bool has_majority = session.update().has_value();
    session.survey();
    if (!session.roster().with_id(session.identity().self.id))
        return fail("this machine was removed from its cluster");
    // An interrupted recovery has its new etcd, but the agents are still waiting.
    if (has_majority && !session.cluster().value_or(ClusterView()).era.lost)
        return fail(
            "etcd has its majority, so there is nothing to recover; use `pgherd machine remove` for a lost "
            "machine");
    if (!has_majority) PGHERD_CHECK(replace_etcd(session, force));
    std::string candidate;
    if (const Status ready = session.wait(kRecoveryStep, [&] { return pending_leader(session, candidate); });
        !ready)
        return fail(ready.error().message +
                    "\nRepair that member and run this command again, or give up its commits with `pgherd "
                    "ctl failover --candidate NAME`");
    if (!candidate.empty()) {
        say("Promoting {}, which has the most data", candidate);
        std::string output;
        PGHERD_CHECK(Session::run_ctl({"failover", "--yes", "--candidate", candidate}, output));
    }
    PGHERD_CHECK(session.wait(kRecoveryStep, [&] { return session.etcd_membership(); }));
    await_checks(session);
    say("The cluster has recovered. Add machines with `pgherd machine token` and `pgherd join`.");
    if (!session.roster().keys.holders.empty())
        say("The lost machines still have valid keys. Replace them with `pgherd machine rotate-keys`.");
    return {};
}

}  // namespace pgherd::machine
