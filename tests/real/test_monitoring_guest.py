"""Monitoring is a guest in its users' databases: whatever their owners name, set or lock, it harms nobody and goes on working."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import subprocess
import time
import urllib.request

import pytest

from herdtest import paths, programs, soaks
from herdtest.local import LocalHerd
from herdtest.waiting import meanwhile, wait_for

# What release 0.1.0 reported beside the settings: the labels, and the endings of the names.
RELEASED = {
    "pg_": ("server short_version version", "static"),
    "pg_database_": ("datname server", "multixact_age size_bytes wraparound_age_datfrozenxid_transactions"),
    "pg_locks_": ("datname mode server", "count"),
    "pg_postmaster_": ("server", "start_time_seconds"),
    "pg_replication_": ("server", "lag_seconds"),
    "pg_replication_slots_": ("database server slot_name", "active pg_wal_lsn_diff"),
    "pg_scrape_collector_": ("collector", "duration_seconds success"),
    "pg_settings_": ("server", "max_connections shared_buffers_bytes"),
    "pg_stat_activity_": ("datname server state", "count max_tx_duration"),
    "pg_stat_archiver_": ("server", "archived_count failed_count last_archive_age"),
    "pg_stat_bgwriter_": ("server", """buffers_alloc_total buffers_backend_fsync_total buffers_backend_total buffers_checkpoint_total
        buffers_clean_total checkpoint_sync_time_total checkpoint_write_time_total checkpoints_req_total checkpoints_timed_total
        maxwritten_clean_total stats_reset_total"""),
    "pg_stat_database_": ("datid datname server", """active_time blk_read_time blk_write_time blks_hit blks_read checksum_failures
        checksum_last_failure conflicts conflicts_confl_bufferpin conflicts_confl_deadlock conflicts_confl_lock conflicts_confl_snapshot
        conflicts_confl_tablespace deadlocks idle_in_transaction_time numbackends session_time sessions sessions_abandoned sessions_fatal
        sessions_killed stats_reset temp_bytes temp_files tup_deleted tup_fetched tup_inserted tup_returned tup_updated xact_commit
        xact_rollback"""),
    "pg_stat_replication_": ("application_name client_addr server slot_name state", "pg_current_wal_lsn_bytes pg_wal_lsn_diff reply_time"),
    "pg_stat_statements_": ("datname query queryid server", "calls rows seconds"),
    "pg_stat_user_tables_": ("datname relname schemaname server",
                             "last_analyze last_autoanalyze last_autovacuum last_vacuum n_dead_tup n_live_tup"),
}


class Herd(LocalHerd):
    def dsn(self, port="port", members=None, more=""):
        return re.sub("passfile=(.*/pgpass)", r"passfile='\1'", super().dsn(port, members, more))

    def scrape(self, member="member-1"):
        """Prometheus takes only UTF-8, too."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[member]['metrics_port']}/metrics", timeout=20) as answer:
            return answer.read().decode()

    def wait_tables(self, *databases, member="member-1"):
        """Gives a scrape without errors that has the table `t` of these databases."""
        def complete():
            text = self.scrape(member)
            there = all(f'pg_stat_user_tables_n_live_tup{{datname="{name}",relname="t",' in text for name in databases)
            return there and "\npg_exporter_last_scrape_error 0\n" in text and text
        return wait_for(f"the tables of {databases}", complete)

    def client(self, database, user="postgres", **environment):
        """The arguments of subprocess for a psql that reads its statements."""
        login = {"PGHOST": "127.0.0.1", "PGPORT": str(self.ports[self.leader()]["port"]), "PGUSER": user, "PGDATABASE": database,
                 "PGPASSFILE": f"{self.directory}/pgpass"}
        return {"args": [paths.psql(), "-XAtq", "-v", "ON_ERROR_STOP=1"], "stdout": subprocess.PIPE,
                "env": os.environ | login | environment, "text": True, "errors": "surrogateescape"}

    def script(self, text, database="postgres", user="postgres", **environment):
        return subprocess.run(**self.client(database, user, **environment), input=text, check=True, timeout=120).stdout.strip()

    @contextlib.contextmanager
    def session(self, text, database="postgres", user="postgres"):
        """It has run these statements, and stays."""
        with subprocess.Popen(**self.client(database, user), stdin=subprocess.PIPE) as psql:
            print(f"{text}; select 'done';", file=psql.stdin, flush=True)
            assert psql.stdout.readline() == "done\n"
            yield

    def complaints(self):
        """The errors that the servers have logged in the sessions of monitoring."""
        logs = [pathlib.Path(self.directory, name, f"postgresql-{name}.log") for name in self.ports]
        lines = [line for log in logs for line in log.read_text(errors="replace").splitlines()]
        return [line for line in lines if re.search("<pgherd_monitor> (ERROR|FATAL)", line)]


@contextlib.contextmanager
def monitored(members=1, **parameters):
    herd = Herd()
    herd.directory = os.path.join(herd.parent, "my herd")
    try:
        herd.begin(members=members, monitoring=True, databases={"shop": {"owner": "shop"}}, users={"shop": {"rights": ["createdb"]}},
                   parameters={"fsync": "off", "log_line_prefix": "<%u> ", "shared_preload_libraries": "pg_stat_statements", **parameters})
        wait_for("a table", lambda: herd.sql("create table t as select 1 as a", database="shop") == "")
        wait_for("probes that work", lambda: len(re.findall("PostgreSQL metrics at", status := herd.ctl("status"))) == members
                 and "waiting for PostgreSQL" not in status)
        yield herd
    finally:
        herd.close()


@pytest.fixture(scope="module")
def herd():
    with programs.using(exporter="newest"), monitored(max_connections=30) as herd:
        yield herd


@pytest.mark.parametrize("postgres, exporter", soaks.length([("oldest", "newest"), ("newest", "oldest")], [
    (postgres, exporter) for postgres in programs.POSTGRES_MAJORS for exporter in programs.ENDS]))
def test_every_version_gives_the_released_metrics_and_no_server_logs_an_error(postgres, exporter):
    with programs.using(postgres=postgres, exporter=exporter), monitored(members=2) as herd:
        for member in herd.ports:
            herd.wait_tables("shop", member=member)
            assert not re.search(r"^pg_scrape_collector_success.* 0$", herd.scrape(member), re.M)
        text = herd.scrape(herd.leader())
        labels = {name: " ".join(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', rest)) for name, rest in re.findall(r"^(\w+)\{(.*)\}", text, re.M)}
        released = {prefix + ending: names for prefix, (names, endings) in RELEASED.items() for ending in endings.split()}
        assert {name: labels.get(name) for name in released} == released
        assert set(re.findall('server="(.*?)"', text)) == {f"{herd.directory}/run:{herd.ports[herd.leader()]['port']}"}
        assert f'version="{programs.version("exporter", exporter)}.' in re.search("^postgres_exporter_build_info.*", text, re.M)[0]
        assert herd.complaints() == []


def test_names_are_data(herd):
    names = {"shop user=postgres": "shop user=postgres", "postgresql://x/y": "postgresql://x/y", "a'b\\c\"d": r"a'b\\c\"d"}
    for name in names:
        herd.script('create database "{}" template shop'.format(name.replace('"', '""')), user="shop")
    # Only a database without an encoding takes such names, and statements with them.
    herd.script("create database raw template template0 encoding sql_ascii locale 'C'", user="shop")
    herd.script('create table t(); create table "\udce9"(); select from "\udce9"; create database "caf\udce9" template shop', "raw",
                PGCLIENTENCODING="SQL_ASCII")
    text = herd.wait_tables("shop", "raw", r"caf\\xe9", *names.values())
    assert r'relname="\\xe9"' in text and "\npg_stat_statements_calls{" in text
    herd.sql("select pg_stat_statements_reset()")


def test_the_settings_and_functions_of_an_owner_do_not_count(herd):
    before = herd.complaints()
    herd.script("create database odd", user="shop")
    herd.script("""create table t(); create function fails(oid) returns bigint language sql as 'select 1 / (random() * 0)::bigint';
        alter function fails rename to pg_stat_get_live_tuples;
        create function public.current_database() returns name language sql as 'select 1 / (random() * 0)::int';
        alter database odd set search_path = public, pg_catalog; alter database odd set statement_timeout = 1;
        alter database odd set role = shop; alter database odd set client_encoding = 'SJIS';
        alter database odd set default_transaction_isolation = serializable""", "odd", "shop")
    herd.wait_tables("odd")
    assert herd.complaints() == before


def test_no_session_stays_in_the_way(herd):
    herd.script("create database passing template shop", user="shop")
    herd.wait_tables("passing")
    herd.script("alter database passing rename to renamed; create database copied template renamed", user="shop")
    assert 'datname="passing"' not in herd.wait_tables("renamed", "copied")
    herd.script("drop database renamed; drop database copied", user="shop")
    assert 'datname="copied"' not in herd.scrape()


def test_a_locked_closed_or_broken_database_stops_no_other(herd):
    before = herd.complaints()
    names = ("locked", "catalog", "closed", "limited", "other")
    with contextlib.ExitStack() as locks:
        herd.script("".join(f"create database {name} template shop allow_connections off;" for name in names), user="shop")
        herd.script("revoke connect on database closed from public; alter database limited connection limit 0;"
                    + "".join(f"alter database {name} allow_connections on;" for name in names), user="shop")
        locks.enter_context(herd.session("begin; alter database locked rename to moved", user="shop"))
        locks.enter_context(herd.session("begin; lock pg_class", "catalog"))
        locks.enter_context(herd.session("begin; lock t", "other"))
        herd.wait_tables("other")
        assert herd.sql("select count(*) from pg_locks where not granted") == "0"
        assert herd.complaints() == before
    herd.script("create database broken template shop", user="shop")
    oid = herd.sql("select oid from pg_database where datname = 'broken'")
    pathlib.Path(herd.directory, "member-1", "data", "base", oid, "PG_VERSION").unlink()
    for _ in range(4):
        herd.wait_tables("locked", "catalog", "other")
    assert 1 <= len(herd.complaints()) - len(before) <= 2, "it pauses after the second failure"
    herd.sql("drop database broken")


def test_an_owner_who_holds_a_database_keeps_no_other_one_closed(herd):
    herd.script("create database held template shop; create database free template shop", user="shop")
    herd.script("revoke connect on database held, free from public", user="shop")
    with herd.session("begin; alter database held connection limit 50", user="shop"):
        herd.configure(postgresql__parameters__work_mem="5MB")  # the steward looks now, not within minutes
        herd.wait_tables("free")
        assert herd.duty("metrics")["state"] == "well"


def test_figures_come_while_applications_have_all_connections(herd):
    herd.wait_tables("shop")
    with contextlib.ExitStack() as sessions:
        with pytest.raises(AssertionError):
            for _ in range(30):
                sessions.enter_context(herd.session("", "shop", "shop"))
        text = herd.scrape()
    assert "\npg_up 1\n" in text and "\npg_settings_max_connections{" in text
    assert int(re.search(r'pg_stat_activity_count\{datname="shop",.*state="idle"\} (\d+)', text)[1]) > 15


@pytest.mark.programs(exporter="newest")  # which opens a second connection for each scrape
def test_many_scrapes_of_many_databases_take_three_connections():
    names = [f"d{number}" for number in range(soaks.length(25, 200))]
    with monitored() as herd:
        herd.script("".join(f"create database {name} template shop;" for name in names))
        counts, times = [], []

        def count(ended):
            question = "select count(*) from pg_stat_activity where usename = 'pgherd_monitor';"
            with subprocess.Popen(**herd.client("postgres"), stdin=subprocess.PIPE) as psql:
                while not ended.wait(0.002):
                    print(question, file=psql.stdin, flush=True)
                    counts.append(int(psql.stdout.readline()))

        def scrape(_):
            began = time.monotonic()
            herd.scrape()
            times.append(time.monotonic() - began)
        with meanwhile(count), concurrent.futures.ThreadPoolExecutor(8) as scrapers:
            list(scrapers.map(scrape, range(24)))
            herd.wait_tables(*names)
        print(f"{len(names)} databases: the slowest scrape took {max(times):.2f} s")
        assert max(counts) == 3 and herd.complaints() == []
        assert not soaks.LONG or max(times) <= 2
        wait_for("no session in a user's database", lambda: herd.sql(
            "select count(*) from pg_stat_activity where usename = 'pgherd_monitor' and datname <> 'postgres'") == "0")
