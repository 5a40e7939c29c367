"""Real PostgreSQL, real etcd, real faults, a client that writes all the time.

Each fault must end with one primary, every member streaming again without help, and the loss that the mode promises: none
with synchronous replication; without it at most what the old primary had acknowledged and not yet sent."""
import signal
import time

import pytest

from herdtest import processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for

TTL = 5
# Without synchronous replication a failover may lose what had not reached a standby yet: a moment's writes.
ASYNC_WINDOW = 25


@pytest.fixture(scope="module", params=[False, True], ids=["async", "sync"])
def cluster(request):
    cluster = Cluster(lease=SHORT_LEASE, dcs={"synchronous_mode": request.param})
    cluster.sync = request.param
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.close()


def sync_ready(cluster):
    if not cluster.sync:
        return True
    return any(row.get("sync_standby") for row in cluster.statuses().values())


class Run:
    """One fault: a writer before, during and after it."""

    def __init__(self, cluster):
        self.cluster = cluster

    def __enter__(self):
        self.leader = self.cluster.wait_healthy()
        wait_for("a synchronous standby", lambda: sync_ready(self.cluster), 30)
        self.writer = self.cluster.writes()
        time.sleep(1)  # some writes before the fault
        return self

    def __exit__(self, kind, error, trace):
        if error:
            self.writer.kill()
            return
        new = self.cluster.wait_healthy(90)
        time.sleep(0.5)  # some writes after it
        report = self.writer.finish()
        print(f"longest gap {report['longest_gap_s']:.2f} s, {report['acknowledged']} acknowledged, {report['lost']} lost,"
              f" {self.leader.name} -> {new.name}")
        assert report["acknowledged"] > 50
        assert report["duplicated"] == 0
        allowed = 0 if self.cluster.sync else self.allowed_loss
        assert report["lost"] <= allowed, f"{report['lost']} acknowledged writes are lost\n{self.cluster.story()}"

    allowed_loss = 0


@pytest.mark.journey
def test_postmaster_killed(cluster):
    with Run(cluster) as run:
        processes.send(run.leader.postmaster, signal.SIGKILL)


def test_brain_killed_leaves_postgres_alone(cluster):
    with Run(cluster) as run:
        postmaster, brain = run.leader.postmaster, run.leader.brain
        processes.send(brain, signal.SIGKILL)
        wait_for("a new brain", lambda: run.leader.brain != brain, 10)
        run.cluster.wait_healthy()
        assert run.leader.postmaster == postmaster
        assert run.cluster.leader() is run.leader


@pytest.mark.journey
def test_guard_killed_stops_the_primary(cluster):
    with Run(cluster) as run:
        run.allowed_loss = ASYNC_WINDOW
        family = run.leader.family()
        processes.send(run.leader.guard, signal.SIGKILL)
        run.leader.process.wait()
        processes.wait_gone(family, 15)
        run.leader.start()


def test_a_primary_outlives_its_agent_in_a_pause_and_ends_with_the_guard_that_adopts_it(cluster):
    def pause(wanted):
        leader.request("PATCH", "/config", {"pause": wanted})
        wait_for(f"pause: {wanted}", lambda: all(bool(member.status().get("pause")) == wanted for member in cluster.members), 30)
    leader = cluster.wait_healthy()
    postmaster, brain = leader.postmaster, leader.brain
    pause(True)
    processes.send(leader.guard, signal.SIGTERM)
    assert leader.process.wait(30) == 0
    assert not processes.alive(brain)
    assert leader.sql("select pg_is_in_recovery()::text") == "false"
    leader.start()
    assert cluster.wait_healthy() is leader
    pause(False)
    assert leader.postmaster == postmaster
    with Run(cluster) as run:
        run.allowed_loss = ASYNC_WINDOW
        family = [postmaster, *processes.descendants(postmaster)]
        processes.send(leader.guard, signal.SIGKILL)
        leader.process.wait()
        processes.wait_gone(family, 15)
        leader.start()


def test_a_pause_that_ends_while_the_primary_has_no_agent_makes_no_second_primary(cluster):
    leader = cluster.wait_healthy()
    standbys = [member for member in cluster.members if member is not leader]
    leader.request("PATCH", "/config", {"pause": True})
    wait_for("the pause", lambda: all(member.status().get("pause") for member in cluster.members), 30)
    processes.send(leader.guard, signal.SIGTERM)
    assert leader.process.wait(30) == 0
    wait_for("the end of its lease", lambda: standbys[0].status().get("cluster_unlocked"), 30)
    assert standbys[0].request("PATCH", "/config", {"pause": False})[0] == 409
    standbys[0].request("PATCH", "/config?force=true", {"pause": False})
    wait_for("a call for an administrator",
             lambda: all("The cluster was resumed" in member.status().get("needs_operator", "") for member in standbys), 30)
    assert [member.sql("select pg_is_in_recovery()::text") for member in standbys] == ["true", "true"]
    leader.start()
    cluster.wait_healthy()


def test_brain_stopped_never_leaves_two_primaries(cluster):
    with Run(cluster) as run:
        run.allowed_loss = ASYNC_WINDOW
        brain, postmaster = run.leader.brain, run.leader.postmaster
        processes.send(brain, signal.SIGSTOP)
        try:
            wait_for("the guard to end the primary", lambda: not processes.alive(postmaster), 3 * TTL)
            run.cluster.wait_leader(other_than=run.leader)
        finally:
            processes.send(brain, signal.SIGCONT)


def test_everything_of_the_primary_killed(cluster):
    with Run(cluster) as run:
        run.allowed_loss = ASYNC_WINDOW
        run.leader.kill_all()
        run.cluster.wait_leader(other_than=run.leader)
        run.leader.start()


@pytest.mark.parametrize("cut", ["both", "in", "out"])
def test_primary_cut_off(cluster, cut):
    with Run(cluster) as run:
        run.allowed_loss = ASYNC_WINDOW
        if cut == "both":
            run.leader.host.cut()
        else:
            run.leader.host.cut_one_way(cut)
        try:
            run.cluster.wait_leader(other_than=run.leader, deadline=6 * TTL)
            wait_for("the old primary to stop", lambda: run.leader.sql("select pg_is_in_recovery()") == "t", 6 * TTL)
        finally:
            run.leader.host.heal()


def test_standby_killed(cluster):
    with Run(cluster) as run:
        standby = run.cluster.standbys()[0]
        processes.send(standby.postmaster, signal.SIGKILL)


def test_store_stopped_and_back(cluster):
    with Run(cluster) as run:
        run.cluster.etcd.freeze()
        try:
            wait_for("the primary to stop without a store", lambda: run.leader.sql("select pg_is_in_recovery()") == "t", 6 * TTL)
        finally:
            run.cluster.etcd.thaw()


@pytest.mark.parametrize("cluster", [True], ids=["sync"], indirect=True)
def test_the_primary_stays_when_the_store_loses_its_data(cluster):
    patient = 3 * TTL  # etcd is back before the lease has ended, also on a slow machine
    cluster.leader().request("PATCH", "/config", {"ttl": patient})
    with Run(cluster) as run:
        run.cluster.etcd.lose_data()
        time.sleep(patient + TTL)  # the others wait until no lease from before can count
    assert run.cluster.wait_healthy() is run.leader, cluster.story()
    cluster.leader().request("PATCH", "/config", {"ttl": TTL})


@pytest.mark.parametrize("cluster", [True], ids=["sync"], indirect=True)
def test_the_cluster_goes_on_when_the_store_comes_back_empty_after_the_lease_has_ended(cluster):
    with Run(cluster) as run:
        run.cluster.etcd.lose_data(away=2 * TTL)


@pytest.mark.journey
def test_switchover(cluster):
    with Run(cluster) as run:
        candidate = next(name for name, status in run.cluster.statuses().items()
                         if name != run.leader.name and (status.get("sync_standby") or not run.cluster.sync))
        status, text = run.leader.request("POST", "/switchover", {"leader": run.leader.name, "candidate": candidate})
        assert (status, text) == (200, f'Successfully switched over to "{candidate}"')
