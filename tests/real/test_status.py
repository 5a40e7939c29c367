"""`ctl status`, the health checks and the metrics say what a client gets. The judgement has its table in src/agent/health/tests."""
import contextlib
import json
import subprocess

import pytest

from herdtest import faults, processes, user_faults, witness
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for


@pytest.fixture(scope="module")
def shared():
    with contextlib.closing(Cluster(lease=SHORT_LEASE, store="sqlite",
                                    dcs={"synchronous_mode": "quorum", "synchronous_mode_strict": True})) as cluster:
        witness.prepare(cluster.start())
        yield cluster


@pytest.fixture
def cluster(shared):
    wait_for("a whole cluster", lambda: witness.status_is_well(shared))
    return shared


def problems(cluster):
    told = subprocess.run(cluster.ctl("status", "--format", "json"), capture_output=True, text=True, timeout=60, check=False)
    texts = [row["Text"] for row in json.loads(told.stdout) if row["State"] == "failing"]
    assert told.returncode == (1 if texts else 0), told
    return " ".join(texts)


def counted(member, kind):
    lines = member.request("GET", "/metrics")[1].splitlines()
    return next(int(line.split()[-1]) for line in lines if line.startswith("pgherd_cluster_problems{") and f'kind="{kind}"' in line)


def takes_writes(cluster, member):
    return witness.run_as(cluster, member, witness.USER, witness.PASSWORD, "insert into attempts default values")


def test_a_new_primary_takes_writes_when_the_switchover_is_answered(cluster):
    old, new = cluster.leader(), cluster.standbys()[0]
    answer = old.request("POST", "/switchover", {"leader": old.name, "candidate": new.name})
    assert answer == (200, f'Successfully switched over to "{new.name}"')
    status = new.status()
    # PostgreSQL says "sync" in a query that began before the reload that made the standby part of the quorum.
    confirming = [row for row in status["replication"] if row["sync_state"] in ("quorum", "sync")]
    assert "location" in status["xlog"] and confirming, f"{json.dumps(status)}\n{cluster.story()}"
    assert takes_writes(cluster, new)


def test_a_standby_that_does_not_replay_gets_no_readers(cluster):
    leader, standby = cluster.leader(), cluster.standbys()[0]
    standby.sql("select pg_wal_replay_pause()")
    wait_for("the status to fail", lambda: f"WAL replay is paused on {standby.name}" in problems(cluster), 20)
    assert [standby.request("GET", path)[0] for path in ("/replica", "/readiness", "/liveness")] == [503, 503, 200]
    wait_for("the leader to know", lambda: counted(leader, "replay") == 1, 20)
    standby.sql("select pg_wal_replay_resume()")


def test_a_standby_whose_replay_is_frozen_is_noticed_before_it_falls_behind(cluster):
    standby = cluster.standbys()[0]
    with faults.stopped([processes.Pid(standby.sql("select pid from pg_stat_activity where backend_type = 'startup'"))]):
        wait_for("it to turn readers away", lambda: standby.request("GET", "/replica")[0] == 503, 12)


def test_what_alter_system_sets_is_noticed(cluster):
    leader, standby = cluster.leader(), cluster.standbys()[0]
    for member, setting in ((leader, "default_transaction_read_only = on"), (standby, "primary_slot_name = 'nowhere'")):
        member.sql(f"alter system set {setting}")
        member.sql("select pg_reload_conf()")
    wait_for("the status to fail", lambda: f"{leader.name} rejects writes" in problems(cluster), 20)
    leader.sql("alter system reset all")
    leader.sql("select pg_reload_conf()")
    wait_for("the slot to be put right", lambda: standby.sql("show primary_slot_name") == standby.name, 20)


def test_commits_that_wait_for_connected_standbys_fail_the_status(cluster):
    leader = cluster.leader()
    with user_faults.senders_stopped(leader):
        assert not takes_writes(cluster, leader)
        wait_for("the status to fail", lambda: f"Commits on {leader.name} are waiting" in problems(cluster), 20)


def test_members_are_missed_after_their_leases_and_until_they_are_forgotten(cluster):
    leader, (first, second) = cluster.leader(), cluster.standbys()
    first.kill_all()
    assert problems(cluster)
    wait_for("its record to end", lambda: counted(leader, "member_gone") == 1, 30)
    assert "is missing" in problems(cluster)
    leader.request("PATCH", "/config", {"member_slots_ttl": 0, "members": 3})
    wait_for("only the number to tell", lambda: "has 2 of its 3 members" in problems(cluster), 30)
    leader.request("PATCH", "/config", {"members": 2})
    wait_for("a whole cluster of two", lambda: not problems(cluster), 30)
    second.kill_all()
    wait_for("the status to miss the last standby", lambda: "no standby is replicating" in problems(cluster), 30)
    wait_for("it to say that commits wait", lambda: "Commits on" in problems(cluster), 30)
    for member in (first, second):
        member.start()
