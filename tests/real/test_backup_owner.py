"""A repository belongs to one history. Another cluster of the same name says so, and leaves it as it is."""
import contextlib
import json
import os
import subprocess
import time

import pytest

from herdtest import backed_up
from herdtest.backed_up import cluster, heir, into
from herdtest.local import LocalHerd
from herdtest.moments import iso
from herdtest.waiting import wait_for


@pytest.fixture
def original(repository):
    with cluster(backup=into(repository)) as herd:
        herd.sql("create table notes as select 'before' as note")
        herd.ctl("backup")
        yield herd


def notes(herd):
    return herd.sql("select string_agg(note, ',' order by note) from notes")


def files(repository):
    return {path: path.stat().st_ctime_ns for path in repository.rglob("*") if path.is_file()}


def refuses(herd, why):
    """It has WAL to archive, and is asked for a backup."""
    herd.sql("create table if not exists notes (note text)", "insert into notes values ('intruder')", "select pg_switch_wal()")
    asked = herd.try_ctl("backup")
    assert asked.returncode != 0 and why in asked.stderr and "another `path`" in asked.stderr, asked
    status = wait_for("the status tells of it", lambda: (done := herd.try_ctl("status")).returncode != 0 and done)
    assert why in status.stdout and "recoverable from" not in status.stdout
    assert herd.shown() == []
    assert herd.try_ctl("verify").returncode != 0


def goes_on(herd, repository, expected):
    herd.sql("insert into notes values ('later')")
    herd.ctl("backup")
    herd.wait_backed_up()
    with heir(repository, "latest") as new:
        assert notes(new) == expected


def test_a_cluster_made_anew_does_not_count_its_predecessors_backups_and_another_path_mends_that(original, repository):
    original.purge()
    before = files(repository)
    with cluster(backup=into(repository)) as herd, backed_up.folder() as other:
        refuses(herd, "belongs to another cluster with the same name")
        assert files(repository) == before
        herd.configure(pgherd__backup__repositories__far__path=str(other))
        goes_on(herd, other, "intruder,later")


@pytest.mark.parametrize("running", [True, False], ids=["running", "stopped"])
def test_a_copy_from_the_backups_writes_nothing_while_the_original_is_there(original, repository, running):
    if not running:
        original.stop()
    with cluster(backup=into(repository, origin={"to": "latest"})) as copy:
        refuses(copy, "belongs to another copy of this cluster")
        if not running:
            original.start()
        goes_on(original, repository, "before,later")


def test_a_copy_of_the_directory_writes_nothing(original, repository):
    original.stop()
    before = files(repository)
    with contextlib.closing(LocalHerd()) as copy:
        subprocess.run(["cp", "-a", original.directory, copy.directory], check=True)
        copy.start()
        refuses(copy, "belongs to another copy of this cluster")
    assert files(repository) == before
    original.start()
    goes_on(original, repository, "before,later")


def test_wal_that_waits_for_a_foreign_repository_does_not_fill_the_disk(original, repository):
    original.purge()
    with cluster(backup=into(repository, queue="32MB")) as herd:
        herd.sql(*["select txid_current()", "select pg_switch_wal()"] * 5)
        wait_for("the queue is short again",
                 lambda: herd.sql("select count(*) <= 2 from pg_ls_archive_statusdir() where name like '%.ready'") == "t", 90)


def test_a_directory_that_was_moved_goes_on(original, repository):
    original.stop()
    with contextlib.closing(LocalHerd()) as moved:
        os.rename(original.directory, moved.directory)
        moved.start()
        goes_on(moved, repository, "before,later")


def test_the_successor_of_a_lost_cluster_goes_on_and_the_moments_of_both_can_be_restored(original, repository):
    early = original.now()
    original.sql("insert into notes values ('dropped')")
    late = original.now()
    original.stop()
    original.start()
    original.ctl("backup")
    original.purge()
    with cluster(backup=into(repository, origin={"to": early})) as successor:
        goes_on(successor, repository, "before,later")
    with heir(repository, late) as new:
        assert notes(new) == "before,dropped"


def test_a_successor_on_another_machine_must_be_claimed_and_waits_until_the_original_has_been_silent(original, repository):
    original.purge()
    [seal] = repository.glob("archive/shop/*/pgherd-seal.json")
    with cluster(backup={"origin": {"to": "latest", "repository": {"path": str(repository)}}}) as successor:
        seal.write_text(json.dumps({**json.loads(seal.read_text()), "home": "elsewhere", "written": iso(time.time() - 105)}))
        successor.configure(pgherd__backup=into(repository))
        assert "pgherd ctl backup --claim far" in successor.try_ctl("backup").stderr
        assert successor.try_ctl("status").returncode != 0
        said = successor.ctl("backup", "--claim", "far")
        assert "if there are no further writes" in said and "is complete" in said
        goes_on(successor, repository, "before,later")


def test_an_old_snapshot_of_the_cluster_does_not_overwrite_its_later_history(original, repository):
    original.stop()
    subprocess.run(["cp", "-a", original.directory, original.directory + ".snapshot"], check=True)
    for _ in range(2):
        original.start()
        original.ctl("backup")
        original.stop()
    subprocess.run(["rm", "-r", original.directory], check=True)
    os.rename(original.directory + ".snapshot", original.directory)
    before = files(repository)
    original.start()
    refuses(original, "a later state of this cluster")
    assert files(repository) == before


def test_a_twin_that_writes_to_the_same_repository_is_reported(original, repository):
    [seal] = repository.glob("archive/shop/*/pgherd-seal.json")

    def twin_writes():
        seal.write_text(json.dumps({**json.loads(seal.read_text()), "written": iso(time.time())}))
        original.look()
        return "a copy of this cluster also writes" in original.duty()["text"]
    wait_for("the twin is noticed", twin_writes, every=2)
    assert original.try_ctl("status").returncode != 0
