"""Each way in which backups can stop shows in `ctl status` and in what the alerts read, without anybody asking for a backup.

Each way has a cluster of its own, and all wait side by side. The long form also holds them to the minute that the manual promises."""
import contextlib
import dataclasses
import os
import re
import shutil
import signal
import time

import pytest

from herdtest import backed_up, processes, soaks
from herdtest.backed_up import cluster
from herdtest.waiting import wait_for


def commit(herd):
    herd.sql("create table if not exists notes (n int)", "insert into notes values (1)")


def alter_system(setting):
    return lambda herd, _: herd.sql(f"alter system set {setting}", "select pg_reload_conf()")


def repository_unreachable(_, repository):
    for part in ("archive", "backup"):
        (repository / part).chmod(0)


def repository_read_only(_, repository):
    for folder in (path for path in repository.rglob("*") if path.is_dir()):
        folder.chmod(0o550)


def wal_refused(herd, repository):
    next(repository.glob("archive/shop/*/0000000100000000")).chmod(0o550)
    commit(herd)


def wal_goes_elsewhere(herd, repository):
    alter_system("archive_command = 'true pgbackrest'")(herd, repository)
    commit(herd)


def passphrase_gone(_, repository):
    (repository / "passphrase").unlink()


def archive_mode_off(herd, _):
    herd.configure(postgresql__parameters__archive_mode="off")
    herd.ctl("restart", "--force")


def backups_gone_and_refused(_, repository):
    for backup in repository.glob("backup/shop/*F"):
        shutil.rmtree(backup)
    (repository / "backup/shop").chmod(0o550)


def repository_hangs(_, repository):
    os.mkfifo(repository / "pipe", 0o644)
    (repository / "pipe").rename(repository / "backup/shop/backup.info")


def line_break_in_a_name(herd, _):
    herd.sql('create database "a\nb"')


def steward_hangs(herd, _):
    for steward in herd.stewards():
        processes.send(steward, signal.SIGSTOP)


FAILS = r'pgherd_steward_duty_failures\{.*duty="backup".*\} [1-9]'
WAYS = {
    "repository unreachable": (repository_unreachable, 'repository "far" denies access.*Permission denied', FAILS),
    "repository read-only": (repository_read_only, 'repository "far" denies access.*Permission denied', FAILS),
    "WAL refused": (wal_refused, "WAL is waiting to be archived.*Permission denied", FAILS),
    "own archive_command": (alter_system("archive_command = 'cp %p /nowhere'"), "archive_command is overridden", FAILS),
    "archive_command that discards": (alter_system("archive_command = '/bin/true'"), "archive_command is overridden", FAILS),
    "WAL goes elsewhere": (wal_goes_elsewhere, "needs a new backup: WAL file [0-9A-F]{24} is missing", FAILS),
    "archive_mode off": (archive_mode_off, "archive_mode is off", FAILS),
    "passphrase gone": (passphrase_gone, "cannot read passphrase file", FAILS),
    "backups gone": (backups_gone_and_refused, "is unusable: .* missing", FAILS),
    "repository hangs": (repository_hangs, "repository .*is not responding", FAILS),
    "line break in a name": (line_break_in_a_name, "a database whose name contains a line break", FAILS),
    "steward hangs": (steward_hangs, "the steward has stopped reporting", r"pgherd_steward_silent_seconds\{.*\} ([4-9]\d|\d{3,})"),
}


@dataclasses.dataclass
class Seen:
    after: float
    status: str
    metrics: str


def backed_up_cluster(ends):
    repository = ends.enter_context(backed_up.folder())
    (repository / "passphrase").write_text("secret\n")
    section = {"repositories": {"far": {"path": str(repository), "passphrase_file": str(repository / "passphrase")}}}
    herd = ends.enter_context(cluster(backup=section))
    ends.callback(lambda: [processes.send(steward, signal.SIGCONT) for steward in herd.stewards()])
    return herd, repository


@pytest.fixture(scope="module")
def seen():
    with contextlib.ExitStack() as ends:
        clusters = {way: backed_up_cluster(ends) for way in WAYS}
        began, seen = {}, {}
        for herd, _ in clusters.values():
            herd.wait_backed_up().ctl("status")

        def all_are_seen():
            for way in set(began) - set(seen):
                herd = clusters[way][0]
                if "failing" in herd.get("steward") and (status := herd.try_ctl("status")).returncode != 0:
                    seen[way] = Seen(time.monotonic() - began[way], status.stdout, herd.get("metrics"))
            return len(seen) == len(WAYS)
        for way, (herd, repository) in clusters.items():
            herd.ctl("backup")  # the steward looks after it, so its next look is as far away as can be
            began[way] = time.monotonic()
            WAYS[way][0](herd, repository)
            all_are_seen()  # the remaining backups can take longer than the minute
        with contextlib.suppress(AssertionError):
            wait_for("all ways", all_are_seen, 150, every=0.5)
        yield seen


@pytest.mark.parametrize("way", WAYS)
def test_it_shows(seen, way):
    _, words, metric = WAYS[way]
    print(f"{way}: after {seen[way].after:.0f} s")
    assert re.search(words, " ".join(seen[way].status.split())), seen[way].status
    assert re.search(metric, seen[way].metrics)
    assert not soaks.LONG or seen[way].after <= 60
