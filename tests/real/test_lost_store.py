"""The power fails everywhere, and etcd comes back empty. The member that is back first lacks an acknowledged commit."""
import subprocess

import pytest

from herdtest.cluster import Cluster
from herdtest.waiting import wait_for


@pytest.fixture
def cluster():
    cluster = Cluster(dcs={"synchronous_mode": "quorum"})
    try:
        yield cluster.start()
    finally:
        cluster.close()


def kept_voters(member):
    with open(f"{member.data_dir}.voters") as file:
        return file.read().splitlines()[1:]


@pytest.fixture
def stale(cluster):
    leader, (stale, other) = cluster.leader(), cluster.standbys()
    wait_for("the voters on the disk", lambda: kept_voters(stale) == ["a", "b", "c"])
    stale.stop()
    leader.sql("create table acknowledged ()")
    other.kill_all()
    leader.kill_all()
    cluster.etcd.lose_data()
    stale.start()
    wait_for("the member to wait for the others", lambda: stale.has_decided("wait-for-the-former-voters"))
    return stale


def test_it_waits_for_the_others_and_nothing_is_lost(cluster, stale):
    for member in cluster.members:
        if member is not stale:
            member.start()
    assert cluster.wait_healthy().sql("select count(*) from acknowledged") == "0"


def test_an_operator_can_make_it_lead_if_the_others_are_gone_for_good(cluster, stale):
    subprocess.run(cluster.ctl("failover", "--candidate", stale.name, "--force"), check=True, timeout=60)
    assert cluster.wait_leader() is stale
