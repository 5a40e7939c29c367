"""The steward's checks against a real PostgreSQL. What each finding says is in the cases of src/steward/policy."""
import json
import os
import pathlib
import re
import shutil

import pytest

from herdtest import libpq
from herdtest.backed_up import cluster
from herdtest.waiting import wait_for

CHECKS = ("autovacuum", "capacity", "durability", "integrity", "wal_retention", "wraparound")
DAMAGED = ("corrupt", "zeroed", "truncated", "deleted")


@pytest.fixture(scope="module")
def herd():
    parameters = {"autovacuum_freeze_max_age": 100000, "autovacuum_naptime": "1s", "archive_mode": "on", "archive_command": "exit 0"}
    with cluster(members=2, parameters=parameters) as herd:
        yield herd


def findings(herd):
    """By check and member: the result, the text and the hint."""
    rows = json.loads(herd.try_ctl("status", "--format", "json").stdout)
    return {(row["Duty"], row["Member"]): f"{row['Result']} {row['Text']} {row['Hint']}"
            for row in rows if row.get("Duty") in CHECKS and row["Result"] != "OK"}


def expect(herd, check, member, *parts):
    def reported():
        found = findings(herd)
        if not all(part in found.get((check, member), "") for part in parts):
            raise ValueError(found)
        return found
    return wait_for(f"{check} of {member} to report {parts}", reported, 120)


def test_warnings_name_their_causes_and_leave_the_exit_code_at_zero(herd):
    primary = herd.leader()
    herd.sql("create table orders (id serial primary key); select setval('orders_id_seq', 1700000000)",
             "create table wide (id bigint generated always as identity primary key); select setval('wide_id_seq', 30000)",
             "create table narrow (wide smallint references wide); create unlogged table cache ()",
             "create sequence ring maxvalue 5 cycle; select setval('ring', 5)",
             "create role batch; alter role batch set synchronous_commit = local")
    herd.ctl("edit-config", "--force", "-p", "archive_command=exit 1", "-p", "synchronous_commit=off")
    with libpq.Connection(herd.dsn(members=[primary])) as forgotten:
        process = forgotten.value("begin isolation level repeatable read; select pg_backend_pid()")
        herd.psql(herd.dsn(members=[primary], more="options='-c synchronous_commit=off'"),
                  "do $$ begin for i in 1..100001 loop perform pg_current_xact_id(); commit; end loop; end $$")
        herd.sql("select pg_switch_wal()")
        expect(herd, "wraparound", primary, "WARNING", f"a transaction in process {process}.")
    expect(herd, "wal_retention", primary, "WARNING archive_command is failing")
    expect(herd, "durability", primary, "WARNING", "off for the server", "local for role batch", "unlogged tables: 1 in database postgres")
    found = expect(herd, "capacity", primary, "79 % of the range of sequence public.orders_id_seq",
                   "91 % of the range of column public.narrow.wide")
    assert "ring" not in found["capacity", primary]
    wait_for("the exit code 0", lambda: herd.ctl("status"))
    herd.ctl("edit-config", "--force", "-p", "archive_command=exit 0", "-p", "synchronous_commit=on")


def test_a_new_primary_vacuums_what_the_former_one_left(herd):
    herd.sql("create table queue with (autovacuum_enabled = off) as select generate_series(1, 20000) n",
             "create table frozen with (autovacuum_enabled = off) as table queue", "analyze queue", "delete from queue where n > 100")
    wait_for("the switchover", lambda: herd.ctl("switchover", "--force"))
    herd.sql("alter table queue reset (autovacuum_enabled)")
    counts = "select analyze_count, autovacuum_count > 0 from pg_stat_user_tables where relname = '{}'"
    wait_for("ANALYZE, and then autovacuum", lambda: herd.sql(counts.format("queue")) == "1|t", 120)
    assert herd.sql(counts.format("frozen")) == "0|f"


def test_damage_that_no_query_has_met_fails_the_member_until_it_is_reinitialized(herd):
    primary = herd.wait_healthy()
    standby = next(name for name in herd.ports if name != primary)
    herd.sql(*(f"create table {name} as select generate_series(1, 2000) n" for name in DAMAGED),
             f"vacuum freeze analyze {', '.join(DAMAGED)}", "checkpoint")
    redo = "select redo_lsn from pg_control_checkpoint()"
    on_standby = herd.dsn(members=[standby])
    wait_for("the restartpoint", lambda: herd.psql(on_standby, "checkpoint; " + redo) == herd.sql(redo))
    paths = {name: herd.sql(f"select pg_relation_filepath('{name}')") for name in DAMAGED}
    files = {name: pathlib.Path(herd.directory, standby, "data", path) for name, path in paths.items()}
    for name, offset, content in (("corrupt", 3 * 8192 - 1, b"\x01"), ("zeroed", 8192, bytes(8192))):
        with open(files[name], "r+b") as file:
            file.seek(offset)
            file.write(content)
    os.truncate(files["truncated"], 8192)
    files["deleted"].unlink()
    herd.ctl("restart", "--force", standby)

    found = expect(herd, "integrity", standby, f"FAILED The data of {standby} is damaged", "and 1 more", f"pgherd ctl reinit {standby}",
                   f"block 2 of {paths['corrupt']} (table public.corrupt in database postgres) has an invalid checksum")
    assert ("integrity", primary) not in found
    assert herd.try_ctl("status").returncode == 1
    ledger = pathlib.Path(herd.directory, standby, "steward", "integrity.json")
    assert {one["path"]: one["state"] for one in json.loads(ledger.read_text())["suspects"]} == \
        dict(zip(paths.values(), ("corrupt", "zeros", "past_end", "no_file"), strict=True))
    assert re.search(r'^pgherd_check_result\{.*check="integrity".*\} 0$', herd.get("metrics"), re.M)
    wait_for("the tag", lambda: "damaged" in herd.ctl("list"))
    declined = herd.try_ctl("switchover", "--candidate", standby, "--leader", primary, "--scheduled", "now")
    assert f"Warning: The data of {standby} is damaged" in declined.stderr

    herd.ctl("reinit", "--force", "--wait", standby)
    wait_for("the status to pass", lambda: herd.ctl("status"), 90)
    wait_for("the tag to go", lambda: "damaged" not in herd.ctl("list"))


def test_a_running_standby_fetches_a_truncated_wal_file_again(herd):
    primary = herd.wait_healthy()
    standby = next(name for name in herd.ports if name != primary)
    on_standby = herd.dsn(members=[standby])
    herd.sql("select pg_switch_wal()", "create table refetched as select generate_series(1, 1000) n")
    wait_for("the first rows", lambda: herd.psql(on_standby, "select count(*) from refetched") == "1000")
    os.truncate(pathlib.Path(herd.directory, standby, "data", "pg_wal", herd.sql("select pg_walfile_name(pg_current_wal_lsn())")), 100)
    herd.sql("set synchronous_commit = local; insert into refetched values (0)")
    wait_for("the last row", lambda: herd.psql(on_standby, "select count(*) from refetched") == "1001", 40)
    herd.wait_healthy()


def test_a_tablespace_directory_that_two_members_use_fails_the_standby():
    with cluster(members=2) as herd:
        standby = next(name for name in herd.ports if name != herd.leader())
        place = pathlib.Path(herd.directory, "space")
        place.mkdir()
        shutil.chown(place, pathlib.Path(herd.directory, standby, "data").owner())
        herd.ctl("pause", "--wait")  # so the agent cannot intervene, as on another machine
        herd.sql(f"create tablespace space location '{place}'", "create table orders tablespace space as select 1")
        expect(herd, "integrity", standby, f"FAILED {standby} shares the tablespace directory {place} with {herd.leader()}")
        herd.ctl("resume", "--wait")
        wait_for("the new clone to pass", lambda: herd.try_ctl("status").returncode == 0, 120)
        assert not list(pathlib.Path(herd.directory).rglob("pgsql_tmp.pgherd.*"))
