"""A primary with much WAL since its last checkpoint: its crash, its switchover, and its return as a standby."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import time

import pytest

from herdtest import faults, paths, processes
from herdtest.busy import wait_for_replay
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import meanwhile, wait_for

MB = 1 << 20


@contextlib.contextmanager
def running(parameters=None, **dcs):
    cluster = Cluster(lease=SHORT_LEASE, dcs={"synchronous_mode": "quorum", "postgresql": {"parameters": parameters or {}}, **dcs})
    try:
        yield cluster.start()
    finally:
        cluster.close()


def with_voters(cluster):
    leader = cluster.wait_healthy()
    wait_for("two voters", lambda: sum(bool(status.get("quorum_standby")) for status in cluster.statuses().values()) == 2)
    return leader


def write_wal(leader, megabytes):
    leader.sql(f"select pg_logical_emit_message(true, 'test', repeat('x', {MB})) from generate_series(1, {megabytes})", timeout=120)


def busy_leader(cluster, megabytes=48):
    leader = with_voters(cluster)
    wait_for("the checkpoint after its promotion", lambda: leader.sql("select timeline_id from pg_control_checkpoint()") ==
             str(leader.status()["timeline"]))
    write_wal(leader, megabytes)
    wait_for_replay(leader)
    return leader


def after_crash(cluster, leader, fault):
    """Gives who leads afterwards. No acknowledged write is lost."""
    writer = cluster.writes()
    with fault(cluster, leader):
        writer.wait_for_a_write()
    report = writer.finish()
    assert (report["lost"], report["duplicated"]) == (0, 0)
    assert report["connects"] > 1
    return cluster.wait_healthy()


def last_change(cluster):
    return json.loads(subprocess.run(cluster.ctl("why", "--format", "json"), capture_output=True, check=True).stdout)["changes"][-1]


def configure(leader, changes):
    assert leader.request("PATCH", "/config", changes)[0] == 200


def test_a_standby_takes_over_after_a_crash_and_a_statement_does_not_chase_the_lead():
    with running() as cluster:
        first = with_voters(cluster)
        assert after_crash(cluster, first, faults.backend_killed) is first, "there is little to recover"

        second = after_crash(cluster, busy_leader(cluster), faults.backend_killed)
        assert second is not first
        assert last_change(cluster)["cause"] == "session-crashed"
        for _ in range(2):
            assert after_crash(cluster, busy_leader(cluster), faults.backend_killed) is second

        assert after_crash(cluster, busy_leader(cluster), faults.postmaster_killed) is not second, "no statement kills the postmaster"
        assert last_change(cluster)["cause"] == "postgres-crashed"


def test_a_postmaster_that_recovers_by_itself_does_not_pass_the_lead_round_either():
    with running({"restart_after_crash": "on"}) as cluster:
        first = busy_leader(cluster)
        second = after_crash(cluster, first, faults.backend_killed)
        assert second is not first
        assert after_crash(cluster, busy_leader(cluster), faults.backend_killed) is second


def test_the_primary_recovers_in_place_where_a_failover_could_lose_commits_or_the_user_says_so():
    with running() as cluster:
        leader = with_voters(cluster)

        def stays():
            return after_crash(cluster, busy_leader(cluster), faults.postmaster_killed) is leader
        leader.sql("create role hasty; alter role hasty set synchronous_commit = local")
        assert stays()
        leader.sql("drop role hasty")
        configure(leader, {"postgresql": {"parameters": {"synchronous_commit": "local"}}})
        wait_for("the setting", lambda: leader.sql("show synchronous_commit") == "local")
        assert stays()
        configure(leader, {"postgresql": {"parameters": {"synchronous_commit": None}}, "primary_start_timeout": 300})
        wait_for("the setting", lambda: leader.sql("show synchronous_commit") == "on")
        assert stays()

        configure(leader, {"primary_start_timeout": 0})
        assert after_crash(cluster, with_voters(cluster), faults.backend_killed) is not leader


def test_a_crashed_primary_that_has_nothing_of_its_own_follows_without_a_rewind():
    with running({"autovacuum": "off"}) as cluster:
        old = busy_leader(cluster)
        old.sql("create table kept as select 1 as one")
        everything = [old.postmaster, *processes.descendants(old.postmaster)]
        end = old.sql("select pg_current_wal_insert_lsn()")
        wait_for("the standbys to have it", lambda: all(
            member.sql(f"select pg_last_wal_replay_lsn() >= '{end}'") == "t" for member in cluster.members if member is not old))
        processes.kill_all(everything)
        new = cluster.wait_leader(other_than=old)
        cluster.wait_healthy()
        new.sql("insert into kept values (2)")
        wait_for("the new row", lambda: old.sql("select count(*) from kept") == "2")
        assert not old.has_decided("rewind")


def test_the_time_without_a_primary_counts_from_its_last_sign_of_life():
    with running() as cluster:
        old = with_voters(cluster)
        time.sleep(cluster.dcs["ttl"])  # a new leader is not replaced before
        writer = cluster.writes()
        with faults.host_lost(cluster, old):
            cluster.wait_leader(other_than=old)
            writer.wait_for_a_write()
            gap = writer.finish()["longest_gap_s"]
        cluster.wait_healthy()
        # Three heartbeats must be missed, and the last commit may be later than the last one that came.
        assert 0.5 <= last_change(cluster)["seconds_without_primary"] <= gap + 0.25


def offer_tls(cluster):
    files = {"ssl_cert_file": f"{cluster.directory}/server.crt", "ssl_key_file": f"{cluster.directory}/server.key"}
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test",
                    "-out", files["ssl_cert_file"], "-keyout", files["ssl_key_file"]], check=True, capture_output=True)
    shutil.chown(files["ssl_key_file"], "postgres")
    configure(cluster.wait_healthy(), {"postgresql": {"parameters": {"ssl": "on", **files}}})
    wait_for("TLS", lambda: all(member.sql("show ssl") == "on" for member in cluster.members))


def wal_files(member):
    """The inode of each, and when it was written."""
    return {entry.name: (entry.inode(), entry.stat().st_mtime_ns) for entry in os.scandir(f"{member.data_dir}/pg_wal")
            if len(entry.name) == 24}


def diverge_and_return(cluster, old):
    with faults.cut_off(cluster, old):
        old.sql("set synchronous_commit = local; update t set whose = 'old'; select pg_switch_wal()")
        with faults.everything_killed(cluster, old):
            cluster.wait_leader(other_than=old).sql("insert into t values (0, 'new')")
    cluster.wait_healthy()
    wait_for("the new row", lambda: old.sql("select count(*) from t where whose = 'new'") == "1")
    assert old.sql("select count(*), max(i) from t where whose = 'common'") == "100000|-1"
    assert old.has_decided("rewind") and not old.has_decided("rewind-failed")
    assert not [name for name in os.listdir(old.disk) if name.endswith((".failed", ".pgherd-rewind"))]


def with_common_rows(cluster):
    old = with_voters(cluster)
    old.sql("create table t as select -i as i, 'common' as whose from generate_series(1, 100000) i; checkpoint")
    return old


@pytest.mark.parametrize("copy_works", [True, False])
def test_a_database_that_is_small_beside_its_wal_is_copied_instead_of_rewound(copy_works):
    with running() as cluster:
        old = with_common_rows(cluster)
        write_wal(old, 160)
        wait_for_replay(old)
        if not copy_works:
            for member in cluster.standbys():
                open(f"{member.data_dir}/{'name_too_long_for_tar' * 5}", "w").close()
        directory = os.stat(old.data_dir).st_ino
        diverge_and_return(cluster, old)
        assert (os.stat(old.data_dir).st_ino != directory) == copy_works


@pytest.mark.parametrize(("megabytes", "copied"), [(32, False), (160, True)])
def test_the_wal_stays_on_its_volume_through_a_rewind_and_through_a_copy_in_its_place(megabytes, copied):
    with contextlib.closing(Cluster(lease=SHORT_LEASE, dcs={"synchronous_mode": "quorum"})) as cluster:
        for member in cluster.members:
            config = json.loads(pathlib.Path(member.config_file).read_text())
            config["postgresql"]["wal_dir"] = f"{member.directory}/wal"
            member.write_configuration(config)
        old = with_common_rows(cluster.start())
        write_wal(old, megabytes)
        wait_for_replay(old)
        before = pathlib.Path(old.data_dir, "pg_wal").resolve()
        diverge_and_return(cluster, old)
        after = pathlib.Path(old.data_dir, "pg_wal").resolve()
        assert list(pathlib.Path(old.directory, "wal", old.name).iterdir()) == [after]
        assert (after != before) == copied


@pytest.mark.parametrize(("tls", "keep"), [(True, "1GB"), (False, "16MB")])
def test_a_rewind_keeps_the_wal_that_both_have(tls, keep):
    """With the small wal_keep_size, neither the source nor the crash recovery would keep it."""
    with running({"wal_keep_size": keep}) as cluster:
        if tls:
            offer_tls(cluster)
        old = with_common_rows(cluster)
        first = old.sql("select pg_walfile_name(pg_current_wal_lsn())")
        old.sql("update t set i = i")
        write_wal(old, 80)
        wait_for_replay(old)
        last = old.sql("select pg_walfile_name(pg_current_wal_lsn())")
        common = {name: file for name, file in wal_files(old).items() if first <= name < last}
        assert len(common) >= 5
        diverge_and_return(cluster, old)
        assert old.sql("show wal_keep_size") == keep
        if keep == "1GB":
            assert common.items() <= wal_files(old).items()


def switch_over(cluster, leader):
    status, text = leader.request("POST", "/switchover", {"leader": leader.name})
    assert status == 200, text
    return cluster.wait_leader(other_than=leader)


def test_the_next_primary_waits_neither_for_the_archive_nor_for_a_whole_wal_file():
    with running({"archive_mode": "on", "archive_command": "sleep 60"}) as cluster:
        old = with_voters(cluster)
        file = old.sql("select pg_switch_wal(); create table t (); select pg_walfile_name(pg_current_wal_insert_lsn())").split()[-1]
        switch_over(cluster, old)
        assert old.has_decided("release-while-postgres-ends") and not old.has_decided("release-after-clean-stop")
        records = subprocess.run([f"{paths.postgres_bin()}/pg_waldump", "--rmgr=XLOG", f"{old.data_dir}/pg_wal/{file}"],
                                 capture_output=True, text=True, check=False).stdout
        [switch] = re.findall(r"lsn: \w+/(\w+),.* SWITCH", records)
        assert int(switch, 16) % (16 * MB) > 14 * MB
        cluster.wait_healthy()


def test_a_switchover_under_load_spreads_its_checkpoint_and_finds_a_candidate():
    with running({"shared_buffers": "256MB", "checkpoint_completion_target": "0.8"}) as cluster:
        old = with_voters(cluster)
        old.sql("create table t as select repeat('x', 1000) from generate_series(1, 160000)", timeout=120)
        shares = set()

        def write(ended):
            """More than maximum_lag_on_failover between two looks of an agent."""
            while not ended.wait(0.05):
                with contextlib.suppress(ValueError):
                    shares.add(old.sql("select current_setting('checkpoint_completion_target') from "
                                       f"pg_logical_emit_message(true, 'test', repeat('x', {MB // 2}))"))
        with meanwhile(write):
            switch_over(cluster, old)
        assert min(map(float, shares)) < 0.01
        cluster.wait_healthy()
        assert old.sql("show checkpoint_completion_target") == "0.8"
