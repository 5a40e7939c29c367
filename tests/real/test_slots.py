"""Permanent logical slots: a consumer that keeps no position of its own goes on where it was when the primary changes."""
import contextlib
import os
import signal
import subprocess

import pytest

from herdtest import paths, processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for

SLOT = {"type": "logical", "database": "postgres", "plugin": "test_decoding"}
LOGICAL = {"parameters": {"wal_level": "logical"}}


def changes(member, slot="cdc"):
    """What the subscriber gets, and has confirmed then."""
    rows = member.sql(f"SELECT data FROM pg_logical_slot_get_changes('{slot}', NULL, NULL) WHERE data LIKE 'table%'").splitlines()
    return [row.rsplit(":", 1)[1] for row in rows]


def test_a_logical_slot_survives_a_failover():
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite", names=("a", "b"),
                      dcs={"slots": {"cdc": SLOT}, "postgresql": {"parameters": {"wal_level": "logical"}}})
    try:
        cluster.start()
        leader = cluster.wait_healthy()
        standby, = cluster.standbys()
        leader.sql("CREATE TABLE t (n int)")

        def copied():
            """A new standby lacks the WAL that the slot needs until the subscriber has gone on."""
            leader.sql("CHECKPOINT")
            changes(leader)
            return standby.sql("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'cdc'") == "1"
        wait_for("the slot on the standby", copied, 60, every=1)
        cluster.wait_healthy()
        leader.sql("INSERT INTO t VALUES (1)")
        assert changes(leader) == ["1"]
        confirmed = leader.sql("SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'cdc'")
        wait_for("the copy to be as far", lambda: standby.sql(f"SELECT confirmed_flush_lsn >= '{confirmed}' FROM pg_replication_slots "
                                                              "WHERE slot_name = 'cdc'") == "t", 30)
        leader.sql("INSERT INTO t VALUES (2)")
        cluster.wait_healthy()
        wait_for("the row on the standby", lambda: standby.sql("SELECT count(*) FROM t") == "2", 30)
        leader.kill_all()
        assert cluster.wait_leader(other_than=leader) is standby
        wait_for("a primary", lambda: standby.sql("SELECT pg_is_in_recovery()") == "f", 30)
        standby.sql("INSERT INTO t VALUES (3)")
        assert changes(standby) == ["2", "3"]

        # Nobody would move it on any more.
        assert standby.request("PATCH", "/config", {"slots": None})[0] == 200
        wait_for("the end of the slot", lambda: standby.sql("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'cdc'") == "0", 30)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{cluster.story()}") from None
    finally:
        cluster.close()


@pytest.mark.programs(postgres=19)
def test_postgres_19_gets_no_permanent_slot_at_wal_level_replica():
    with contextlib.closing(Cluster(store="sqlite", names=("a",), dcs={"slots": {"cdc": SLOT}})) as cluster:
        leader = cluster.start().wait_leader()
        wait_for("the refusal", lambda: "requires wal_level = logical" in trouble(leader) + leader.log(), 30)
        assert slot(leader, "cdc") == ""


def slot(member, name, column="confirmed_flush_lsn"):
    return member.sql(f"SELECT {column} FROM pg_replication_slots WHERE slot_name = '{name}'")


def configure(cluster, **settings):
    assert cluster.wait_leader().request("PATCH", "/config", settings)[0] == 200


def wait_everywhere(cluster, name, column="slot_type", value="logical"):
    wait_for(f"{column} = {value!r} in the slot {name} everywhere", lambda: all(slot(m, name, column) == value for m in cluster.members), 45)
    return cluster.wait_healthy()


def trouble(member):
    return member.status().get("troubles", {}).get("slots", "")


def switch_over(cluster, heir):
    leader = cluster.wait_healthy()
    status, text = leader.request("POST", "/switchover", {"leader": leader.name, "candidate": heir.name})
    assert status == 200, text
    assert cluster.wait_leader(other_than=leader) is heir


def receiver(leader, name, file, *options):
    """pg_recvlogical, which ends with its connection."""
    address = f"host={leader.directory} port={leader.port} user=postgres dbname=postgres"
    return subprocess.Popen([os.path.join(paths.postgres_bin(), "pg_recvlogical"), "-d", address, "--slot", name, "--start", "--no-loop",
                             "--file", file, *options], stderr=subprocess.DEVNULL)


def received(file):
    return [line.rsplit(":", 1)[1] for line in file.read_text().splitlines() if line.startswith("table")]


@pytest.fixture(scope="module")
def shared():
    cluster = Cluster(lease=SHORT_LEASE, dcs={"failsafe_mode": True, "slots": {"cdc": SLOT}, "postgresql": LOGICAL})
    try:
        cluster.start().wait_leader().sql("CREATE TABLE t (n int)")
        yield cluster
    finally:
        cluster.close()


@pytest.fixture
def cluster(shared):
    """Three members, which have the slot `cdc` although nobody may ever have used it. Nothing is left to read in it."""
    changes(wait_everywhere(shared, "cdc"))
    yield shared
    print(shared.story())


def test_slots_that_follow_each_other_are_copied_by_one_standby_at_a_time(cluster):
    leader = cluster.wait_healthy()
    standbys = cluster.standbys()
    leader.sql("SELECT pg_create_logical_replication_slot('by_hand', 'test_decoding', false, true)")
    configure(cluster, slots={"by_hand": SLOT})
    streaming = []

    def copied(name, members):
        streaming.append(int(leader.sql("SELECT count(*) FROM pg_stat_replication")))
        return all(slot(member, name) for member in members)
    wait_for("the first copy", lambda: copied("by_hand", standbys[:1]), 30)
    configure(cluster, slots={"third": SLOT})
    wait_for("all copies", lambda: copied("by_hand", standbys) and copied("third", standbys), 30)
    assert min(streaming) >= 1
    wait_everywhere(cluster, "by_hand", "two_phase", "t")

    configure(cluster, slots={"by_hand": None, "third": None}, ignore_slots=[{"name": "by_hand", "type": "logical"}])
    wait_everywhere(cluster, "third", value="")
    for member in cluster.members:
        assert slot(member, "by_hand")
        member.sql("SELECT pg_drop_replication_slot('by_hand')")


def test_switchovers_there_and_back_carry_the_last_position(cluster, tmp_path):
    first, second = cluster.wait_healthy(), cluster.standbys()[0]
    first.sql("INSERT INTO t VALUES (1)")
    assert changes(first) == ["1"]
    first.sql("INSERT INTO t VALUES (2)")
    switch_over(cluster, second)
    assert changes(second) == ["2"]

    cluster.wait_healthy()
    stream = receiver(second, "cdc", tmp_path / "stream")
    try:
        second.sql("INSERT INTO t VALUES (3)")
        wait_for("the row", lambda: received(tmp_path / "stream") == ["3"])
        switch_over(cluster, first)
        stream.wait(10)
    finally:
        stream.kill()
    first.sql("INSERT INTO t VALUES (4)")
    assert changes(first) == ["4"]


def test_a_consumer_that_has_stopped_reading_does_not_hold_up_a_stop(cluster):
    leader = cluster.wait_healthy()
    stream = receiver(leader, "cdc", os.devnull)
    try:
        wait_for("the consumer", lambda: slot(leader, "cdc", "active") == "t")
        stream.send_signal(signal.SIGSTOP)
        leader.sql("SELECT pg_logical_emit_message(true, 'p', repeat('x', 1000)) FROM generate_series(1, 20000)")
        wait_for("a full socket", lambda: leader.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'WalSenderWriteData'"))
        switch_over(cluster, cluster.standbys()[0])
    finally:
        stream.kill()
    assert "stop-immediate" not in leader.log(10_000)


@pytest.mark.long
def test_a_leader_whose_agent_ends_hands_on_the_last_position(cluster):
    leader = cluster.wait_healthy()
    leader.sql("INSERT INTO t VALUES (10)")
    assert changes(leader) == ["10"]
    leader.stop()
    heir = cluster.wait_leader(other_than=leader)
    leader.start()
    assert changes(heir) == []


def test_copies_advance_while_the_store_is_away(cluster):
    leader = cluster.wait_healthy()
    cluster.etcd.freeze()
    try:
        leader.sql("INSERT INTO t VALUES (5)")
        assert changes(leader) == ["5"]
        confirmed = slot(leader, "cdc")
        wait_for("the copies", lambda: all(slot(member, "cdc") == confirmed for member in cluster.members), 20)
    finally:
        cluster.etcd.thaw()
    wait_for("the store", lambda: not any(status.get("failsafe_mode_is_active") for status in cluster.statuses().values()))


def test_a_consumer_that_was_ahead_of_the_new_primary_misses_nothing(cluster, tmp_path):
    leader = cluster.wait_healthy()
    if int(leader.sql("SHOW server_version_num")) >= 170000:
        configure(cluster, postgresql={"parameters": {"synchronized_standby_slots": ""}})
        wait_for("consumers to wait for nobody", lambda: leader.sql("SHOW synchronized_standby_slots") == "")
    for pid in leader.sql("SELECT pid FROM pg_stat_replication").split():
        processes.send(processes.Pid(pid), signal.SIGSTOP)
    leader.sql("INSERT INTO t SELECT 6 FROM generate_series(1, 2000)")
    assert len(changes(leader)) == 2000
    ahead = slot(leader, "cdc")
    leader.kill_all()
    heir = cluster.wait_leader(other_than=leader)
    heir.sql("INSERT INTO t VALUES (7)")
    stream = receiver(heir, "cdc", tmp_path / "stream", "--startpos", ahead)
    try:
        wait_for("the new row", lambda: received(tmp_path / "stream") == ["7"], 15)
    finally:
        stream.kill()
    wait_for("the consumer to be gone", lambda: slot(heir, "cdc", "active") == "f")
    configure(cluster, postgresql={"parameters": {"synchronized_standby_slots": None}})

    leader.start()
    wait_everywhere(cluster, "cdc")
    assert not leader.has_decided("copy-logical-slots"), "a member that is rewound gets its copies before it starts"


@pytest.mark.long
def test_a_new_clone_gets_the_wal_that_a_resting_consumer_needs(cluster):
    leader, standby = cluster.wait_healthy(), cluster.standbys()[0]
    for n in (8, 9):
        leader.sql(f"INSERT INTO t VALUES ({n}); SELECT pg_switch_wal()")
    started = standby.sql("SELECT pg_postmaster_start_time()")
    assert standby.request("POST", "/reinitialize", {})[0] == 200
    wait_for("the new clone", lambda: standby.sql("SELECT pg_postmaster_start_time()") != started)
    wait_everywhere(cluster, "cdc")
    switch_over(cluster, standby)
    assert changes(standby) == ["8", "9"]


@pytest.mark.long
def test_copies_follow_a_slot_that_becomes_another(cluster):
    leader = cluster.wait_healthy()
    leader.sql("CREATE DATABASE other")
    configure(cluster, slots={"changing": SLOT})
    wait_everywhere(cluster, "changing")
    configure(cluster, slots={"changing": {"plugin": "misspelt"}})
    wait_for("the trouble", lambda: "changing" in trouble(leader), 30)
    assert slot(leader, "changing", "plugin") == "test_decoding"
    configure(cluster, slots={"changing": {"plugin": "pgoutput", "database": "other"}})
    wait_everywhere(cluster, "changing", "database || ' ' || plugin", "other pgoutput")
    leader.sql("SELECT pg_drop_replication_slot('changing'), "
               "pg_create_logical_replication_slot('changing', 'pgoutput', false, true)", "other")
    wait_everywhere(cluster, "changing", "two_phase", "t")
    assert not trouble(leader)
    configure(cluster, slots={"changing": None})
    wait_everywhere(cluster, "changing", value="")


@pytest.mark.long
def test_a_slot_without_its_database_is_reported_and_stops_no_other(cluster):
    leader = cluster.wait_healthy()
    configure(cluster, slots={"a_homeless": {**SLOT, "database": "nowhere"}, "later": SLOT})
    wait_everywhere(cluster, "later")
    wait_for("the trouble", lambda: "a_homeless" in trouble(leader), 30)
    configure(cluster, slots={"a_homeless": None, "later": None})
    wait_everywhere(cluster, "later", value="")
    wait_for("the end of the trouble", lambda: not trouble(leader), 10)


@pytest.mark.long
def test_the_only_standby_of_a_strict_cluster_is_not_restarted_and_a_slot_that_it_lacks_is_reported():
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite", names=("a", "b"),
                      dcs={"synchronous_mode": True, "synchronous_mode_strict": True, "postgresql": LOGICAL})
    try:
        leader = cluster.start().wait_healthy()
        standby, = cluster.standbys()
        wait_for("a synchronous standby", lambda: standby.status().get("sync_standby"))
        configure(cluster, slots={"first": SLOT})
        wait_for("the standby's trouble", lambda: "first" in trouble(standby), 30)
        assert not standby.has_decided("copy-logical-slots")
        assert standby.request("POST", "/restart", {})[0] == 200
        wait_everywhere(cluster, "first")
        wait_for("the end of the trouble", lambda: not trouble(standby) and standby.status().get("sync_standby"), 30)

        configure(cluster, slots={"second": SLOT})
        wait_for("the standby's trouble", lambda: "second" in trouble(standby), 30)
        leader.kill_all()
        assert cluster.wait_leader(other_than=leader) is standby
        wait_for("the slot to be made anew", lambda: slot(standby, "second") and "was re-created" in trouble(standby), 30)
        assert "second" in trouble(standby)
        assert "first" not in trouble(standby)
        standby.sql("SELECT pg_drop_replication_slot('second')")
        wait_for("the end of the trouble", lambda: slot(standby, "second") and not trouble(standby), 30)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{cluster.story()}") from None
    finally:
        cluster.close()


def broken_slots(cluster):
    return cluster.etcd.record(f"/service/{cluster.scope}/status").get("broken_slots")


@pytest.fixture
def invalidated():
    """Two members. The primary has invalidated `cdc` with a change unread, and the standby's copy is whole."""
    def outrun():
        end = leader.sql("SELECT pg_create_restore_point('filler'), pg_switch_wal()").split("|")[1]
        wait_for("the standby", lambda: standby.sql(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t")
        leader.sql("CHECKPOINT")
        return slot(leader, "cdc", "wal_status") == "lost"

    dcs = {"slots": {"cdc": SLOT}, "postgresql": {"parameters": {"wal_level": "logical", "wal_keep_size": "0"}}}
    with contextlib.closing(Cluster(lease=SHORT_LEASE, names=("a", "b"), dcs=dcs)) as cluster:
        leader = wait_everywhere(cluster.start(), "cdc")
        standby, = cluster.standbys()
        leader.sql("CREATE TABLE t AS SELECT 1 AS n")
        leader.sql("ALTER SYSTEM SET max_slot_wal_keep_size = '32MB'")
        leader.sql("SELECT pg_reload_conf()")
        wait_for("the invalidation", outrun, 30)
        leader.sql("ALTER SYSTEM RESET max_slot_wal_keep_size")
        wait_for("the report", lambda: "has invalidated" in trouble(leader) and broken_slots(cluster), 30)
        yield cluster, leader, standby


def fail_over_in_a_pause(cluster, leader, heir):
    """The heir publishes its status before it has looked at the slots."""
    configure(cluster, pause=True)
    wait_for("the pause", lambda: all(member.status().get("pause") for member in cluster.members))
    assert leader.request("POST", "/failover", {"candidate": heir.name})[0] == 200
    end = heir.sql("SELECT pg_switch_wal() - '0/0'")
    wait_for("its status", lambda: cluster.etcd.record(f"/service/{cluster.scope}/status")["optime"] >= int(end), 30)


@pytest.mark.parametrize("paused", [False, True])
def test_a_whole_copy_rescues_an_invalidated_slot(invalidated, paused):
    cluster, former, heir = invalidated
    if paused:
        fail_over_in_a_pause(cluster, former, heir)
        assert (trouble(former), trouble(heir)) == ("", "")
        configure(cluster, pause=False)
    else:
        switch_over(cluster, heir)
    wait_for("the end of the mark", lambda: not broken_slots(cluster), 30)
    assert (changes(heir), trouble(heir)) == (["1"], "")


@pytest.mark.parametrize("paused", [False, True])
def test_a_slot_that_was_lost_is_reported_by_each_later_primary_until_it_is_dropped(invalidated, paused):
    cluster, first, second = invalidated
    second.sql("SELECT pg_drop_replication_slot('cdc')")
    if paused:
        fail_over_in_a_pause(cluster, first, second)
        assert "has no copy" in trouble(second)
        configure(cluster, pause=False)
    else:
        switch_over(cluster, second)
    wait_for("the report of the primary that has no copy", lambda: slot(second, "cdc") and "missed changes" in trouble(second), 30)
    wait_everywhere(cluster, "cdc", "wal_status", "reserved")

    fail_over_in_a_pause(cluster, second, first)
    assert broken_slots(cluster) == {"cdc": "recreated"}
    assert "missed changes" in trouble(first) and not trouble(second)
    configure(cluster, pause=False)

    stream = receiver(first, "cdc", os.devnull)  # while it is in use, the slot outlives its entry
    try:
        wait_for("the consumer", lambda: slot(first, "cdc", "active") == "t")
        configure(cluster, slots=None)
        wait_for("the end of the report", lambda: not trouble(first), 30)
        configure(cluster, pause=True, slots={"cdc": SLOT})
        wait_for("the report of the slot that is listed again", lambda: "missed changes" in trouble(first), 30)
        configure(cluster, pause=False)
    finally:
        stream.kill()
    wait_for("the consumer to be gone", lambda: slot(first, "cdc", "active") == "f")

    first.sql("SELECT pg_drop_replication_slot('cdc')")
    wait_for("the end of the report", lambda: slot(first, "cdc") and not trouble(first) and not broken_slots(cluster), 30)


@pytest.mark.long
@pytest.mark.programs(postgres="newest")
def test_consumers_wait_for_the_source_of_a_cascade_but_not_while_it_is_down():
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite", tags={"c": {"replicatefrom": "b"}},
                      dcs={"slots": {"cdc": SLOT}, "postgresql": LOGICAL})
    try:
        leader, source, last = cluster.members
        leader.start()
        cluster.wait_leader().sql("CREATE TABLE t (n int)")
        source.start()
        last.start()
        wait_for("the cascade", lambda: slot(source, "c", "active") == "t" and slot(source, "cdc") and slot(last, "cdc"))
        wait_for("consumers to wait", lambda: leader.sql("SHOW synchronized_standby_slots") == "b")
        leader.sql("INSERT INTO t VALUES (1)")
        assert changes(leader) == ["1"]
        wait_for("the last copy to advance", lambda: slot(last, "cdc") == slot(leader, "cdc"))
        configure(cluster, pause=True)
        source.kill_all()
        last.kill_all()
        leader.sql("INSERT INTO t VALUES (2)")
        assert changes(leader) == ["2"]
    except AssertionError as error:
        raise AssertionError(f"{error}\n{cluster.story()}") from None
    finally:
        cluster.close()


def test_a_standby_cluster_drops_a_slot_that_is_no_longer_configured(cluster):
    """The last user of the shared cluster, which it turns into a standby cluster."""
    configure(cluster, standby_cluster={"restore_command": "false"})
    wait_for("no primary", lambda: all(member.sql("SELECT pg_is_in_recovery()") == "t" for member in cluster.members))
    assert all(slot(member, "cdc") for member in cluster.members)
    assert cluster["a"].request("PATCH", "/config", {"slots": None})[0] == 200
    wait_for("the end of the slot", lambda: not any(slot(member, "cdc") for member in cluster.members), 30)
