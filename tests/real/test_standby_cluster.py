"""A cluster of two members that follows another cluster."""
import subprocess

import pytest

from herdtest.cluster import Cluster
from herdtest.waiting import wait_for


@pytest.fixture
def clusters():
    """The remote one with one member, and the one that follows it."""
    remote = Cluster(store="sqlite", names=("r",), scope="remote")
    ours = None
    try:
        remote.start()
        host = {"host": "127.0.0.1", "port": remote["r"].port}
        ours = Cluster(store="sqlite", names=("a", "b"), dcs={"standby_cluster": host})
        yield remote, ours
    finally:
        if ours:
            ours.close()
        remote.close()


def standby_leader(cluster, other_than=None):
    for member in cluster.members:
        try:
            if member is not other_than and member.request("GET", "/standby-leader", timeout=2)[0] == 200:
                return member
        except OSError:
            pass


def streams_from(member, port):
    return member.sql("SELECT sender_port FROM pg_stat_wal_receiver WHERE status = 'streaming'") == str(port)


def wait_for_roles(cluster, port, members=None):
    """The leader streams from the remote primary, and the others from the leader."""
    def settled():
        leader = standby_leader(cluster)
        if not leader:
            return None
        followers = [member for member in members or cluster.members if member is not leader]
        return leader if streams_from(leader, port) and all(streams_from(member, leader.port) for member in followers) else None
    try:
        return wait_for("everybody to stream", settled, 60)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{cluster.story()}") from None


def ctl(cluster, *words):
    done = subprocess.run(cluster.ctl(*words), capture_output=True, text=True, timeout=90)
    assert done.returncode == 0, done.stdout + done.stderr + cluster.story()
    return done.stdout


def test_a_standby_cluster_of_two(clusters):
    remote, ours = clusters
    primary = remote["r"]
    for member in ours.members:
        member.start()
    leader = wait_for_roles(ours, primary.port)
    follower = next(member for member in ours.members if member is not leader)
    wait_for("the follower's slot to be used", lambda: leader.sql("SELECT active FROM pg_replication_slots") == "t", 30)

    # A planned change of the leader, without a stop of PostgreSQL.
    before = leader.postmaster
    ctl(ours, "switchover", "--force")
    assert wait_for_roles(ours, primary.port) is follower
    assert leader.postmaster == before

    # The leader dies. The next one asks the remote primary, not its dead predecessor.
    follower.kill_all()
    wait_for("another leader", lambda: standby_leader(ours, follower), 30)
    wait_for_roles(ours, primary.port, [leader])
    primary.sql("CREATE TABLE t AS SELECT 1 AS n")
    wait_for("a row of the remote cluster", lambda: leader.sql("SELECT n FROM t") == "1", 30)
    follower.start()
    wait_for_roles(ours, primary.port)

    # A change of the remote side is applied.
    primary.sql("SELECT pg_create_physical_replication_slot('ours')")
    assert leader.request("PATCH", "/config", {"standby_cluster": {"primary_slot_name": "ours"}})[0] == 200
    wait_for("the slot to be used", lambda: primary.sql("SELECT active FROM pg_replication_slots WHERE slot_name = 'ours'") == "t", 30)

    # On its own, and back: what was written meanwhile is taken back.
    ctl(ours, "promote-cluster", "--force")
    leader = ours.wait_healthy()
    leader.sql("INSERT INTO t VALUES (2)")
    primary.sql("INSERT INTO t VALUES (3)")
    ctl(ours, "demote-cluster", "--force", "--host", "127.0.0.1", "--port", str(primary.port))
    leader = wait_for_roles(ours, primary.port)
    for member in ours.members:
        try:
            wait_for("the remote cluster's rows", lambda m=member: m.sql("SELECT string_agg(n::text, ',' ORDER BY n) FROM t") == "1,3", 60)
        except AssertionError as error:
            raise AssertionError(f"{member.name}: {error}\n{ours.story()}") from None
