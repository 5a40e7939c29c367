"""A cluster of two members that follows another cluster."""
import contextlib
import json
import pathlib
import shutil
import signal
import subprocess
import tempfile

import pytest

from herdtest import paths, processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for


@pytest.fixture
def clusters():
    """The remote one with one member, and the one that follows it."""
    remote = Cluster(store="sqlite", names=("r",), scope="remote")
    ours = None
    try:
        remote.start()
        host = {"host": "127.0.0.1", "port": remote["r"].port}
        ours = Cluster(lease=SHORT_LEASE, store="sqlite", names=("a", "b"),
                       dcs={"standby_cluster": host, "synchronous_mode": True, "pgherd": {}})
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

    assert primary.sql("SELECT application_name FROM pg_stat_replication") == f"{leader.name}@standby-cluster-test"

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
    promoted = subprocess.run(ours.ctl("promote-cluster", "--force"), capture_output=True, text=True, timeout=90, check=True)
    assert "the source still accepts writes" in promoted.stderr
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


def test_a_new_agent_applies_a_slot_that_was_named_before_its_start(clusters):
    remote, ours = clusters
    for member in ours.members:
        member.start()
    leader = wait_for_roles(ours, remote["r"].port)
    remote["r"].sql("SELECT pg_create_physical_replication_slot('ours')")
    follower, brain = next(member for member in ours.members if member is not leader), leader.brain
    processes.send(brain, signal.SIGSTOP)
    assert follower.request("PATCH", "/config", {"standby_cluster": {"primary_slot_name": "ours"}})[0] == 200
    processes.send(brain, signal.SIGKILL)
    wait_for("the slot to be used", lambda: remote["r"].sql("SELECT active FROM pg_replication_slots WHERE slot_name = 'ours'") == "t")


def test_the_stewards_of_a_standby_cluster_restart_its_members_for_a_parameter(clusters):
    remote, ours = clusters
    with contextlib.ExitStack() as stack:
        for member in ours.members:
            member.start()
            steward = subprocess.Popen([paths.PGHERD, "steward", member.config_file], stdin=subprocess.DEVNULL)
            stack.callback(processes.end, steward)
        leader = wait_for_roles(ours, remote["r"].port)
        change = {"pgherd": {"restart_when_needed": True}, "postgresql": {"parameters": {"max_files_per_process": 900}}}
        assert leader.request("PATCH", "/config", change)[0] == 200
        wait_for("both restarts", lambda: all(member.sql("SHOW max_files_per_process") == "900" for member in ours.members), 60)


def test_a_demoted_cluster_follows_its_successor_through_the_archive():
    with contextlib.ExitStack() as stack:
        archive = stack.enter_context(tempfile.TemporaryDirectory())
        shutil.chown(archive, "postgres")
        settings = {"postgresql": {"parameters": {"archive_mode": "on", "archive_command": f"cp %p {archive}/new && mv {archive}/new {archive}/%f",
                                                  "wal_retrieve_retry_interval": "200ms"}}}
        from_archive = {"host": None, "port": None, "restore_command": f"cp {archive}/%f %p"}
        first = stack.enter_context(contextlib.closing(Cluster(store="sqlite", names="a", scope="first", dcs=settings))).start()["a"]
        second = stack.enter_context(contextlib.closing(Cluster(
            store="sqlite", names="b", scope="second", dcs={**settings, "standby_cluster": {"host": "127.0.0.1", "port": first.port}})))["b"]
        second.start()
        wait_for("the second cluster to stream", lambda: streams_from(second, first.port))
        assert second.request("PATCH", "/config", {"standby_cluster": from_archive})[0] == 200
        wait_for("it to read the archive", lambda: second.status().get("replication_state") == "in archive recovery")

        first.sql("CREATE TABLE t AS SELECT 1 AS n")
        assert first.request("PATCH", "/config", {"standby_cluster": from_archive})[0] == 200
        wait_for("the first cluster to be a standby", lambda: first.sql("SELECT pg_is_in_recovery()") == "t")
        end = first.sql("SELECT pg_last_wal_replay_lsn()")
        wait_for("the second one to have all of its WAL", lambda: second.sql(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", 30)

        assert second.request("PATCH", "/config", {"standby_cluster": None})[0] == 200
        wait_for("the promotion", lambda: second.sql("SELECT pg_is_in_recovery()") == "f")
        second.sql("INSERT INTO t VALUES (2)")
        second.sql("SELECT pg_switch_wal()")
        wait_for("the row of the successor", lambda: first.sql("SELECT sum(n) FROM t") == "3", 30)


def test_a_standby_becomes_a_standby_cluster_under_a_new_scope():
    with contextlib.closing(Cluster(names=("a", "b"))) as cluster:
        leader = cluster.start().wait_healthy()
        standby, = cluster.standbys()
        wait_for("its recollection", lambda: f":{standby.rest_port}/" in pathlib.Path(standby.data_dir + ".voters").read_text())
        standby.kill_all()
        config = json.loads(pathlib.Path(standby.config_file).read_text())
        config["scope"] = "copy"
        config["bootstrap"]["dcs"]["standby_cluster"] = {"host": leader.host.address, "port": leader.port}
        standby.write_configuration(config)
        pathlib.Path(standby.data_dir, "patroni.dynamic.json").unlink()
        standby.start()
        wait_for("a standby leader", lambda: standby_leader(cluster) is standby and streams_from(standby, leader.port))
