"""An idle cluster makes few requests to its bucket, however large the archive is.

The short form watches three looks. The long form watches an hour, in which older folders and backups have their turn."""
import contextlib
import shutil
import time

from herdtest import backed_up, soaks
from herdtest.life import Bucket

MOST_IN_AN_HOUR = 300


def test_an_idle_cluster_makes_few_requests():
    with backed_up.folder() as folder, contextlib.closing(Bucket(folder)) as bucket:
        section = {"repositories": {"far": bucket.repository("shop")}}
        with backed_up.cluster(members=2, backup=section, parameters={"autovacuum": "off", "archive_timeout": "5"}) as herd:
            herd.wait_backed_up()
            archive = next(folder.glob("s3/data/backups/shop/archive/shop/*-1"))
            stored = next(archive.glob("0000000100000000/*.zst"))
            for name in (f"00000000{number:08X}" for number in range(100)):  # on a timeline that no backup needs
                shutil.copytree(stored, archive / name / (name + stored.name[16:]))
            herd.ctl("backup")
            time.sleep(65)  # the last WAL of the backup is archived, and one look has seen that
            before, seconds = bucket.server.requests(), soaks.length(120, 3600)
            time.sleep(seconds)
            made = bucket.server.requests() - before
            print(f"in {seconds} s: {dict(made)}")
            assert 0 < made.total() < MOST_IN_AN_HOUR * seconds / 3600
            assert herd.window()[1] > time.time() - 60
