"""A standby with recovery_min_apply_delay."""
import concurrent.futures
import contextlib
import signal
import subprocess

from herdtest import faults, processes
from herdtest.busy import wait_for_replay
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for


def ctl(cluster, *words):
    return subprocess.run(cluster.ctl(*words), capture_output=True, text=True, check=False)


def wait_until_healthy_with_old_data(cluster, delayed):
    wait_for("a healthy cluster",
             lambda: (status := ctl(cluster, "status", "--format", "json")).returncode == 0 and "will stream once" in status.stdout)
    assert delayed.sql("select count(*) from t") == "0"


def set_delay(member, delay):
    member.sql(f"alter system set recovery_min_apply_delay = '{delay}'")
    member.sql("select pg_reload_conf()")


def test_a_delayed_standby_keeps_its_delay_through_a_failover_a_switchover_and_a_restart():
    with contextlib.closing(Cluster(lease=SHORT_LEASE, dcs={"synchronous_mode": "quorum"})) as cluster:
        cluster.start()
        leader, (heir, delayed) = cluster.leader(), cluster.standbys()
        leader.sql("create table t (n int)")
        wait_for_replay(leader)
        set_delay(delayed, "1h")
        wait_for("it to leave the quorum",
                 lambda: (status := delayed.status()).get("tags", {}).get("nosync") and not status.get("quorum_standby"))
        leader.sql("insert into t values (1)")
        assert [delayed.request("GET", path)[0] for path in ("/replica", "/readiness")] == [503, 200]

        # Only the delayed standby receives this commit, which nobody waits for.
        sender = leader.sql("select pid from pg_stat_replication where sync_state = 'quorum'")
        processes.send(int(sender), signal.SIGSTOP)
        leader.sql("set synchronous_commit = local; insert into t values (2)")
        end = leader.sql("select pg_current_wal_flush_lsn()")
        wait_for("its WAL", lambda: delayed.sql(f"select (pg_last_wal_receive_lsn() >= '{end}')::text") == "true")
        with faults.everything_killed(cluster, leader):
            assert cluster.wait_leader(other_than=leader) is heir
        wait_for("its rewind", lambda: delayed.has_decided("rewind"))

        wait_until_healthy_with_old_data(cluster, delayed)
        for step in (("switchover", "--force"), ("restart", delayed.name, "--force")):
            assert ctl(cluster, *step).returncode == 0
            wait_until_healthy_with_old_data(cluster, delayed)

        postmaster = delayed.postmaster
        set_delay(delayed, "0")
        wait_for("it to be a voter again", lambda: delayed.status().get("quorum_standby"))
        assert delayed.sql("select string_agg(n::text, ' ') from t") == "1"
        assert delayed.postmaster == postmaster, "it has replayed the lost commit, and was rewound again"


def test_a_rolling_restart_waits_until_a_delayed_standby_has_replayed_a_lower_limit():
    with contextlib.closing(Cluster()) as cluster:
        cluster.start()
        leader, (prompt, delayed) = cluster.leader(), cluster.standbys()
        set_delay(delayed, "1h")
        wait_for("its tag", lambda: "recovery_min_apply_delay" in ctl(cluster, "list").stdout)
        leader.sql("create table t ()")
        postmaster = delayed.postmaster
        assert ctl(cluster, "edit-config", "--force", "-p", "max_connections=90").returncode == 0

        with concurrent.futures.ThreadPoolExecutor() as pool:
            rolling = pool.submit(ctl, cluster, "restart", "--rolling", "--force")
            wait_for("the other standby", lambda: rolling.done() or prompt.sql("show max_connections") == "90")
            assert delayed.postmaster == postmaster
            set_delay(delayed, "0")
            assert rolling.result().returncode == 0, rolling.result()
        assert {member.sql("show max_connections") for member in (leader, prompt, delayed)} == {"90"}
