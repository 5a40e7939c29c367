"""An etcd that is empty, restored from a snapshot or full is no permission to lead, and the members say what is wrong."""
import json
import os
import subprocess

import pytest

from herdtest import faults
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for


@pytest.fixture
def cluster():
    cluster = Cluster(lease=SHORT_LEASE, dcs={"synchronous_mode": "quorum"})
    try:
        yield cluster.start()
    finally:
        cluster.close()


def kept_voters(member):
    with open(f"{member.data_dir}.voters") as file:
        sync = json.loads(json.load(file)["sync"])
    return sorted([sync["leader"], *(sync["sync_standby"] or "").split(",")])


@pytest.fixture
def stale(cluster):
    """The power fails everywhere, and etcd comes back empty. The member that is back first lacks an acknowledged commit."""
    leader, (stale, other) = cluster.leader(), cluster.standbys()
    wait_for("the voters on the disk", lambda: kept_voters(stale) == ["a", "b", "c"])
    stale.stop()
    leader.sql("create table acknowledged ()")
    with faults.cut_off(cluster, other), faults.cut_off(cluster, leader):
        other.kill_all()
        leader.kill_all()
    cluster.etcd.lose_data()
    stale.start()
    wait_for("the member to wait for the others", lambda: stale.has_decided("wait-for-the-recalled-members"))
    return stale


def test_it_waits_for_the_others_and_nothing_is_lost(cluster, stale):
    for member in cluster.members:
        if member is not stale:
            member.start()
    assert cluster.wait_healthy().sql("select count(*) from acknowledged") == "0"


def test_an_operator_can_make_it_lead_if_the_others_are_gone_for_good(cluster, stale):
    subprocess.run(cluster.ctl("failover", "--candidate", stale.name, "--force"), check=True, timeout=60)
    assert cluster.wait_leader() is stale


def listed_leader(cluster):
    rows = json.loads(subprocess.run(cluster.ctl("list", "--format", "json"), check=True, timeout=30, capture_output=True).stdout)
    return next((row["Member"] for row in rows if row["Role"] == "Leader"), None)


def test_the_members_put_a_restored_store_right_and_can_fail_over_again(cluster):
    former = cluster.leader()
    wait_for("the voters", lambda: kept_voters(former) == ["a", "b", "c"])
    cluster.etcd.snapshot()
    assert former.request("POST", "/switchover", {"leader": former.name})[0] == 200
    leader = cluster.wait_healthy()
    leader.sql("create table acknowledged ()")
    cluster.etcd.restore()
    wait_for("the next era", lambda: all(status["era"] >= 2 for status in cluster.statuses().values()))
    leader = cluster.wait_healthy()
    assert listed_leader(cluster) == leader.name
    wait_for("the voters", lambda: kept_voters(leader) == ["a", "b", "c"])
    leader.kill_all()
    assert cluster.wait_leader(other_than=leader).sql("select count(*) from acknowledged") == "0"


def test_a_standby_from_another_store_does_not_lead_beside_its_primary():
    cluster = Cluster(lease=SHORT_LEASE, names=("a", "b"))
    try:
        cluster.etcd.restart("--enable-v2=true")
        standby, = cluster.start().standbys()
        standby.stop()
        os.remove(f"{standby.data_dir}.voters")  # as Patroni leaves it
        with open(standby.config_file) as file:
            standby.write_configuration({**json.load(file), "scope": "other"})
        cluster.etcd.request("PUT", "/v2/keys/service/other/members/patroni", "value={}")
        standby.start()
        assert standby.process.wait(30) == 1
        cluster.etcd.request("DELETE", "/v2/keys/service/other/members/patroni")
        standby.start()
        wait_for("a call for an administrator", lambda: "needs_operator" in standby.status())
        assert standby.has_decided("upstream-leads-elsewhere")
        cluster.leader().sql("create table followed ()")
        wait_for("the standby to follow", lambda: standby.sql("select pg_is_in_recovery(), count(*) from followed") == "t|0")
    finally:
        cluster.close()


@pytest.mark.long
def test_the_leader_compacts_etcd_and_tells_when_it_is_full():
    cluster = Cluster(lease=SHORT_LEASE, names=("a",))
    try:
        etcd = cluster.etcd
        etcd.restart("--quota-backend-bytes", "3000000")
        leader = cluster.start().leader()
        etcd.put_others_data(2200, 500)
        wait_for("a compaction", lambda: etcd.metric("etcd_debugging_mvcc_compact_revision") > 1000)
        assert "needs_operator" not in leader.status()
        wait_for("the alarm", lambda: etcd.put_others_data(20, 100_000) or "NOSPACE" in etcd.ctl("alarm", "list"))
        leader.sql("create table written_while_full ()")
        wait_for("the cause", lambda: "NOSPACE" in leader.status().get("troubles", {}).get("store", ""))
        assert not leader.has_decided("store-silent-leader")
        etcd.ctl("compact", "--physical", str(int(etcd.metric("etcd_debugging_mvcc_current_revision"))))
        etcd.ctl("defrag")
        etcd.ctl("alarm", "disarm")
        wait_for("the end of the trouble", lambda: "needs_operator" not in leader.status())
        assert cluster.leader() is leader
    finally:
        cluster.close()
