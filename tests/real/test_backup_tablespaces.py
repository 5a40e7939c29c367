"""A verification, a restore and a new cluster from backups replay WAL in directories of their own, and never in a live tablespace."""
import json
import pathlib
import shutil

import pytest

from herdtest.local import LocalHerd
from herdtest.waiting import wait_for

# The WAL record of a long path has another format. `before` is in the backup; the others are created after it.
PLACES = {"before": "before", "after": "after", "far": "a" * 200 + "/" + "b" * 100}


def sql(herd, *commands):
    return [herd.psql(herd.dsn(), command) for command in commands][-1]


def start(herd, **document):
    path = pathlib.Path(herd.parent, "cluster.yml")
    path.write_text(json.dumps({"members": 1, **document}))
    herd.start(str(path))
    herd.wait_healthy()


def create(herd, name, place):
    directory = pathlib.Path(herd.parent, "spaces", place)
    directory.mkdir(parents=True)
    shutil.chown(directory, "postgres")
    sql(herd, f"create tablespace {name} location '{directory}'",
        f"create table {name} (n int primary key, v text) with (autovacuum_enabled = off) tablespace {name}",
        f"insert into {name} select g, 'old' from generate_series(1, 1000) g")
    return directory


def rows(herd):
    return {name: sql(herd, f"select string_agg(distinct v, ',') || ' ' || count(*) from {name}") for name in PLACES}


def files(herd):
    """Everything in the live tablespaces, with the time of its last change."""
    return {path: path.stat().st_ctime_ns for path in pathlib.Path(herd.parent, "spaces").rglob("*")}


def each(state):
    return dict.fromkeys(PLACES, state)


@pytest.fixture
def herd():
    """The archive has the old rows. The new ones are in the tablespaces only, so a replay there would undo them."""
    herd = LocalHerd()
    try:
        start(herd)
        create(herd, "before", PLACES["before"])
        herd.ctl("backup")
        create(herd, "after", PLACES["after"])
        create(herd, "far", PLACES["far"])
        gone = create(herd, "gone", "gone")
        sql(herd, "drop table gone", "drop tablespace gone", "select pg_create_restore_point('old_rows')")
        gone.rmdir()
        last = sql(herd, "select pg_walfile_name(pg_switch_wal())")
        wait_for("the WAL to be archived", lambda: sql(herd, "select last_archived_wal from pg_stat_archiver") >= last)
        for name in PLACES:
            sql(herd, f"update {name} set v = 'new'", f"insert into {name} select g, 'new' from generate_series(1001, 2000) g")
        sql(herd, "checkpoint")
        yield herd
    finally:
        herd.close()


def test_a_verification_and_a_new_cluster_leave_the_live_tablespaces_alone(herd):
    before = files(herd)
    assert "verified; the test restore took" in herd.ctl("verify")
    assert files(herd) == before
    assert not list(pathlib.Path(herd.directory).glob("*/data.verifying*"))

    copy = LocalHerd()
    try:
        origin = {"to": "old_rows", "cluster": herd.scope, "repository": {"path": f"{herd.directory}/backups"}}
        start(copy, name="copy", backup={"origin": origin})
        assert rows(copy) == each("old 1000")
        sql(copy, "truncate before, after, far", "checkpoint")
    finally:
        copy.close()
    assert files(herd) == before
    assert rows(herd) == each("new 2000")


def test_a_restore_has_tablespaces_of_its_own_that_can_be_backed_up_and_restored_again(herd):
    before = files(herd)
    with pytest.raises(AssertionError, match="no_such_point"):
        herd.restore("no_such_point")
    assert files(herd) == before

    herd.restore("old_rows")
    assert rows(herd) == each("old 1000")
    assert files(herd) == before
    # The new timeline's first WAL file has the rewritten records.
    sql(herd, "delete from before where n > 10", "delete from after where n > 10", "delete from far where n > 10")
    herd.restore("latest")
    assert rows(herd) == each("old 10")
    herd.ctl("backup", "--type", "full")
    assert "verified; the test restore took" in herd.ctl("verify")
    assert files(herd) == before
