"""A real subscriber with two slots gets every change exactly once, while a client writes and the primary changes again and again."""
import collections
import itertools
import threading

import pytest

from herdtest import libpq, programs
from herdtest.by_hand import ByHand
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for

TABLES = ("one", "two")  # each has a publication, a subscription and a slot of its name, and no key: a repeated row shows
SLOT = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}


class Numbers(threading.Thread):
    """Inserts each number once into both tables, and notes which commits were acknowledged."""

    def __init__(self, dsn):
        super().__init__()
        self.dsn, self.acknowledged, self.ended = dsn, [], threading.Event()

    def run(self):
        numbers = itertools.count(1)
        while not self.ended.wait(0.02):
            try:
                with libpq.Connection(self.dsn) as session:
                    while not self.ended.wait(0.02):
                        n = next(numbers)
                        session.value(f"WITH first AS (INSERT INTO one VALUES ({n})) INSERT INTO two VALUES ({n}) RETURNING n")
                        self.acknowledged.append(n)
            except libpq.Refused:
                pass


@pytest.fixture
def cluster():
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite", dcs={"synchronous_mode": True, "slots": {"one": SLOT},
                                           "postgresql": {"parameters": {"wal_level": "logical"}}})
    try:
        yield cluster.start()
    finally:
        cluster.close()


@pytest.fixture
def subscriber():
    server = ByHand("s")
    try:
        server.run("initdb", "-N", "-D", server.data("s"))
        with open(f"{server.data('s')}/postgresql.conf", "a") as settings:
            settings.write("wal_retrieve_retry_interval = 200ms\n")
        server.start("s")
        yield server
    finally:
        server.close()


def settle(cluster):
    """Gives the leader and its synchronous standby, once all members have both slots."""
    def settled():
        usable = "SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical' AND wal_status <> 'lost' AND NOT temporary"
        leader = all(member.sql(usable) == "2" for member in cluster.members) and cluster.healthy()
        heirs = [name for name, status in cluster.statuses().items() if status.get("sync_standby") and not status.get("tags")]
        return leader and heirs and (leader, cluster[heirs[0]])
    return wait_for("both slots on all members, and a synchronous standby", settled, 90)


def switch_over(cluster):
    leader, heir = settle(cluster)
    status, text = leader.request("POST", "/switchover", {"leader": leader.name, "candidate": heir.name})
    assert status == 200, text
    assert cluster.wait_leader(other_than=leader) is heir


def fail_over(cluster):
    leader, _ = settle(cluster)
    leader.kill_all()
    cluster.wait_leader(other_than=leader)
    leader.start()


def rows(text):
    return collections.Counter(int(n) for n in text.split())


def check_every_change_arrives_once(cluster, subscriber, changes):
    leader = cluster.wait_healthy()
    dsn = f"{cluster.dsn()} target_session_attrs=read-write"
    for table in TABLES:
        leader.sql(f"CREATE TABLE {table} (n int); CREATE PUBLICATION {table} FOR TABLE {table}")
        subscriber.sql("s", f"CREATE TABLE {table} (n int)")
    # The first slot is pgherd's. The subscriber makes the second, which is named in the configuration afterwards.
    wait_for("the first slot", lambda: leader.sql("SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'one'"))
    for table, creates in zip(TABLES, ("false", "true"), strict=True):
        subscriber.sql("s", f"CREATE SUBSCRIPTION {table} CONNECTION '{dsn}' PUBLICATION {table} "
                            f"WITH (copy_data = false, create_slot = {creates})")
    assert leader.request("PATCH", "/config", {"slots": {"two": SLOT}})[0] == 200

    def has_arrived(n):
        return subscriber.sql("s", f"SELECT (SELECT max(n) FROM one) >= {n} AND (SELECT max(n) FROM two) >= {n}") == "t"

    writer = Numbers(dsn)
    writer.start()
    try:
        for change in changes:
            change(cluster)
            before = len(writer.acknowledged)
            wait_for("more commits", lambda before=before: len(writer.acknowledged) > before + 5)
            wait_for("the subscriber to go on", lambda last=writer.acknowledged[-1]: has_arrived(last))
    finally:
        writer.ended.set()
        writer.join()
    leader, _ = settle(cluster)
    last = leader.sql("SELECT max(n) FROM one")
    wait_for("the last row", lambda: has_arrived(last))
    for table in TABLES:
        written, arrived = rows(leader.sql(f"SELECT n FROM {table}")), rows(subscriber.sql("s", f"SELECT n FROM {table}"))
        assert not collections.Counter(writer.acknowledged) - written, "acknowledged commits are lost"
        assert not written - arrived, f"the subscriber has missed rows of {table}"
        assert max(arrived.values()) == 1, f"the subscriber has got rows of {table} twice"
        # Only a slot that is marked for failover keeps back a commit that has reached no standby, and was never acknowledged.
        if table == "one" and int(leader.sql("SHOW server_version_num")) >= 170000:
            assert arrived == written
        print(f"{table}: {len(written)} rows written, {arrived.total()} arrived")
    assert not [status["troubles"] for status in cluster.statuses().values() if "slots" in status.get("troubles", {})]


def run(cluster, subscriber, changes):
    try:
        check_every_change_arrives_once(cluster, subscriber, changes)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{cluster.story()}") from None


@pytest.mark.short
@pytest.mark.programs(postgres="newest")
def test_two_switchovers_and_a_failover(cluster, subscriber):
    run(cluster, subscriber, [switch_over, switch_over, fail_over])


@pytest.mark.long
@pytest.mark.programs(postgres=programs.ENDS)
def test_ten_switchovers_and_ten_failovers(cluster, subscriber):
    run(cluster, subscriber, [switch_over, switch_over, fail_over, fail_over] * 5)
