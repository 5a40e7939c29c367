"""A cluster of Patroni moves over to pgherd member by member, and back, while somebody writes. As the guide "Coming from Patroni" says."""
import signal

from herdtest import patroni, paths
from herdtest.cluster import Cluster
from herdtest.waiting import wait_for

DCS = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3, "synchronous_mode": True}


def exchange(cluster, member, agent):
    """Another program with the same file."""
    member.process.send_signal(signal.SIGTERM)
    member.process.wait(60)
    member.agent = agent
    member.start()
    cluster.wait_healthy(90)


def hand_over(cluster):
    leader = cluster.wait_healthy()
    wait_for("a synchronous standby", lambda: any(status.get("sync_standby") for status in cluster.statuses().values()), 30)
    status, text = leader.request("POST", "/switchover", {"leader": leader.name}, timeout=60)
    assert status == 200, text
    cluster.wait_healthy(90)


def move(cluster, agent):
    standby, = cluster.standbys()
    former = cluster.leader()
    exchange(cluster, standby, agent)
    hand_over(cluster)
    exchange(cluster, former, agent)


def test_moving_over_and_back_loses_nothing():
    cluster = Cluster(dcs=DCS, names=("a", "b"), agent=patroni.agent(), user="postgres")
    try:
        cluster.start(120)
        for agent in ([paths.PGHERD, "agent"], patroni.agent()):
            writer = cluster.writes()
            move(cluster, agent)
            report = writer.finish()
            print(f"to {agent[0]}: longest gap {report['longest_gap_s']:.2f} s, {report['acknowledged']} acknowledged, {report['lost']} lost")
            assert report["acknowledged"] > 50 and report["lost"] == 0 and report["duplicated"] == 0
    finally:
        cluster.close()
