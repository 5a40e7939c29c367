"""The recovery window is what the repository holds, and a new cluster can be made from each moment in it."""
import re
import time

import pytest

from herdtest import programs
from herdtest.backed_up import cluster, heir, into
from herdtest.local import pgherd
from herdtest.moments import iso
from herdtest.waiting import wait_for


def count(herd):
    return int(herd.sql("select count(*) from notes"))


def note(herd, switch=False):
    """Gives the WAL file that has it."""
    file = herd.sql("create table if not exists notes (n int)",
                    "insert into notes values (1) returning pg_walfile_name(pg_current_wal_insert_lsn())")
    if switch:
        herd.sql("select pg_switch_wal()")
    return file


def archived(repository, file):
    return list(repository.glob(f"archive/shop/*/*/{file}-*.zst"))


def test_a_quiet_cluster_archives_its_commit_and_then_its_window_grows_without_wal(repository):
    with cluster(backup=into(repository), parameters={"autovacuum": "off"}) as herd:
        herd.wait_backed_up()
        assert herd.sql("show archive_timeout") == "1min"
        note(herd)
        committed = time.time()
        assert herd.window()[1] < committed
        wait_for("the window has the commit", lambda: herd.window()[1] > committed, 120)
        herd.configure(postgresql__parameters__archive_timeout=1)
        time.sleep(3)
        segments, quiet = set(repository.glob("archive/shop/*/*/*.zst")), time.time()
        for _ in range(3):
            since = time.time()
            herd.look()
            wait_for("a later end", lambda since=since: herd.window()[1] > since)
        assert set(repository.glob("archive/shop/*/*/*.zst")) == segments
    with heir(repository, iso(quiet)) as new:
        assert count(new) == 1


def test_backups_that_begin_on_a_later_timeline_bring_its_history_and_work_without_it(repository):
    with cluster() as herd:
        herd.stop()
        herd.start()
        note(herd)
        herd.configure(pgherd__backup=into(repository))
        herd.wait_backed_up()
        [history] = repository.glob("archive/shop/*/*.history")
    history.unlink()  # as in a repository that version 0.1 has written
    with heir(repository, "latest", members=2) as new:
        assert count(new) == 1


def test_wal_that_the_repository_has_lost_is_archived_again_or_a_new_backup_closes_the_gap(repository):
    with cluster(backup=into(repository), parameters={"wal_keep_size": "0", "max_slot_wal_keep_size": "0"}) as herd:
        herd.wait_backed_up()
        begins = herd.window()[0]
        lost = note(herd, switch=True)
        inside = herd.now()
        last = note(herd, switch=True)
        wait_for("the WAL is archived", lambda: archived(repository, last))
        archived(repository, lost)[0].unlink()
        wait_for("it is archived again", lambda: herd.look() or archived(repository, lost), every=1)
        assert herd.wait_backed_up().window()[0] == begins and len(herd.shown()) == 1

        herd.sql("checkpoint")
        assert not herd.data("pg_wal", lost).exists()
        archived(repository, lost)[0].unlink()
        wait_for("a new backup", lambda: herd.look() or len(herd.shown()) == 2, every=1)
        assert herd.wait_backed_up().window()[0] > begins
        assert f"WAL file {lost} is missing" in herd.ctl("backups")
        with pytest.raises(AssertionError, match=f"WAL file {lost} is missing"):
            herd.ctl("restore", "--force", "--to", inside)
    with heir(repository, "latest") as new:
        assert count(new) == 2


def test_a_verification_uses_the_repository_alone_and_finds_wal_that_ends_too_early(repository):
    with cluster(backup=into(repository), parameters={"archive_timeout": "30"}) as herd:
        herd.wait_backed_up()
        files = [note(herd, switch=True) for _ in range(3)]
        since = time.time()
        wait_for("the window has it", lambda: herd.look() or herd.window()[1] > since, every=1)
        assert "verified; the test restore took" in herd.ctl("verify")
        archived(repository, files[1])[0].write_bytes(archived(repository, files[0])[0].read_bytes())
        with pytest.raises(AssertionError, match="verification of backup .* failed: WAL file .* it is corrupt"):
            herd.ctl("verify")
        assert herd.try_ctl("status").returncode != 0


def test_the_queue_is_limited_while_one_file_is_refused(repository):
    with cluster(backup=into(repository, queue="48MB")) as herd:
        herd.wait_backed_up()
        refused = note(herd)
        (next(repository.glob("archive/shop/*/0000000100000000")) / f"{refused}-{'0' * 40}.zst").touch()
        for _ in range(6):
            note(herd, switch=True)
        waiting = "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'"
        wait_for("the queue is short again", lambda: herd.look() or int(herd.sql(waiting)) <= 3, 90, every=2)


def test_a_name_with_a_line_break_is_refused_and_costs_no_earlier_backup(repository):
    with cluster(backup=into(repository)) as herd:
        herd.wait_backed_up()
        with pytest.raises(AssertionError, match="line break"):
            herd.configure(pgherd__databases={"a\nb": {}})
        herd.sql('create database "a\nb"', 'create database "[a=b] #\r\t\'"')
        refusal = herd.try_ctl("backup")
        assert refusal.returncode != 0
        assert "line break" in herd.try_ctl("status").stdout and len(herd.shown()) == 1
        herd.sql(re.search(r"ALTER DATABASE .* RENAME TO", refusal.stderr).group() + " ab")
        herd.ctl("backup")
        assert "verified; the test restore took" in herd.wait_backed_up().ctl("verify")


def test_a_backup_whose_manifest_cannot_be_read_does_not_count(repository):
    with cluster(backup=into(repository)) as herd:
        herd.wait_backed_up()
        note(herd)
        herd.ctl("backup", "--type", "full")
        spoilt = herd.shown()[-1]["Backup"]
    for manifest in repository.glob(f"backup/shop/{spoilt}/backup.manifest*"):
        manifest.write_text(manifest.read_text().replace("[db]\n", "[db]\na\n"))
    with heir(repository, "latest") as new:
        assert count(new) == 1


def test_the_newest_backup_is_verified_each_week_by_default(repository):
    with cluster(backup=into(repository)) as herd:
        herd.wait_backed_up().stop()
        herd.data("../steward/verified.json").write_text(f'{{"served": "{iso(time.time() - 8 * 86400)}"}}')
        herd.start()
        wait_for("a verification", lambda: herd.duty("verify")["latest"]["good"], 120)


def test_an_archive_command_of_the_users_own_is_named_and_no_repository_is_made():
    with cluster(parameters={"archive_mode": "on", "archive_command": "true secret"}) as herd:
        refusal = herd.try_ctl("backup")
        assert refusal.returncode != 0 and "archive_command is overridden" in refusal.stderr and "secret" not in refusal.stderr
        herd.ctl("status")


def test_archive_mode_alone_is_no_obstacle():
    with cluster(parameters={"archive_mode": "on"}) as herd:
        assert "is complete" in herd.ctl("backup")


@pytest.mark.programs(postgres="newest", pgbackrest="oldest")
def test_a_pgbackrest_that_is_too_old_is_named_before_anything_is_switched_on(repository):
    why = f"pgBackRest 2.45 is too old for PostgreSQL {programs.in_use('postgres')}"
    with cluster() as herd:
        assert why in herd.try_ctl("backup").stderr
        assert herd.sql("show archive_command") == "/bin/true"
        herd.write_document(backup=into(repository))
        assert why in pgherd("check", herd.document, check=False).stderr
        herd.ctl("apply", "--force", herd.document)
        wait_for("the status tells of it", lambda: why in herd.try_ctl("status").stdout)
