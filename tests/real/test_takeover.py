"""Failover by quorum: a leader that is gone is replaced long before its lease has ended, and nothing is lost.

The lease is so long that a failover that waited for it would be seen."""
import json
import signal
import time

import pytest

from herdtest import faults, processes
from herdtest.cluster import Cluster
from herdtest.waiting import wait_for

TTL = 16
# A lease is renewed every quarter of its time, so waiting for its end takes three quarters of it at least.
BEFORE_THE_LEASE = TTL / 2


@pytest.fixture(scope="module")
def shared_cluster():
    cluster = Cluster(dcs={"ttl": TTL, "loop_wait": 3, "retry_timeout": 3, "synchronous_mode": "quorum"})
    cluster.led_since = {}
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.close()


@pytest.fixture
def cluster(shared_cluster):
    """Healthy, with two voters, and with failover by quorum, whatever the test before has left."""
    for host in shared_cluster.net.hosts.values():
        host.heal()
    for member in shared_cluster.members:
        if not member.process or member.process.poll() is not None:
            member.start()
    shared_cluster.wait_healthy(90)
    choose_policy(shared_cluster, "quorum")
    wait_for_voters(shared_cluster, 2)
    return shared_cluster


def wait_for_voters(cluster, count):
    """In the store, which may still name a member that has left, and in their own opinion."""
    def agreed():
        voters = set((cluster.etcd.record(f"/service/{cluster.scope}/sync")["sync_standby"] or "").split(","))
        return len(voters) == count and voters == {name for name, row in cluster.statuses().items() if row.get("quorum_standby")}
    wait_for(f"{count} voters", agreed, 30)


def settled_leader(cluster):
    """The leader, when it has led for longer than a lease: before that nobody takes its lock. A new brain begins to count anew."""
    leader = cluster.wait_healthy()
    leadership = (leader.name, leader.status()["timeline"], *(member.brain for member in cluster.members))
    since = cluster.led_since.setdefault(leadership, time.monotonic())
    wait_for_voters(cluster, 2)
    wait_for("the leader to have led for a while", lambda: time.monotonic() - since > TTL + 1, 2 * TTL)
    assert cluster.leader() is leader
    return leader


def finish(cluster, writer, leader):
    new = cluster.wait_healthy(90)
    report = writer.finish()
    print(f"longest gap {report['longest_gap_s']:.2f} s, {report['acknowledged']} acknowledged, {report['lost']} lost, {leader.name} -> {new.name}")
    assert report["acknowledged"] > 50
    assert report["lost"] == 0, f"{report['lost']} acknowledged writes are lost\n{cluster.story()}"
    assert report["duplicated"] == 0
    return report["longest_gap_s"]


def choose_policy(cluster, policy):
    assert cluster.leader().request("PATCH", "/config", {"pgherd": {"failover": policy}})[0] == 200
    for member in (cluster.leader(), *cluster.standbys()):
        wait_for(f"{member.name} to know it", lambda: json.loads(member.request("GET", "/config")[1])["pgherd"]["failover"] == policy)


def test_a_running_cluster_goes_over_to_waiting_for_the_lease(cluster):
    leader = settled_leader(cluster)
    choose_policy(cluster, "lease")
    writer = cluster.writes()
    leader.kill_all()
    cluster.wait_leader(other_than=leader, deadline=3 * TTL)
    leader.start()
    assert finish(cluster, writer, leader) > BEFORE_THE_LEASE


@pytest.mark.journey
@pytest.mark.needs("namespaces")
def test_a_leader_whose_host_is_lost_is_replaced_before_its_lease_ends(cluster):
    leader = settled_leader(cluster)
    writer = cluster.writes()
    leader.host.cut()
    try:
        cluster.wait_leader(other_than=leader)
        wait_for("the former primary to stop", lambda: leader.sql("select pg_is_in_recovery()") == "t", 6 * TTL)
    finally:
        leader.host.heal()
    assert finish(cluster, writer, leader) < BEFORE_THE_LEASE


def test_a_candidate_fetches_what_only_another_standby_has(cluster):
    """One standby takes the lock of a leader that nobody hears. The other one cannot see that yet, and acknowledges one more commit."""
    leader = settled_leader(cluster)
    candidate, other = cluster.standbys()
    recruited, fetched = (candidate.times_decided(f"{step}-before-promotion") for step in ("recruit", "fetch"))
    store = cluster.net["store"]
    for host in (candidate.host, store):
        host.cut_from(leader.host)
    # The takeover begins with the last cut, and by then the other one must not see the store.
    other.host.cut_from(store)
    leader.host.cut_from(other.host)
    try:
        wait_for("the candidate to wait for the other standby", lambda: candidate.times_decided("recruit-before-promotion") > recruited, 30)
        leader.host.heal()
        leader.sql("create table acknowledged_late ()")
        other.host.heal()
        assert cluster.wait_leader(other_than=leader) is candidate
    finally:
        for host in (candidate.host, other.host, leader.host, store):
            host.heal()
    assert candidate.times_decided("fetch-before-promotion") > fetched
    assert candidate.sql("select count(*) from acknowledged_late") == "0"


def test_of_two_members_the_other_one_replaces_a_leader_whose_processes_are_killed(cluster):
    """Nobody else can say that the leader is gone. It is asked in the store."""
    leader = settled_leader(cluster)
    third = cluster.standbys()[0]
    third.stop()
    wait_for_voters(cluster, 1)
    writer = cluster.writes()
    leader.kill_all()
    cluster.wait_leader(other_than=leader)
    leader.start()
    third.start()
    assert finish(cluster, writer, leader) < BEFORE_THE_LEASE


def test_the_member_that_stays_leads_when_the_two_others_end_together(cluster):
    """That is how Kubernetes scales from three members to one."""
    leader = cluster.wait_healthy()
    leaves, stays = cluster.standbys()
    writer = cluster.writes()
    try:
        for member in (leader, leaves):
            processes.send(member.guard, signal.SIGTERM)
        for member in (leader, leaves):
            member.process.wait(30)
        assert cluster.wait_leader() is stays
    finally:
        for member in (leader, leaves):
            member.stop()
            member.start()
    finish(cluster, writer, leader)


def test_a_voter_that_is_reinitialized_leaves_the_synchronous_set_by_itself(cluster):
    voter = cluster.standbys()[0]
    started = voter.status()["postmaster_start_time"]
    status, text = voter.request("POST", "/reinitialize", {})
    assert status == 200, text
    wait_for("the new copy to run", lambda: voter.status()["postmaster_start_time"] != started)


@pytest.mark.parametrize("mode", [False, "quorum"])
def test_a_standby_that_is_cut_off_does_not_prolong_the_pause_of_a_switchover(cluster, mode):
    """With quorum commit, the primary keeps taking writes until that standby has lost its vote."""
    leader = cluster.wait_healthy()
    lost, candidate = cluster.standbys()
    leader.request("PATCH", "/config", {"synchronous_mode": mode})
    wait_for("that mode", lambda: bool(leader.sql("show synchronous_standby_names")) == bool(mode))
    writer = cluster.writes()
    leader.host.cut_from(lost.host)
    try:
        status, text = leader.request("POST", "/switchover", {"leader": leader.name, "candidate": candidate.name})
        assert (status, text) == (200, f'Successfully switched over to "{candidate.name}"')
    finally:
        leader.host.heal()
        candidate.request("PATCH", "/config", {"synchronous_mode": "quorum"})
    assert finish(cluster, writer, leader) < BEFORE_THE_LEASE  # PostgreSQL itself gives it up after ten seconds


def test_a_primary_that_stands_still_for_a_moment_stays_although_a_link_is_broken(cluster):
    """`./dev bench faults --hostile` does the same for hours, beside busy processors and checkpoints."""
    leader = settled_leader(cluster)
    writer = cluster.writes()
    everything = [leader.process.pid, *leader.family()]
    leader.host.cut_from(cluster.standbys()[0].host)
    for _ in range(5):
        for number in (signal.SIGSTOP, signal.SIGCONT):
            for pid in everything:
                processes.send(pid, number)
            time.sleep(0.3 if number == signal.SIGSTOP else 0.7)
    leader.host.heal()
    finish(cluster, writer, leader)
    assert cluster.leader() is leader


def test_an_agent_that_crashes_costs_no_leader(cluster):
    leader = settled_leader(cluster)
    writer = cluster.writes()
    brain = leader.brain
    processes.send(brain, signal.SIGKILL)
    wait_for("a new brain", lambda: leader.brain != brain, 10)
    finish(cluster, writer, leader)
    assert cluster.leader() is leader


def test_a_former_primary_waits_for_the_checkpoint_of_a_leader_whose_agent_has_crashed(cluster):
    """Before it pg_rewind finds the old timeline there, and leaves data that cannot start."""
    leader = settled_leader(cluster)
    checkpointers = [int(member.sql("select pid from pg_stat_activity where backend_type = 'checkpointer'")) for member in cluster.standbys()]
    for pid in checkpointers:
        processes.send(pid, signal.SIGSTOP)
    try:
        with faults.cut_off(cluster, leader):
            leader.sql("set synchronous_commit = local; create table only_here ()")
            leader.kill_all()
            new = cluster.wait_leader(other_than=leader)
        wait_for("the promotion", lambda: new.sql("select pg_is_in_recovery()") == "f", 30)
        brain = new.brain
        processes.send(brain, signal.SIGKILL)
        wait_for("a new brain", lambda: new.brain != brain, 10)
        new.wait_for_rest()
        leader.start()
        wait_for("the former primary to wait", lambda: leader.has_decided("rewind-waits-for-the-leaders-checkpoint"), 30)
    finally:
        for pid in checkpointers:
            processes.send(pid, signal.SIGCONT)
    cluster.wait_healthy()
    assert leader.has_decided("rewind") and not leader.has_decided("rewind-failed")
