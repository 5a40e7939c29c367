"""New clusters from two repositories with random damage. Each has exactly the rows of its target, or is refused with the cause; and none
is refused if a sound backup and sound copies of its WAL exist anywhere.

The long form makes 100 restores. For other ones: PGHERD_SEEDS=7,8"""
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import re
import subprocess
import time

import pytest

from herdtest import backed_up, damage, soaks
from herdtest.waiting import CommandFailed, wait_for

SEEDS = [int(seed) for seed in os.environ.get("PGHERD_SEEDS", "").split(",") if seed] or range(1, soaks.length(6, 100) + 1)
CAUSES = r"WAL file \w+ (is missing|cannot be read)|backup \S+ (cannot be read|is unusable)|there is no backup|before the end of the oldest"


@dataclasses.dataclass
class Step:
    moment: str  # after its commit
    segment: str  # that has the commit


@dataclasses.dataclass
class History:
    folder: pathlib.Path  # has `whole` and `stale`, each with the repositories `a` and `b`
    steps: list
    backups: list  # as `pgbackrest info` has them, with the number of rows


def section(folder):
    return {"repositories": {name: {"path": str(folder / name)} for name in "ab"}}


def copy(source, target):
    subprocess.run(["cp", "-a", "--no-target-directory", source, target], check=True)


@pytest.fixture(scope="module")
def history():
    """Nine commits on two timelines, and in each repository two full backups and an incremental one."""
    with backed_up.folder() as folder:
        steps, rows = [], {}
        with backed_up.cluster(backup=section(folder / "whole"), parameters={"autovacuum": "off"}) as herd:
            wait_for("a backup in each", lambda: len(herd.shown()) == 2)
            herd.wait_backed_up().sql("create table notes (n int)")
            for action in [None, None, "incr", "restart", None, "full", "snapshot", None, None]:
                rows |= {row["Backup"]: len(steps) for row in herd.shown() if row["Backup"] not in rows}
                segment = herd.sql("insert into notes values (1) returning pg_walfile_name(pg_current_wal_insert_lsn())")
                steps.append(Step(herd.now(), segment))
                herd.sql("select pg_switch_wal()")
                if action == "restart":
                    herd.stop()
                    herd.start()
                    herd.wait_backed_up()
                elif action == "snapshot":
                    herd.stop()
                    copy(folder / "whole", folder / "stale")
                    herd.start()
                    herd.wait_backed_up()
                elif action:
                    herd.ctl("backup", "--type", action)
            since = time.time()
            wait_for("a seal after the last commit", lambda: herd.look() or herd.window()[1] > since, 90, every=1)
            info = subprocess.run(["runuser", "-u", "postgres", "--", "pgbackrest", f"--config={herd.data('../steward/pgbackrest.conf')}",
                                   "--stanza=shop", "--output=json", "info"], check=True, capture_output=True, cwd="/")
        yield History(folder, steps, [{**backup, "rows": rows[backup["label"]]} for backup in json.loads(info.stdout)[0]["backup"]])


def spoil(dice, history, place, ends):
    """Makes damaged copies of the repositories."""
    unlucky, fate = dice.choice("ab"), dice.choice(["stale", "empty", "full", None])
    for name in "ab":
        if (name, fate) == (unlucky, "full"):
            ends.enter_context(damage.volume(place / name, "40m"))
        if (name, fate) != (unlucky, "empty"):
            copy(history.folder / ("stale" if (name, fate) == (unlucky, "stale") else "whole") / name, place / name)
    wal = sorted(place.glob("*/archive/shop/*/*/*.zst"))
    for files, most in ((sorted(place.glob("*/backup/shop/2*/bundle/*")), 4), (wal, len(wal) // 5)):
        for file in dice.sample(files, min(len(files), dice.randint(1, most))):
            how = dice.choice([damage.corrupt, damage.truncate, damage.delete])
            print(how.__name__, file.relative_to(place))
            how(file)
    if fate == "full":
        damage.fill(place / unlucky)
    print(unlucky, "is", fate)


def has_sound_route(history, place, rows, last_segment):
    """By the files alone. Of two segments at one position, the later timeline's counts."""
    whole = history.folder / "whole"

    def is_sound(path):
        there = place / path.relative_to(whole)
        return there.exists() and there.read_bytes() == path.read_bytes()

    segments = {path.name[8:24]: path.name[:24] for path in sorted(whole.glob("a/archive/shop/*/*/*.zst")) if path.name[24] == "-"}
    for backup in history.backups:
        folder = whole / "ab"[backup["database"]["repo-key"] - 1] / "backup/shop"
        files = [path for label in [backup["label"], *(backup["reference"] or [])] for path in folder.glob(f"{label}/bundle/*")]
        wal = [name for position, name in segments.items() if backup["archive"]["start"][8:] <= position <= last_segment[8:]]
        if (backup["rows"] < rows and all(map(is_sound, files))
                and all(any(map(is_sound, whole.glob(f"*/archive/shop/*/*/{name}-*"))) for name in wal)):
            return True
    return False


@pytest.mark.parametrize("seed", SEEDS)
def test_a_restore_is_exact_or_no_sound_route_exists(history, seed):
    dice = random.Random(seed)
    rows = dice.choice([len(history.steps), dice.randrange(1, len(history.steps))])
    if rows == len(history.steps):
        target, last_segment = "latest", max(path.name[:24] for path in history.folder.glob("whole/a/archive/shop/*/*/*.zst"))
    else:
        target, last_segment = history.steps[rows - 1].moment, history.steps[rows].segment
    with contextlib.ExitStack() as ends:
        place = ends.enter_context(backed_up.folder())
        spoil(dice, history, place, ends)
        possible = has_sound_route(history, place, rows, last_segment)
        try:
            herd = ends.enter_context(backed_up.cluster(backup={**section(place), "origin": {"to": target}}))
        except CommandFailed as refusal:
            print("outcome: refused:", refusal)
            assert not possible and re.search(CAUSES, str(refusal))
        else:
            print("outcome: restored")
            assert int(herd.sql("select count(*) from notes")) == rows
