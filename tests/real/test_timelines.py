"""Two servers that are promoted by different hands at the same position give their timelines the same number. Then pg_rewind finds nothing to do,
and a server keeps data that the other one never had. pgherd claims each number before it is used, so this cannot happen."""
import concurrent.futures
import os
import shutil

import pytest

from herdtest.by_hand import ByHand
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for


@pytest.fixture
def by_hand():
    servers = ByHand("old", "one", "two")
    try:
        yield servers
    finally:
        servers.close()


def test_without_claims_pg_rewind_keeps_what_only_one_history_has(by_hand):
    by_hand.run("initdb", "-D", by_hand.data("old"), "-A", "trust", "-k", "-N")
    by_hand.start("old")
    by_hand.sql("old", "create table notes (text text)")
    for name in ("one", "two"):
        by_hand.run("pg_basebackup", "-D", by_hand.data(name), "-R", "-c", "fast", "-d", by_hand.address("old"))
        by_hand.start(name)
    wait_for("two standbys", lambda: by_hand.sql("old", "select count(*) from pg_stat_replication where state = 'streaming'") == "2")
    by_hand.stop("old")
    for name in ("one", "two"):
        by_hand.run("pg_ctl", "-D", by_hand.data(name), "-w", "promote")
        by_hand.sql(name, f"insert into notes values ('only {name} has this')")
        by_hand.sql(name, "checkpoint")
        assert by_hand.sql(name, "select timeline_id from pg_control_checkpoint()") == "2"
    by_hand.stop("two")
    assert "no rewind required" in by_hand.run("pg_rewind", "-D", by_hand.data("two"), "--source-server", by_hand.address("one"))
    by_hand.start("two")
    assert by_hand.sql("two", "select text from notes") == "only two has this"


def timeline_of(member):
    return int(member.sql("select left(pg_walfile_name(pg_current_wal_lsn()), 8)"), 16)


def test_with_claims_each_promotion_has_its_own_number():
    cluster = Cluster(lease=SHORT_LEASE)
    try:
        cluster.start()
        first = cluster.leader()
        first.sql("create table notes (text text)")
        second, third = cluster.standbys()
        wait_for("the table everywhere", lambda: all(
            member.sql("select to_regclass('notes') is not null") == "t" for member in (second, third)))
        third.host.cut()  # it does not hear of the second leader's timeline
        first.kill_all()
        assert cluster.wait_leader() is second
        wait_for("the second leader to take writes", lambda: second.sql("select pg_is_in_recovery()") == "f")
        second.sql("insert into notes values ('only the second leader has this')")
        timeline = timeline_of(second)
        second.host.cut()
        third.host.heal()
        wait_for("the third leader to take writes", lambda: third.sql("select pg_is_in_recovery()") == "f", 60)
        third.sql("insert into notes values ('the third leader has this')")
        assert timeline_of(third) > timeline
        second.host.heal()
        for member in (second, third):
            wait_for(f"one history on {member.name}", lambda: member.sql("select text from notes") == "the third leader has this")
    finally:
        cluster.close()


def test_a_member_that_was_killed_in_its_promotion_follows_the_next_leader():
    """It has the history file of a timeline that never began, and PostgreSQL asks every later leader for that timeline."""
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite",
                      dcs={"postgresql": {"use_pg_rewind": True, "parameters": {"archive_mode": "on", "archive_command": "true"}}})
    try:
        cluster.start()
        first, unlucky = cluster.leader(), cluster.standbys()[0]
        # PostgreSQL opens this file between writing the history file and the first record of the timeline. It waits there for a reader.
        trap = f"{unlucky.data_dir}/pg_wal/archive_status/00000002.history.ready"
        os.mkfifo(trap)
        shutil.chown(trap, "postgres")
        with concurrent.futures.ThreadPoolExecutor() as background:
            answer = background.submit(first.request, "POST", "/switchover", {"leader": first.name, "candidate": unlucky.name})
            wait_for("the history file", lambda: os.path.exists(f"{unlucky.data_dir}/pg_wal/00000002.history"))
            assert not answer.done() and unlucky.request("GET", "/primary")[0] == 503, "it takes no writes yet"
            unlucky.kill_all()
            os.unlink(trap)
            assert "Successfully" not in answer.result()[1]
        cluster.wait_leader(other_than=unlucky).sql("create table later ()")
        unlucky.start()
        cluster.wait_healthy()
        wait_for("the new leader's table", lambda: unlucky.sql("select count(*) from later") == "0")
    finally:
        cluster.close()
