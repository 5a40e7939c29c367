"""Members that come back with less WAL than they have acknowledged."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess

import pytest

from herdtest import backed_up, faults, paths, processes, rounds
from herdtest.busy import wait_for_replay
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.local import LocalHerd, pgherd
from herdtest.waiting import wait_for

SEGMENT = 16 << 20


@pytest.fixture
def cluster():
    # A page that was written would show the loss by itself.
    parameters = {"bgwriter_lru_maxpages": 0, "autovacuum": "off"}
    with contextlib.closing(Cluster(lease=SHORT_LEASE,
                                    dcs={"synchronous_mode": "quorum", "postgresql": {"parameters": parameters}})) as made:
        made.start()
        rounds.wait_for_voters(made)
        made.leader().sql("create table t (n int)")
        yield made


def position(leader):
    return int(leader.sql("select pg_current_wal_flush_lsn() - '0/0'"))


def record(cluster, key):
    return json.loads(cluster.etcd.ctl("get", "--print-value-only", f"/service/test/{key}"))


def acknowledged(cluster):
    return record(cluster, "status")["acknowledged"]["lsn"]


def commit_one_row(leader):
    """Gives a function that takes this commit, a hundred bytes or so, from a member's disk."""
    before = position(leader)
    leader.sql("insert into t values (1)")
    file = leader.sql("select pg_walfile_name(pg_current_wal_lsn())")
    wait_for_replay(leader)

    def lose(member):
        with open(f"{member.data_dir}/pg_wal/{file}", "r+b") as wal:
            wal.seek(before % SEGMENT)
            wal.write(bytes(SEGMENT - before % SEGMENT))
    return lose


def power_fails(cluster):
    everything = [pid for member in cluster.members for pid in member.family()]
    for pid in everything:
        processes.send(pid, signal.SIGSTOP)
    for member in cluster.members:
        member.kill_all()
    processes.wait_gone(everything)


def outage_after_an_unpublished_commit(cluster):
    leader = cluster.leader()
    for member in cluster.members:
        processes.send(member.brain, signal.SIGSTOP)
    lose = commit_one_row(leader)
    power_fails(cluster)
    return lose


def rows(member):
    return int(member.sql("select count(*) from t"))


def all_have(cluster, count):
    cluster.wait_healthy()
    wait_for(f"{count} rows everywhere", lambda: all(rows(member) == count for member in cluster.members))


def ctl(cluster, *words):
    return subprocess.run(cluster.ctl(*words), capture_output=True, text=True, check=False)


def wait_until_it_keeps_its_commit(member):
    wait_for(f"{member.name} to call for an administrator",
             lambda: (status := member.status())["ailment"] == "diverged" and status["needs_operator"])
    assert member.request("GET", "/replica")[0] == 503
    wait_for("its row", lambda: rows(member) == 1)


@pytest.mark.journey
@pytest.mark.parametrize("crash", [faults.postmaster_killed, faults.backend_killed])
def test_a_crashed_primary_restarts_in_place_only_if_it_has_all_its_wal(cluster, crash):
    old = cluster.leader()
    with crash(cluster, old):
        wait_for("the restart", lambda: old.has_decided("start-in-place"))
    assert cluster.wait_healthy() is old and old.status()["timeline"] == 1

    lose = commit_one_row(old)
    # PostgreSQL writes its current page again and again, so the commit must not be on that one.
    old.sql("select pg_switch_wal()")
    wait_for_replay(old)
    # The primary drops its standbys until they have reconnected, and they may not have heard of that yet.
    wait_for("two voters in the store", lambda: record(cluster, "sync")["quorum"] == 1)
    lose(old)
    with crash(cluster, old):
        cluster.wait_leader(other_than=old)
    all_have(cluster, 1)
    assert old.has_decided("replace-a-primary-that-has-lost-wal")
    assert '"wal-lost"' in ctl(cluster, "why", "--format", "json").stdout


@pytest.mark.journey
def test_a_primary_that_returns_alone_from_a_snapshot_waits_because_the_store_knows_better(cluster):
    old, standbys = cluster.leader(), cluster.standbys()
    snapshot = f"{old.directory}/snapshot"
    with faults.stopped(processes.descendants(old.postmaster)):
        subprocess.run(["cp", "-a", old.data_dir, snapshot], check=True)
    commit_one_row(old)
    committed = position(old)
    wait_for("the store to know of it", lambda: acknowledged(cluster) >= committed)
    power_fails(cluster)
    shutil.rmtree(old.data_dir)
    shutil.move(snapshot, old.data_dir)

    old.start()
    wait_for("its refusal to lead", lambda: old.has_decided("acknowledged-commits-are-missing"))
    wait_for("the status to say so", lambda: "commits were acknowledged" in ctl(cluster, "status").stdout)
    for member in standbys:
        member.start()
    all_have(cluster, 1)


def run_by_hand(member, program, *words):
    command = ["runuser", "-u", "postgres", "--", f"{paths.postgres_bin()}/{program}", "-D", member.data_dir, *words]
    subprocess.run(member.host.command(command), cwd="/", stdout=subprocess.DEVNULL, check=True)


def start_by_hand(member):
    run_by_hand(member, "pg_ctl", "start", "--log", f"{member.data_dir}/by-hand.log")


def wait_until_it_refuses_its_wal(cluster):
    wait_for("the refusal to lead", lambda: "Acknowledged commits are missing here" in " ".join(ctl(cluster, "status").stdout.split()))


@pytest.mark.parametrize("still_running", [False, True])
def test_a_primary_that_was_started_by_hand_after_its_loss_does_not_lead_although_its_position_is_higher(cluster, still_running):
    old, standbys = cluster.leader(), cluster.standbys()
    lose = commit_one_row(old)
    committed = position(old)
    wait_for("the store to know of it", lambda: acknowledged(cluster) >= committed)
    power_fails(cluster)
    lose(old)
    start_by_hand(old)
    old.sql("select pg_logical_emit_message(false, '', repeat('x', 9000)), pg_switch_wal()")
    if not still_running:
        run_by_hand(old, "pg_ctl", "stop")

    old.start()
    wait_until_it_refuses_its_wal(cluster)
    for member in standbys:
        member.start()
    assert rows(cluster.wait_leader()) == 1


def test_a_primary_whose_wal_was_reset_leads_only_when_the_loss_is_accepted(cluster):
    old = cluster.leader()
    old.sql("checkpoint")
    wait_for("a position in the store", lambda: acknowledged(cluster))
    power_fails(cluster)
    os.unlink(f"{old.data_dir}/postmaster.pid")
    run_by_hand(old, "pg_resetwal", "--force")
    start_by_hand(old)
    run_by_hand(old, "pg_ctl", "stop")

    old.start()
    wait_until_it_refuses_its_wal(cluster)
    wait_for("the standbys to leave the list", lambda: len(json.loads(ctl(cluster, "list", "--format", "json").stdout)) == 1)
    assert ctl(cluster, "pause").returncode == 0
    wait_for("the pause", lambda: old.status().get("pause"))
    start_by_hand(old)
    assert cluster.wait_leader() is old
    assert ctl(cluster, "resume", "--wait").returncode == 0
    wait_for("writes", lambda: old.sql("insert into t values (2) returning n") == "2")


def test_the_status_tells_the_last_copy_how_to_lead_if_it_stays_behind_the_store_after_a_start_in_a_pause(cluster):
    old = cluster.leader()
    old.sql("select pg_switch_wal()")
    old.sql("insert into t values (0)")
    lose = commit_one_row(old)
    old.sql("select pg_logical_emit_message(true, '', repeat('x', 2000000))")
    committed = position(old)
    wait_for("the store to know of it", lambda: acknowledged(cluster) >= committed)
    assert ctl(cluster, "pause", "--wait").returncode == 0
    power_fails(cluster)
    lose(old)

    old.start()
    wait_for("the pause", lambda: old.status().get("pause") and old.status().get("cluster_unlocked"))
    wait_for("the standbys to leave the list", lambda: len(json.loads(ctl(cluster, "list", "--format", "json").stdout)) == 1)
    start_by_hand(old)
    wait_for("the advice", lambda: "stop PostgreSQL, resume the cluster, and run" in ctl(cluster, "status", "--format", "json").stdout)
    run_by_hand(old, "pg_ctl", "stop")
    assert ctl(cluster, "resume", "--force").returncode == 0
    wait_for("its refusal as a standby", lambda: "loss, run pgherd ctl failover" in ctl(cluster, "status", "--format", "json").stdout)
    assert ctl(cluster, "failover", "--force", "--candidate", old.name).returncode == 0
    wait_for("writes", lambda: old.sql("insert into t values (2) returning n") == "2")


def test_the_only_member_starts_after_a_clean_shutdown_and_a_reset_of_its_wal():
    with backed_up.cluster() as herd:
        herd.sql("create table t as select 1 n")
        store = pathlib.Path(herd.directory)
        wait_for("a position in the store", lambda: any(b"acknowledged" in file.read_bytes() for file in store.glob("store.db*")))
        herd.stop()
        for program, *options in (["pg_resetwal"], ["postgres", "--single"]):
            subprocess.run(["runuser", "-u", "postgres", "--", f"{paths.postgres_bin()}/{program}", *options, "-D", herd.data()],
                           check=True, cwd="/", stdin=subprocess.DEVNULL)
        herd.start()
        assert herd.sql("select count(*) from t") == "1"


def test_a_primary_whose_wal_was_reset_in_a_pause_yields_to_its_running_standbys(cluster):
    old = cluster.leader()
    commit_one_row(old)
    assert ctl(cluster, "pause", "--wait").returncode == 0
    run_by_hand(old, "pg_ctl", "stop", "--mode", "immediate")
    wait_for("the release of the lock", lambda: old.status().get("cluster_unlocked"))
    run_by_hand(old, "pg_resetwal", "--force")
    start_by_hand(old)
    wait_for("the report", lambda: "lacks commits that a standby may have" in ctl(cluster, "status", "--format", "json").stdout)
    assert "without the leader lock" in ctl(cluster, "resume").stderr
    assert ctl(cluster, "resume", "--force").returncode == 0
    assert rows(cluster.wait_leader(other_than=old)) == 1


def test_a_primary_whose_wal_was_reset_in_a_pause_awaits_the_decision_also_without_standbys_and_with_a_new_agent(cluster):
    old, standbys = cluster.leader(), cluster.standbys()
    old.sql("checkpoint")
    wait_for("a position in the store", lambda: acknowledged(cluster))
    assert ctl(cluster, "pause", "--wait").returncode == 0
    run_by_hand(old, "pg_ctl", "stop", "--mode", "immediate")
    wait_for("the release of the lock", lambda: old.status().get("cluster_unlocked"))
    run_by_hand(old, "pg_resetwal", "--force")
    start_by_hand(old)
    wait_for("the refusal", lambda: old.has_decided("adopted-primary-lacks-commits"))
    for member in standbys:
        member.kill_all()
    wait_for("the standbys to leave the list", lambda: len(json.loads(ctl(cluster, "list", "--format", "json").stdout)) == 1)
    with faults.brain_killed(cluster, old):
        pass
    wait_for("the report", lambda: old.status().get("needs_operator"))
    assert old.status()["cluster_unlocked"]
    assert ctl(cluster, "failover", "--force", "--candidate", old.name).returncode == 0
    assert cluster.wait_leader() is old


def test_standbys_that_have_lost_a_commit_get_it_from_a_primary_that_may_no_longer_lead(cluster):
    old, standbys = cluster.leader(), cluster.standbys()
    lose = outage_after_an_unpublished_commit(cluster)
    old.write_configuration({**json.loads(pathlib.Path(old.config_file).read_text()), "tags": {"nofailover": True}})
    old.start()
    old.wait_for_rest()
    for member in standbys:
        lose(member)
        member.start()
    all_have(cluster, 1)


def test_standbys_keep_a_commit_that_the_leader_has_lost_and_one_of_them_can_take_over(cluster):
    old, standbys = cluster.leader(), cluster.standbys()
    outage_after_an_unpublished_commit(cluster)(old)
    old.start()
    assert rows(cluster.wait_leader()) == 0

    for member in standbys:
        member.start()
    for member in standbys:
        wait_until_it_keeps_its_commit(member)
    assert ctl(cluster, "status").returncode != 0
    with faults.everything_killed(cluster, standbys[0]):
        pass
    wait_until_it_keeps_its_commit(standbys[0])

    assert ctl(cluster, "failover", "--force", "--candidate", standbys[0].name).returncode == 0
    all_have(cluster, 1)


def test_a_former_primary_keeps_a_commit_that_both_standbys_have_lost_until_force_discards_it(cluster):
    old, standbys = cluster.leader(), cluster.standbys()
    lose = outage_after_an_unpublished_commit(cluster)
    for member in standbys:
        lose(member)
        member.start()
    assert rows(cluster.wait_leader()) == 0

    old.start()
    wait_until_it_keeps_its_commit(old)
    assert old.request("POST", "/reinitialize", {})[0] == 503
    assert ctl(cluster, "reinit", old.name, "--force").returncode == 0
    all_have(cluster, 0)


def test_the_status_names_the_commits_that_an_asynchronous_failover_has_lost_and_a_deleted_wal_file():
    def status():
        return " ".join(row["Text"] for row in json.loads(ctl(cluster, "status", "--format", "json").stdout))

    with contextlib.closing(Cluster(lease=SHORT_LEASE, dcs={"postgresql": {"parameters": {"autovacuum": "off"}}})) as cluster:
        cluster.start()
        old = cluster.leader()
        old.sql("create table t (n int)")
        wait_for_replay(old)
        for sender in old.sql("select string_agg(pid::text, ' ') from pg_stat_replication").split():
            processes.send(int(sender), signal.SIGSTOP)
        for n in range(3):
            if n > 0:
                old.sql("select pg_switch_wal()")
            old.sql(f"insert into t values ({n})")
        with faults.everything_killed(cluster, old):
            new = cluster.wait_leader(other_than=old)
        all_have(cluster, 0)
        wait_for("the report", lambda: "has discarded 3 commits" in status())
        # The status goes by the members' records in the store, which trail what all_have() has seen.
        wait_for("a status without failures", lambda: ctl(cluster, "status").returncode == 0, 10)
        assert "has discarded 3 commits" in status()
        assert "Replication was asynchronous" in ctl(cluster, "why").stdout
        assert [kept.stat().st_size for kept in pathlib.Path(f"{old.data_dir}.discarded-wal").glob("0*")] == [SEGMENT] * 3
        assert processes.anonymous_memory_kib(old.brain) * 1024 < SEGMENT, "the agent still holds the buffers of the copied WAL files"

        file = new.sql("select pg_walfile_name(pg_current_wal_lsn())")
        os.unlink(f"{new.data_dir}/pg_wal/{file}")
        wait_for("the cause", lambda: f"{file} was deleted" in status())
        new.sql("insert into t values (1)")
        assert f"{file} was deleted" in status()


def test_up_leaves_a_member_with_an_old_snapshot_running_so_that_the_loss_can_be_accepted():
    with contextlib.closing(LocalHerd()) as herd:
        spec = pathlib.Path(herd.parent, "spec.yml")
        spec.write_text("name: shop\nmembers: 1\npooler: off\nmonitoring: off\n")
        data, snapshot = f"{herd.directory}/member-1/data", f"{herd.parent}/snapshot"
        herd.start(spec)
        herd.run("down", "--dir", herd.directory)
        subprocess.run(["cp", "-a", data, snapshot], check=True)
        herd.start()
        herd.ctl("query", "-c", "create table t ()")
        with contextlib.closing(sqlite3.connect(f"file:{herd.directory}/store.db?mode=ro", uri=True)) as store:
            wait_for("the store to know of it", lambda: json.loads(
                store.execute("select value from record where key = 'status'").fetchall()[0][0])["acknowledged"]["timeline"] == 2)
        herd.run("down", "--dir", herd.directory)
        shutil.rmtree(data)
        shutil.move(snapshot, data)

        assert pgherd("up", "--detach", "--timeout", "20", "--dir", herd.directory, check=False).returncode == 1
        reader, nobody_reads = os.pipe()
        os.close(reader)
        with os.fdopen(nobody_reads, "w") as pipe:
            status = subprocess.run([paths.PGHERD, "ctl", "--dir", herd.directory, "status"], stdout=pipe, stderr=pipe, check=False)
        assert status.returncode == 1
        herd.ctl("failover", "--force", "--candidate", "member-1")
        herd.wait_healthy()
