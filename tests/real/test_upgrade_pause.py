"""What a major upgrade does before and after the pause, so that clients need not wait for it."""
import contextlib
import os
import pathlib

import pytest

from herdtest import programs, upgrades
from herdtest.backed_up import cluster
from herdtest.gates import Gate, gated_programs
from herdtest.waiting import wait_for

pytestmark = pytest.mark.programs(postgres=programs.UPGRADABLE)

DATABASE = "'host=o\\'dd \"one\"'"
# About 5 MB of statistics, which a new ANALYZE would not repeat.
TABLES = """do $$ begin for n in 1..70 loop
    execute format('create table t%s (id int primary key, filler char(700)) with (autovacuum_enabled = off)', n);
    execute format('insert into t%s select id, md5(id::text) from generate_series(1, 200) id', n);
    execute format('create index on t%s (abs(id))', n);
    execute format('analyze t%s', n);
    execute format('delete from t%s where id > 150', n);
end loop; end $$"""
STATISTICS = """select count(*), md5(string_agg(concat(tablename, attname, n_distinct, histogram_bounds), '' order by tablename, attname))
    from pg_stats where schemaname = 'public'"""
ROWS = "select min(reltuples), max(reltuples) from pg_class where relnamespace = 'public'::regnamespace and relkind = 'r'"


@contextlib.contextmanager
def upgraded_without_statistics(herd):
    """The upgrade ends although pg_restore hangs. Gives its gate."""
    gated = gated_programs(programs.postgres_bin(18), os.path.join(herd.parent, "bin"))
    with Gate(herd.data(), "statistics") as gate:
        herd.ctl("upgrade", "--to", "18", "--postgres-bin", gated, "--force")
        gate.wait()
        herd.sql("create table afterwards ()")
        yield gate


def fill(herd):
    herd.sql('create database "host=o\'dd ""one"""')
    herd.sql(TABLES, database=DATABASE)


def wait_until_finished(herd):
    wait_for("the end of the upgrade", lambda: herd.duty("upgrade")["text"].startswith("finished"), 120)
    upgrades.wait_until_tidy([str(herd.data())])


def test_standbys_write_their_buffers_before_and_many_statistics_are_restored_after():
    with cluster(members=2) as herd:
        fill(herd)
        before = herd.sql(STATISTICS, database=DATABASE)
        assert before.startswith("210|")
        position = herd.sql("checkpoint", "select pg_current_wal_flush_lsn()")
        wait_for("the replay", lambda: herd.sql(f"select replay_lsn >= '{position}' from pg_stat_replication") == "t")
        standby, = set(herd.ports) - {herd.leader()}
        with upgraded_without_statistics(herd) as gate:
            wait_for("the steward to wait", lambda: "waiting for the agent" in herd.duty("upgrade")["text"])
            gate.open()
            wait_until_finished(herd)
        assert herd.sql(STATISTICS, database=DATABASE) == before
        assert herd.sql(ROWS, database=DATABASE) == "200|200"
        log = pathlib.Path(herd.directory, standby, f"postgresql-{standby}.log").read_text()
        assert "restartpoint starting: immediate" in log.partition("received fast shutdown request")[0]


@pytest.mark.long
def test_statistics_that_are_not_restored_in_time_are_made_anew():
    with cluster() as herd:
        fill(herd)
        with upgraded_without_statistics(herd):
            wait_until_finished(herd)
        assert herd.sql(STATISTICS, database=DATABASE).startswith("210|")
        assert herd.sql(ROWS, database=DATABASE) == "150|150"
