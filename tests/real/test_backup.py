"""Backups and restores of a running cluster, with real pgBackRest and a directory as the repository.

The long form restores to twenty random moments and finds a damaged backup. For another number: ./dev python tests/real/test_backup.py 50
"""
import contextlib
import glob
import json
import os
import signal
import socket
import struct
import sys
import threading

if __name__ == "__main__":
    sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pytest

from herdtest import processes
from herdtest.backed_up import cluster
from herdtest.cluster import LONG_LEASE, SHORT_LEASE
from herdtest.local import LocalHerd
from herdtest.moments import restore_to_random_moments
from herdtest.waiting import wait_for


@pytest.fixture(scope="module")
def herd():
    herd = LocalHerd()
    try:
        herd.start()
        herd.configure(**LONG_LEASE)
        herd.wait_healthy()
        yield herd
    finally:
        herd.close()


def value(herd, sql):
    with herd.session() as session:
        return session.value(sql)


@pytest.mark.journey
def test_nothing_is_archived_before_somebody_wants_a_backup(herd):
    assert value(herd, "show archive_command") == "/bin/true"
    assert not os.path.exists(os.path.join(herd.directory, "backups"))


def remove_needed_wal(herd, name):
    """The primary removes WAL that the member, which is away, has not got yet."""
    hasty = {"postgresql__use_slots": False, "postgresql__parameters__wal_keep_size": "16MB",
             "postgresql__parameters__max_wal_size": "32MB", "postgresql__parameters__min_wal_size": "32MB"}
    herd.configure(**hasty)
    with herd.session() as session, herd.without(name):
        session.value("create table if not exists filler (n int); select 1")
        session.value("insert into filler values (1) returning 1")  # the end of a file counts as that file
        needed = session.value("select pg_walfile_name(pg_current_wal_lsn())")

        def removed():
            for _ in range(3):
                session.value("insert into filler values (1) returning pg_switch_wal()")
            session.value("checkpoint; select 1")
            return session.value(f"select count(*) from pg_ls_waldir() where name = '{needed}'") == "0"
        wait_for("the WAL is removed", removed, 60)
        wait_for("the cluster has noticed that the member is away", lambda: name not in herd.members(), 60)
    herd.configure(**dict.fromkeys(hasty))


def a_standby(herd):
    leader = herd.wait_healthy()
    return next(name for name in herd.ports if name != leader)


def wait_until_it_follows(herd, name):
    """A standby that asks for removed WAL says that it streams until it is refused. What is written now is the proof."""
    marker = value(herd, "insert into filler select count(*) + 1000 from filler returning n")
    there = f"select count(*) from filler where n = {marker}"
    wait_for("the standby has what is written now", lambda: herd.psql(herd.dsn(members=[name]), there) == "1", 120)
    herd.wait_healthy()


def made(herd, name):
    """Tells one data directory from the next."""
    return os.stat(os.path.join(herd.directory, name, "data")).st_ino


def test_a_standby_that_lacks_removed_wal_is_copied_anew(herd):
    standby = a_standby(herd)
    before = made(herd, standby)
    remove_needed_wal(herd, standby)
    wait_until_it_follows(herd, standby)
    assert made(herd, standby) != before


@pytest.mark.journey
def test_the_first_backup_needs_no_configuration(herd):
    assert "is complete" in herd.ctl("backup", "--type", "full")
    assert "is complete" in herd.ctl("backup")
    shown = herd.shown()
    assert [backup["Type"] for backup in shown][-1] == "incremental" and shown[0]["Type"] == "full", shown


@pytest.mark.parametrize("moment, why", [
    ("2001-01-01T00:00:00Z", "the earliest recovery target is"), ("2100-01-01T00:00:00Z", "in the future"),
    ("2026-01-01 10:00:00", "needs a time zone"), ("no_such_point", 'there is no "no_such_point" in the archived WAL')])
@pytest.mark.journey
def test_a_moment_that_is_not_there_is_refused_while_the_cluster_serves_on(herd, moment, why):
    started = value(herd, "select pg_postmaster_start_time()")
    with pytest.raises(AssertionError, match=why):
        herd.ctl("restore", "--force", "--to", moment)
    assert value(herd, "select pg_postmaster_start_time()") == started


def test_a_standby_gets_removed_wal_from_the_repository(herd):
    standby = a_standby(herd)
    before = made(herd, standby)
    remove_needed_wal(herd, standby)
    wait_until_it_follows(herd, standby)
    assert made(herd, standby) == before


@pytest.mark.journey
def test_the_newest_backup_is_proved_beside_a_standby(herd):
    herd.wait_healthy()
    assert "verified; the test restore took" in herd.ctl("verify")
    proved = [backup for backup in herd.shown() if backup["Verified"]]
    assert len(proved) == 1 and proved[0]["Outcome"].startswith("good, restored in"), proved


def test_a_new_member_is_made_from_the_newest_backup(herd):
    standby = a_standby(herd)
    herd.configure(pgherd__backup__new_members=True)
    before = made(herd, standby)
    herd.ctl("reinit", "--force", herd.scope, standby)
    wait_for("another data directory", lambda: made(herd, standby) != before, 60)
    used_label = os.path.join(herd.directory, standby, "data", "backup_label.old")
    wait_for("PostgreSQL has started from the copy", lambda: os.path.exists(used_label), 120)
    herd.wait_healthy(120)
    herd.configure(pgherd__backup__new_members=None)
    with open(used_label) as label:
        assert "pgBackRest" in label.read()


@pytest.mark.journey
def test_every_write_before_the_moment_is_there_and_none_after_it(herd):
    restore_to_random_moments(herd, 3)


def test_wal_that_cannot_be_read_is_not_taken_for_the_end(herd):
    newest = value(herd, "select pg_walfile_name(pg_switch_wal()) from pg_create_restore_point('after_the_backup')")
    archive = os.path.join(herd.directory, "backups", "archive", "*", "*", newest[:16], newest + "-*.zst")
    wait_for("the WAL is archived", lambda: glob.glob(archive), 30)
    file, = glob.glob(archive)
    os.chmod(file, 0)
    with pytest.raises(AssertionError, match="verification of backup .* failed: WAL file .* cannot be read .*Permission denied"):
        herd.ctl("verify")
    os.chmod(file, 0o640)


@contextlib.contextmanager
def a_repository_that_is_away(herd):
    """Beside the one that works."""
    herd.configure(pgherd__backup__repositories__second={"path": os.path.join(herd.directory, "pgpass", "no-directory")})
    wait_for("the steward tells of it", lambda: 'repository "second" cannot be used' in herd.ctl("backups"), 30)
    try:
        yield
    finally:
        herd.configure(pgherd__backup__repositories__second=None)


def test_a_named_point_is_found_while_another_repository_is_away_and_the_data_from_before_is_kept(herd):
    value(herd, "create table named (n int); select 1")
    with a_repository_that_is_away(herd):
        assert 'is complete; repository "second" cannot be used' in herd.ctl("backup")
        value(herd, "select pg_create_restore_point('before_the_mistake')")
        value(herd, "drop table named; select 1")
        said = herd.ctl("restore", "--force", "--to", "before_the_mistake")
    assert value(herd, "select count(*) from named") == "0"
    assert os.path.exists(os.path.join(said.split()[-1], "PG_VERSION")), said
    herd.wait_healthy(120)
    assert json.loads(herd.ctl("why", "--format", "json"))["changes"][-1]["cause"] == "restore"


@contextlib.contextmanager
def subscribed(herd):
    """The cluster has a subscription. Gives the data directories of those that have asked the publisher, which turns everybody away."""
    asked = set()

    def refuse():
        with contextlib.suppress(OSError):
            while True:
                client, _ = listener.accept()
                pid, _, _ = struct.unpack("3i", client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
                asked.add(os.readlink(f"/proc/{pid}/cwd"))
                client.close()
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(os.path.join(herd.parent, ".s.PGSQL.5432"))
        os.chmod(listener.getsockname(), 0o777)
        listener.listen()
        thread = threading.Thread(target=refuse)
        thread.start()
        try:
            on_the_primary(herd, f"create subscription s connection 'host={herd.parent}' publication p with (connect = false)",
                           "alter subscription s enable")
            yield asked
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()
            on_the_primary(herd, "alter subscription s disable", "alter subscription s set (slot_name = none)", "drop subscription s")


def on_the_primary(herd, *commands):
    for command in commands:
        herd.psql(herd.dsn(more="target_session_attrs=read-write"), command)


def begin_heir(herd):
    document = os.path.join(herd.parent, "heir.yml")
    with open(document, "w") as file:
        json.dump({"name": "heir", "members": 1, "parameters": {"max_connections": 50}, "backup": {"origin": {
            "to": "latest", "cluster": herd.scope, "repository": {"path": os.path.join(herd.directory, "backups")}}}}, file)
    heir = LocalHerd()
    try:
        heir.start(document)
        heir.wait_healthy()
        assert heir.psql(heir.dsn(), "select n from inherited") == "7"
        assert heir.psql(heir.dsn(), "select subenabled from pg_subscription") == "f"
    finally:
        heir.close()


def test_a_new_cluster_begins_with_the_backups_of_another_and_leaves_its_subscriptions_alone(herd):
    value(herd, "create table inherited as select 7 as n; select 1")
    with subscribed(herd) as asked:
        on_the_primary(herd, "alter system set restore_command = '/bin/false'")
        herd.ctl("backup")
        on_the_primary(herd, "alter system reset restore_command")
        begin_heir(herd)
        assert asked and all(place.startswith(herd.directory) for place in asked), asked


@contextlib.contextmanager
def damaged(herd, backup):
    """Meanwhile a byte in the middle of it is another one."""
    bundle = glob.glob(os.path.join(herd.directory, "backups", "backup", "*", backup, "bundle", "*"))[0]
    with open(bundle, "r+b") as file:
        middle = file.seek(os.path.getsize(bundle) // 2)
        byte = file.read(1)

        def put(value):
            file.seek(middle)
            file.write(value)
            file.flush()
        put(bytes([byte[0] ^ 255]))
        try:
            yield
        finally:
            put(byte)


def test_the_newest_backup_is_proved_by_schedule(herd):
    """The tests before this one have taken so long that a line of cron for each minute is due at once."""
    herd.wait_healthy()

    def proofs():
        return {backup["Verified"]: backup["Outcome"] for backup in herd.shown() if backup["Verified"]}
    before = proofs()
    herd.configure(pgherd__backup__verify="* * * * *")
    new = wait_for("another proof", lambda: set(proofs()) - set(before), 130)
    herd.configure(pgherd__backup__verify=None)
    assert all(proofs()[time].startswith("good, restored in") for time in new), herd.shown()


def test_a_restore_stands_when_its_leader_is_lost_before_anybody_has_followed(herd):
    herd.configure(**SHORT_LEASE)
    leader = herd.wait_healthy()
    value(herd, "select pg_create_restore_point('before_the_loss')")
    value(herd, "create table mistake (n int); select 1")
    herd.configure(synchronous_mode=False, failsafe_mode=False)  # Both modes would prevent a takeover for reasons of their own.
    wait_for("replication is asynchronous", lambda: value(herd, "show synchronous_standby_names") == "", 30)
    others = [name for name in herd.ports if name != leader]
    brains = [herd.brain(name) for name in others]
    try:
        for brain in brains:
            herd.freeze(brain)
        herd.ctl("restore", "--force", "--to", "before_the_loss")
        with herd.without(leader):
            for brain in brains:
                processes.send(brain, signal.SIGCONT)
            wait_for("nobody takes over with the data from before the restore", lambda: all(
                "predates the restore" in herd.seen_by(name).get("needs_operator", "") for name in others), 60)
    finally:
        for brain in brains:
            processes.send(brain, signal.SIGCONT)
    assert herd.wait_healthy(120) == leader
    assert value(herd, "select to_regclass('mistake') is null") == "t"


def main(count):
    herd = LocalHerd()
    try:
        herd.start()
        herd.ctl("backup")
        times = restore_to_random_moments(herd, count)
        # Which byte it is decides whether pgBackRest notices the damage while it decompresses the file, or by its checksum.
        with damaged(herd, herd.shown()[-1]["Backup"]), pytest.raises(AssertionError, match="verification of backup .* failed: .*(checksum|zst error)"):
            herd.ctl("verify")
        print("a damaged backup was found:", herd.ctl("backups").splitlines()[-2])
        assert "verified; the test restore took" in herd.ctl("verify")
    finally:
        herd.close()
    for what, seconds in zip(("the first write", "three members"), zip(*times)):
        print(f"{what}: {min(seconds):.1f} to {max(seconds):.1f} s, in the middle {sorted(seconds)[len(seconds) // 2]:.1f} s")


@pytest.mark.long
def test_twenty_random_moments_are_restored_and_a_damaged_backup_is_found():
    main(20)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 20)


def test_a_backup_may_begin_before_the_first_checkpoint_after_a_promotion():
    with cluster(members=2) as herd:
        herd.sql("create table dirty as select generate_series(1, 1000000)")
        standby = herd.dsn(members=set(herd.ports) - {herd.leader()})
        checkpointer = int(herd.psql(standby, "select pid from pg_stat_activity where backend_type = 'checkpointer'"))
        processes.send(checkpointer, signal.SIGSTOP)
        try:
            herd.ctl("switchover", "--force")
            assert herd.sql("select timeline_id from pg_control_checkpoint()") == "1"
            backup = herd.begin_ctl("backup")
            wait_for("the backup to begin", lambda: "work" in herd.duty())
            wait_for("its checkpoint", lambda: herd.sql("select 1 from pg_stat_activity where wait_event like 'Checkpoint%'"
                                                        " and backend_type = 'client backend'"))
        finally:
            processes.send(checkpointer, signal.SIGCONT)
        said, _ = backup.communicate(timeout=120)
        assert backup.returncode == 0, said
