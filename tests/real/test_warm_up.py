"""A switchover loads the primary's cached blocks into the successor's cache, and leaves nothing in the databases."""
import contextlib

from herdtest.local import LocalHerd
from herdtest.waiting import wait_for

CACHED = """select count(*) from pg_buffercache where relforknumber = 0 and relfilenode = pg_relation_filenode('{}')
            and reldatabase = (select oid from pg_database where datname = current_database())"""


def test_the_successor_has_what_the_primary_had_in_its_cache():
    with contextlib.closing(LocalHerd()) as herd:
        herd.begin(members=2, parameters={"autovacuum": "off"})

        def sql(*statements):
            return herd.sql(*statements, database=r"'o\'dd shop'")
        herd.sql('''create database "o'dd shop"''')
        # Since PostgreSQL 16, CREATE TABLE AS leaves empty blocks that the standby does not have.
        sql("create extension pg_buffercache", "create extension pg_prewarm", "create table audit (tag text)",
            "create table hot (id int); insert into hot select generate_series(1, 100000)", "create index on hot (id)",
            "create table cold as table hot", "create unlogged table scratch as table hot",
            "create function audit() returns event_trigger language plpgsql as $$ begin insert into public.audit values (tg_tag); end $$",
            "create event trigger audit on ddl_command_end execute function audit()", "checkpoint")
        wait_for("the standby", lambda: herd.sql("select replay_lsn = pg_current_wal_lsn() from pg_stat_replication") == "t")
        herd.ctl("restart", "--force", "--role", "leader")
        herd.wait_healthy()
        herd.ctl("restart", "--force", "--role", "replica")
        leader = herd.wait_healthy()
        blocks = {name: sql(f"select pg_prewarm('{name}')") for name in ("hot", "hot_id_idx", "scratch")}
        functions = sql("select count(*) from pg_proc")

        herd.ctl("switchover", "--force")

        assert herd.wait_healthy() != leader
        assert {name: sql(CACHED.format(name)) for name in (*blocks, "cold")} == {**blocks, "scratch": "0", "cold": "0"}
        assert (sql("select count(*) from pg_proc"), sql("table audit")) == (functions, "")
        assert "could not warm" not in herd.ctl("logs", leader, "-s", "steward")
