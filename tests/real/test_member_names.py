"""Only members confirm commits, whatever they and other receivers of WAL are called."""
import contextlib
import json
import os
import signal
import subprocess

import pytest

from herdtest import paths, processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.member import PASSWORDS, Member
from herdtest.net import Host, Net, sh
from herdtest.waiting import wait_for

NAMES = {"a": "DB-1.Example.COM", "b": "db-2." + "a-very-long-subdomain." * 3 + "example.com", "c": "knoten-\u00e4"}


def rename(member, name):
    with open(member.config_file) as file:
        config = json.load(file)
    member.write_configuration({**config, "name": name})


def voters(cluster):
    return sum(bool(status.get("quorum_standby")) for status in cluster.statuses().values())


@pytest.fixture(scope="module")
def cluster():
    with contextlib.closing(Cluster(store="sqlite", names="abcd", dcs={"synchronous_mode": "quorum"})) as cluster:
        cluster.spare = cluster.members.pop()
        for member in cluster.members:
            rename(member, NAMES[member.name])
        cluster["a"].start()
        cluster.wait_leader().sql("create table t (n int)")
        cluster["b"].start()
        cluster["c"].start()
        yield cluster


@pytest.fixture
def leader(cluster):
    wait_for("two voters", lambda: voters(cluster) == 2, 60)
    return cluster["a"]


@contextlib.contextmanager
def stranger(leader, name, directory):
    """Confirms all WAL at once under this name."""
    source = f"host=127.0.0.1 port={leader.port} user=replicator application_name='{name}'"
    process = subprocess.Popen([os.path.join(paths.postgres_bin(), "pg_receivewal"), "--synchronous", "-D", directory, "-d", source],
                               env={**os.environ, "PGPASSWORD": PASSWORDS["replicator"]})
    try:
        wait_for("it to receive", lambda: leader.sql("select count(flush_lsn) from pg_stat_replication where replay_lsn is null") == "1")
        yield
    finally:
        process.kill()
        process.wait()


def test_members_appear_under_their_own_names(leader):
    assert {row["application_name"] for row in leader.status()["replication"]} == {NAMES["b"], NAMES["c"]}


def test_a_stranger_with_the_name_of_a_member_confirms_nothing(leader, tmp_path):
    senders = [processes.Pid(pid) for pid in leader.sql("select pid from pg_stat_replication").split()]
    try:
        for sender in senders:
            processes.send(sender, signal.SIGSTOP)
        with stranger(leader, NAMES["c"], tmp_path), pytest.raises(subprocess.TimeoutExpired):
            leader.sql("insert into t values (1)", timeout=1)
    finally:
        for sender in senders:
            processes.send(sender, signal.SIGCONT)


def test_a_stranger_that_copies_the_very_name_of_a_standby_is_reported_and_not_counted(cluster, leader, tmp_path):
    name = leader.sql("select min(application_name) from pg_stat_replication")
    with stranger(leader, name, tmp_path):
        wait_for("the name to leave the set", lambda: name not in leader.sql("show synchronous_standby_names"), 10)
        assert "not a member" in leader.status()["needs_operator"]
        wait_for("the standby to hear of it", lambda: voters(cluster) == 1, 10)
    wait_for("the trouble to end", lambda: "needs_operator" not in leader.status(), 10)


def test_a_candidate_hears_of_the_last_commit_that_a_standby_has_confirmed(cluster, leader):
    for _ in range(5):
        before = int(leader.sql("select pg_current_wal_insert_lsn() - '0/0'"))
        leader.sql("insert into t values (1)")
        told = [json.loads(cluster[name].request("GET", "/patroni?candidate=yes")[1]) for name in "bc"]
        assert max(answer["xlog"]["received_location"] for answer in told) > before


def test_another_change_of_the_configuration_does_not_bring_former_standby_names_back(leader):
    for count in (2, 1, 2, 1):
        for change in ({"synchronous_node_count": count}, {"postgresql": {"parameters": {"work_mem": f"{count + 4}MB"}}}):
            assert leader.request("PATCH", "/config", change)[0] == 200
        wait_for("the new setting", lambda wanted=f"ANY {count} ": leader.sql("show synchronous_standby_names").startswith(wanted), 8)


def test_a_name_that_postgres_would_confuse_is_refused(cluster, leader):
    rename(cluster.spare, NAMES["a"].replace("-", "."))
    with contextlib.closing(cluster.spare):
        cluster.spare.start()
        assert "Rename" in wait_for("the refusal", lambda: cluster.spare.status().get("needs_operator"), 10)
        assert not os.path.exists(cluster.spare.data_dir)


def copy_of(cluster, member):
    """Has the data of this member, which is off, and publishes its addresses from another host."""
    host = Host(cluster.net, "copy", 50)
    cluster.net.add(host)
    copy = Member(member.name, host, os.path.join(cluster.directory, "copy"), member.port, member.rest_port)
    sh("cp", "-a", member.directory, copy.directory)
    with open(member.config_file) as file:
        config = json.loads(file.read().replace(member.directory, copy.directory))
    config["restapi"]["listen"], config["postgresql"]["listen"] = f"0.0.0.0:{member.rest_port}", f"0.0.0.0:{member.port}"
    copy.write_configuration(config)
    return copy


def sync_state(leader, member):
    return leader.sql(f"select sync_state from pg_stat_replication where client_addr = '{member.host.address}' and state = 'streaming'")


def status_names(cluster, member):
    told = subprocess.run(cluster.ctl("status"), capture_output=True, text=True, timeout=60, check=False)
    return told.returncode == 1 and f"cannot reach {member.name} at its address" in told.stdout


@pytest.fixture
def machines():
    with contextlib.closing(Cluster(dcs={"synchronous_mode": "quorum"}, net=Net, lease=SHORT_LEASE)) as cluster:
        cluster.start()
        wait_for("two voters", lambda: voters(cluster) == 2)
        yield cluster


def test_a_copy_of_a_member_confirms_nothing_and_gives_way_to_the_original(machines):
    leader, (other, original) = machines.leader(), machines.standbys()
    writer = machines.writes()
    original.kill_all()
    original.host.cut()
    leader.sql(f"select pg_terminate_backend(pid) from pg_stat_replication where client_addr = '{original.host.address}'")
    wait_for("one voter", lambda: machines.etcd.record("/service/test/sync")["sync_standby"] == other.name)
    with contextlib.closing(copy_of(machines, original)) as copy:
        copy.start()
        wait_for("the copy to stream", lambda: sync_state(leader, copy), 60)
        wait_for("the status to name it", lambda: status_names(machines, original) or sync_state(leader, copy) != "async")
        assert sync_state(leader, copy) == "async"

        original.host.heal()
        original.start()
        wait_for("the copy to give way", lambda: "is a copy" in copy.status()["needs_operator"], 30)
        wait_for("the original to vote", lambda: voters(machines) == 2 and sync_state(leader, original) == "quorum", 60)
        assert not status_names(machines, original) and "xlog" not in copy.status()
        copy.process.terminate()
        assert copy.process.wait(15) == 0
    leader.kill_all()
    machines.wait_leader(other_than=leader)
    writer.wait_for_a_write()
    assert writer.finish()["lost"] == 0


def test_a_voter_behind_a_new_firewall_leaves_the_set_and_the_lock_to_the_other_standby(machines):
    leader, (other, hidden) = machines.leader(), machines.standbys()
    writer = machines.writes()
    hidden.host.close_ports(hidden.port, hidden.rest_port)
    wait_for("one voter", lambda: sync_state(leader, hidden) == "async", 45)
    assert status_names(machines, hidden)
    leader.kill_all()
    assert machines.wait_leader(other_than=leader) is other
    writer.wait_for_a_write()
    assert writer.finish()["lost"] == 0
    hidden.host.heal()
    wait_for("it to vote again", lambda: sync_state(other, hidden) == "quorum", 45)


def test_a_copy_of_the_leader_that_cannot_ask_the_original_leaves_it_the_lock(machines):
    leader = machines.leader()
    postmaster = leader.postmaster
    with contextlib.closing(copy_of(machines, leader)) as copy:
        os.remove(f"{copy.data_dir}/postmaster.pid")  # On another machine it would name no process.
        copy.host.cut_from(leader.host)
        copy.start()
        wait_for("the copy to wait", lambda: "own-lock-is-disputed" in copy.log() or leader.postmaster != postmaster, 30)
        copy.process.terminate()
        assert copy.process.wait(15) == 0
    assert (machines.leader(), leader.postmaster) == (leader, postmaster)
