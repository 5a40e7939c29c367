"""Backups into a real S3 server over TLS, while things go wrong: each leaves nothing lost and a state that heals by itself.

The long form has the bucket away for ten minutes under load. For other seconds: ./dev python tests/real/test_backup_faults.py 60
"""
import contextlib
import fcntl
import json
import os
import re
import subprocess
import sys
import time

if __name__ == "__main__":
    sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pytest

from herdtest import backed_up, paths, soaks
from herdtest.local import LocalHerd, kill
from herdtest.moments import Moments, iso
from herdtest.s3 import S3Server
from herdtest.waiting import wait_for


@pytest.fixture(scope="module")
def place():
    with cluster_with_bucket("a-wrong-secret") as place:
        yield place


@contextlib.contextmanager
def cluster_with_bucket(secret, disk="200m"):
    """The cluster, and the S3 server that it backs up to."""
    with contextlib.ExitStack() as ends:
        herd = ends.enter_context(contextlib.closing(LocalHerd()))
        server = S3Server(os.path.join(herd.parent, "s3"))
        ends.enter_context(server.disk(disk))
        ends.callback(herd.purge)  # while the bucket still takes the last WAL, for which PostgreSQL would wait
        server.use_secret(secret)
        server.start()
        document = os.path.join(herd.parent, "cluster.yml")
        repository = {**server.repository(), "passphrase_file": server.write("passphrase", "of the backups")}
        with open(document, "w") as file:
            json.dump({"backup": {"repositories": {"s3": repository}}}, file)
        herd.start(document)
        herd.wait_healthy()
        yield herd, server


def begin(herd, *words):
    return subprocess.Popen([paths.PGHERD, "ctl", "--dir", herd.directory, *words], text=True, stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def test_a_wrong_key_is_named_and_the_right_one_is_enough(place):
    herd, server = place
    with pytest.raises(AssertionError, match="SignatureDoesNotMatch"):
        herd.ctl("backup")
    server.use_secret("the-right-secret")
    assert "is complete" in herd.ctl("backup")


def test_a_steward_that_is_killed_in_a_backup_leaves_a_good_next_try(place):
    herd, _ = place
    before = len(herd.shown())
    backup = begin(herd, "backup", "--type", "full")
    assert "full backup" in backup.stdout.readline()
    kill(herd.stewards())
    backup.kill()
    backup.wait()
    assert "is complete" in herd.ctl("backup")
    assert len(herd.shown()) > before


def test_a_full_repository_is_named_and_stops_nothing(place):
    herd, server = place
    with server.full(), herd.session() as session:
        for name in ("one", "two", "three"):
            session.value(f"create table written_to_{name} (n int); select pg_switch_wal()")
        herd.configure(pgherd__backup__keep="20d")  # the steward looks at a changed configuration at once, and else every minute
        wait_for("the steward says what waits, and why", lambda: re.search("WAL is waiting to be archived.*: .+", herd.ctl("backups")), 90)
        session.value("select pg_switch_wal()")
    wait_for("the archive has everything", lambda: archived(herd), 120)


def archived(herd):
    with herd.session() as session:
        return session.value("select count(*) from pg_ls_archive_statusdir() where name like '%.ready'") == "0"


def lose(herd, leader):
    """Until another member leads."""
    with herd.without(leader):
        wait_for("another leader", lambda: any(row["Role"] == "Leader" for name, row in herd.members().items() if name != leader), 60)
    herd.wait_healthy()


def test_a_failover_in_a_backup_leaves_a_good_next_try(place):
    herd, _ = place
    leader = herd.wait_healthy()
    before = len(herd.shown())
    backup = begin(herd, "backup", "--type", "full")
    assert "full backup" in backup.stdout.readline()
    lose(herd, leader)
    backup.kill()
    backup.wait()
    assert "is complete" in herd.ctl("backup")
    assert len(herd.shown()) > before
    herd.wait_healthy()


def test_the_bucket_is_away_and_the_primary_dies_meanwhile(place):
    herd, server = place
    moments, leader = Moments(herd), herd.wait_healthy()
    with moments.writing():
        server.stop()
        time.sleep(2)
        lose(herd, leader)
    moments.settle()
    moment = sorted(moments.acknowledged.values())[len(moments.acknowledged) // 3]
    server.start()
    herd.restore(iso(moment))
    moments.check(moment)


def test_of_two_restores_at_once_each_is_whole(place):
    herd, _ = place
    with herd.session() as session:
        for name in ("one", "two"):
            session.value(f"create table {name} (n int); select 1")
            session.value(f"select pg_create_restore_point('{name}')")
    restores = [begin(herd, "restore", "--force", "--to", name) for name in ("one", "two")]
    said = [restore.communicate(timeout=120)[0] for restore in restores]
    assert any(restore.returncode == 0 for restore in restores), said
    herd.wait_healthy(60)
    with herd.session() as session:
        assert session.value("select to_regclass('one') is not null") == "t", said


def test_a_restore_ends_although_pgbackrest_cannot_fetch_wal_ahead(place):
    """The process that fetches ahead needs a lock. On a busy machine it sometimes loses that to its predecessor; here the test has it."""
    herd, _ = place
    herd.ctl("backup")
    with herd.session() as session:
        session.value("create table fetched (n int); select 1")
        session.value("select pg_create_restore_point('fetched')")
        session.value("drop table fetched; select 1")
        stanza, data = session.value("show cluster_name"), session.value("show data_directory")
    restore = begin(herd, "restore", "--force", "--to", "fetched")
    try:
        wait_for("the recovery", lambda: os.path.isdir(f"{data}.restoring/draft"), 60, every=0.001)
        with open(f"{data}.restoring/draft/{stanza}-archive.lock", "a") as lock:
            os.fchmod(lock.fileno(), 0o666)
            fcntl.flock(lock, fcntl.LOCK_EX)
            said = restore.communicate(timeout=180)[0]
    finally:
        restore.kill()
    assert restore.returncode == 0, said
    herd.wait_healthy(60)
    with herd.session() as session:
        assert session.value("select count(*) from fetched") == "0"


@pytest.mark.programs(pgbackrest=soaks.versions("newest"))
def test_a_repository_that_is_away_keeps_neither_wal_nor_backups_from_the_other(repository):
    def wal_in(folder):
        return {path.name for path in folder.glob("archive/shop/*/*/*.zst")}

    with (backed_up.folder() as away,
          backed_up.cluster(backup={"repositories": {"a": {"path": str(away)}, "b": {"path": str(repository)}}}) as herd):
        herd.wait_backed_up()
        away.chmod(0)
        herd.sql("create table t (n int)", *["insert into t values (1); select pg_switch_wal()"] * 3)
        wait_for("the trouble", lambda: "WAL is waiting to be archived" in herd.duty()["text"])
        assert 'is complete; repository "a" denies access' in herd.ctl("backup")
        missed = wal_in(repository) - wal_in(away)
        assert len(missed) > 3
        away.chmod(0o755)
        wait_for("the WAL that it has missed", lambda: missed <= wal_in(away), 120)


def main(seconds):
    with cluster_with_bucket("the-right-secret", disk="4g") as (herd, server):
        herd.ctl("backup")
        moments = Moments(herd)
        with moments.writing(), herd.session() as session:
            session.value("create table load (n int, text text); select 1")
            server.stop()
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                session.value("insert into load select n, repeat(md5(n::text), 8) from generate_series(1, 3000) n; select 1")
                time.sleep(0.5)  # about 2 MB of WAL in a second: less than `queue` may hold back
            print(herd.ctl("backups").splitlines()[-1])
            server.start()
        began = time.monotonic()
        wait_for("the archive has everything", lambda: archived(herd), 600)
        print(f"the archive was complete {time.monotonic() - began:.0f} s after the bucket was back")
        moment = moments.any()
        print("first write {:.1f} s, three members {:.1f} s after the restore was asked for".format(*herd.restore(iso(moment))))
        moments.check(moment)


@pytest.mark.long
def test_the_bucket_is_away_for_ten_minutes_under_load():
    main(600)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 600)
