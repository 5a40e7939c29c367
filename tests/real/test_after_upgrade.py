"""What the stewards do after a major upgrade: the repositories follow, older backups stay restorable, and the databases get their
planner statistics and the new versions of their extensions."""
import concurrent.futures
import contextlib
import json
import re
import subprocess
import time

import pytest

from herdtest import backed_up, libpq, programs
from herdtest.backed_up import cluster, heir, into
from herdtest.local import LocalHerd, kill, pgherd
from herdtest.waiting import wait_for

pytestmark = pytest.mark.programs(postgres=programs.UPGRADABLE, pgbackrest="newest")

TABLES = """
create table plain as select n, n % 7 as seventh, n % 14 as fourteenth from generate_series(1, 2000) n;
create statistics together on seventh, fourteenth from plain;
create table whole (n int) partition by hash (n);
create table half_0 partition of whole for values with (modulus 2, remainder 0);
create table half_1 partition of whole for values with (modulus 2, remainder 1);
insert into whole select generate_series(1, 2000);
create extension citext version '1.4';
analyze"""


def upgrade(herd, major=18):
    herd.ctl("upgrade", "--to", str(major), "--postgres-bin", programs.postgres_bin(major), "--force")


def finished(herd):
    return wait_for("the end of the upgrade", lambda: (duty := herd.duty("upgrade"))["text"].startswith("finished") and duty, 120)


def trouble(herd, name, words):
    def said():
        duty = herd.duty(name)
        return duty["state"] == "failing" and words in duty["text"] and duty["text"]
    return wait_for(f"trouble with {words}", said, 120)


def assert_prepared(herd, database):
    """Full statistics have a histogram with 101 bounds, and rough ones with 2."""
    assert herd.sql("select string_agg(tablename || ' ' || array_length(histogram_bounds, 1), ', ' order by tablename) from pg_stats "
                    "where attname = 'n' and schemaname = 'public'", database=database) == "half_0 101, half_1 101, plain 101, whole 101"
    assert herd.sql("select count(n_distinct) from pg_stats_ext", database=database) == "1"
    assert herd.sql("select installed_version = default_version from pg_available_extensions where name = 'citext'",
                    database=database) == "t"


def notes(herd):
    return herd.sql("select current_setting('server_version_num')::int / 10000 || ': ' || string_agg(note, ',' order by note) from notes")


def begin_notes(herd):
    herd.sql("create table notes as select 'a' as note")
    herd.wait_backed_up()
    herd.sql("insert into notes values ('b')")


def stanza(repository):
    return sorted(path.name for path in repository.glob("archive/shop/*-*"))


def test_backups_go_on_the_last_moment_before_stays_restorable_and_the_databases_are_prepared(repository):
    with cluster(backup=into(repository)) as herd:
        herd.sql(TABLES)
        begin_notes(herd)
        before = herd.now()
        assert herd.duty()["upgrade_to"] == dict.fromkeys(("16", "17", "18", "19"), "") and herd.duty("upgrade")["text"] == ""
        upgrade(herd)
        herd.sql("insert into notes values ('c')")
        finished(herd)
        assert_prepared(herd, "postgres")
        wait_for("a backup of the new version", lambda: herd.duty()["backups"][-1]["postgres"] == 18, 120)
        herd.wait_backed_up()
        assert [(backup["PostgreSQL"], backup["Type"]) for backup in herd.shown()] == [(15, "full"), (18, "full")]
        assert [window["postgres"] for window in herd.duty()["former_windows"]] == [15]
        refused = herd.try_ctl("restore", "--force", "--to", before)
        assert refused.returncode != 0 and "`postgres: 15`" in refused.stderr and "origin" in refused.stderr, refused
        assert notes(herd) == "18: a,b,c"
    with heir(repository, before) as new:
        assert notes(new) == "15: a,b"


@pytest.mark.long
def test_the_new_version_is_verified_restored_and_cloned_from_its_own_backups(repository):
    with cluster(members=2, backup=into(repository, new_members=True)) as herd:
        begin_notes(herd)
        upgrade(herd)
        herd.wait_healthy(120)
        herd.ctl("reinit", "--force", "--wait", next(name for name in herd.ports if name != herd.leader()))
        herd.wait_healthy(120)
        herd.ctl("backup")
        herd.sql("insert into notes values ('c')")
        moment = herd.now()
        herd.sql("insert into notes values ('d')")
        assert "verified; the test restore took" in herd.ctl("verify")
        herd.ctl("switchover", "--force")
        herd.wait_healthy()
        herd.restore(moment)
        assert notes(herd) == "18: a,b,c"
        finished(herd)


@pytest.mark.long
def test_a_repository_that_was_away_gets_the_old_versions_last_wal_when_it_is_back(repository):
    """Without archive_timeout no WAL file ends before the upgrade, so the rehearsal sees no failure."""
    with backed_up.folder() as other, cluster(backup={"repositories": {"a": {"path": str(other)}, "b": {"path": str(repository)}}},
                                              parameters={"archive_timeout": 0}) as herd:
        begin_notes(herd)
        repository.chmod(0)
        herd.sql("insert into notes values ('c')")
        before = herd.now()
        upgrade(herd)
        wait_for("a backup in the other repository", lambda: herd.duty()["backups"][-1]["postgres"] == 18, 120)
        assert stanza(repository) == ["15-1"] and list(herd.data().parent.glob("data.unarchived-*/0*"))

        # An owner on another machine may live on. One whose directory is gone here was this cluster, by the member's own note.
        seal = repository / "archive" / "shop" / "15-1" / "pgherd-seal.json"
        written = json.loads(seal.read_text())
        seal.write_text(json.dumps({**written, "home": "elsewhere"}))
        repository.chmod(0o755)
        assert "stanza-upgrade` as the PostgreSQL user" in trouble(herd, "backup", "may belong to another copy")
        seal.write_text(json.dumps({**written, "home": "/gone" + written["home"]}))
        herd.wait_backed_up()
        assert stanza(repository) == ["15-1", "18-2"] and not list(herd.data().parent.glob("data.unarchived-*"))
    with heir(repository, before) as new:
        assert notes(new) == "15: a,b,c"


@pytest.mark.long
def test_a_stanza_upgrade_that_was_interrupted_is_completed(repository):
    with cluster(backup=into(repository)) as herd:
        begin_notes(herd)
        folder = repository / "backup" / "shop"
        # pgBackRest writes archive.info first, and then fails here.
        folder.chmod(0o500)
        for name in ("backup.info", "backup.info.copy"):
            (folder / name).chmod(0o400)
        upgrade(herd)
        trouble(herd, "backup", "stanza-upgrade")
        subprocess.run(["chmod", "-R", "u+w", folder], check=True)
        wait_for("a backup of the new version", lambda: herd.duty()["backups"][-1]["postgres"] == 18, 120)
        herd.wait_backed_up()


@pytest.mark.long
@pytest.mark.parametrize("of", ["backups", "files"])
def test_an_upgraded_copy_leaves_the_repository_to_its_original(repository, of):
    with cluster(backup=into(repository)) as original, contextlib.closing(LocalHerd()) as copy:
        begin_notes(original)
        if of == "files":
            original.stop()
            subprocess.run(["cp", "-a", original.directory, copy.directory], check=True)
            original.start()
            copy.start()
            copy.configure(pgherd__backup=None)
            copy.sql("select txid_current()", "select pg_switch_wal()")
            wait_for("no WAL waits", lambda: copy.sql("select count(*) from pg_ls_archive_statusdir() where name like '%.ready'") == "0",
                     120)
        else:
            copy.begin(backup={"origin": {"to": "latest", "repository": {"path": str(repository)}}})
        upgrade(copy)
        copy.configure(pgherd__backup=into(repository))
        trouble(copy, "backup", "belongs to another copy of this cluster")
        assert copy.try_ctl("backup").returncode != 0 and copy.shown() == []
        original.ctl("backup")
        assert stanza(repository) == ["15-1"]


@pytest.mark.long
def test_a_new_cluster_says_which_version_its_moment_needs(repository):
    with cluster(backup=into(repository)) as herd:
        begin_notes(herd)
        label = herd.shown()[0]["Backup"]
        upgrade(herd)
        herd.ctl("backup")
        config = herd.data().parent / "agent.yml"
        with backed_up.folder() as folder:
            (folder / "0.yml").write_text(config.read_text())
            origin = {"to": label, "repository": {"path": str(repository)}}
            (folder / "1.yml").write_text(json.dumps({"steward": {"postgres": 18, "directory": str(folder / "steward")},
                                                      "postgresql": {"data_dir": str(folder / "data")},
                                                      "bootstrap": {"dcs": {"pgherd": {"backup": {"origin": origin}}}}}))
            refused = pgherd("first-data", str(folder), check=False)
            assert refused.returncode == 1 and "set `postgres: 15`" in refused.stderr, refused
            assert not list(folder.glob("data*"))


@pytest.mark.long
def test_one_broken_database_stops_no_other_and_the_next_primary_goes_on():
    with cluster(members=2) as herd:
        herd.sql("create database broken", 'create database "o\'dd ""one"""')
        for database in ("broken", "'o\\'dd \"one\"'"):
            herd.sql(TABLES, database=database)
        herd.sql("create table switch as select 0 as divisor",
                 "create function risky(n int) returns int immutable language sql as 'select n / divisor from public.switch'",
                 "update switch set divisor = 1", "create index on plain (public.risky(n))", "update switch set divisor = 0",
                 database="broken")
        herd.sql("alter database broken set default_transaction_read_only = on", "alter database broken set statement_timeout = 1")
        upgrade(herd, 17)
        said = trouble(herd, "upgrade", "is not finished")
        assert "division by zero" in said and '"broken"' in said and "ANALYZE public.plain" in said
        assert_prepared(herd, "'o\\'dd \"one\"'")
        herd.wait_healthy(120)
        kill(herd.stewards())
        herd.ctl("switchover", "--force")
        trouble(herd, "upgrade", "is not finished")
        herd.sql("alter database broken reset all")
        herd.sql("update switch set divisor = 1", database="broken")
        finished(herd)
        assert_prepared(herd, "broken")

        # It is done once: what users pin or leave without statistics afterwards stays so.
        herd.sql("create extension citext version '1.4'")
        herd.wait_healthy()
        herd.ctl("switchover", "--force")
        finished(herd)
        assert herd.sql("select extversion from pg_extension where extname = 'citext'") == "1.4"


@pytest.mark.long
def test_a_membership_that_the_spec_gave_before_the_upgrade_can_be_taken_back():
    with cluster(users={"watcher": {"roles": ["pg_monitor"]}, "other": {}}) as herd:
        def monitors():
            return herd.sql("select string_agg(rolname, ',' order by rolname) from pg_roles where rolname in ('watcher', 'other') "
                            "and pg_has_role(oid, 'pg_monitor', 'member')")
        wait_for("the membership", lambda: monitors() == "watcher")
        herd.sql("grant pg_monitor to other")
        upgrade(herd)
        finished(herd)
        assert monitors() == "other,watcher"
        herd.configure(pgherd__users__watcher__roles=[])
        wait_for("only the membership that was given by hand", lambda: monitors() == "other")


@pytest.mark.long
def test_an_index_that_is_built_concurrently_does_not_deadlock_with_the_stewards_analyze():
    with cluster() as herd:
        # ANALYZE fails at this expression, so the steward keeps coming back.
        herd.sql(TABLES, "create function same(n int) returns int immutable return n", "create index on plain (same(n))",
                 "create or replace function same(n int) returns int immutable return 1 / (n - n)")
        upgrade(herd)
        trouble(herd, "upgrade", "division by zero")
        with libpq.Connection(herd.dsn()) as writer, concurrent.futures.ThreadPoolExecutor() as pool:
            writer.value("begin; lock plain in row exclusive mode; select 1")
            built = pool.submit(herd.sql, "create index concurrently on plain (n)")
            try:
                wait_for("the steward to wait for the table", lambda: herd.sql(
                    "select 1 from pg_stat_activity where query like 'ANALYZE%' and wait_event_type = 'Lock'"), every=0.05)
                time.sleep(1.2)  # past the default deadlock_timeout, so that the next session to wait would be the victim
            finally:
                writer.close()
            built.result()


@pytest.mark.long
def test_a_spec_with_a_newer_version_is_trouble_and_one_with_the_former_version_a_hint():
    with cluster() as herd:
        def ask_for(major):
            config = herd.data().parent / "agent.yml"
            rest = re.sub(r"\n  postgres: \d+", "", config.read_text())
            config.write_text(rest.replace("\nsteward:", f"\nsteward:\n  postgres: {major}"))
        ask_for(18)
        trouble(herd, "upgrade", "the cluster runs 15: run `pgherd ctl upgrade --to 18`")
        assert herd.try_ctl("status").returncode != 0
        upgrade(herd)
        finished(herd)
        ask_for(15)
        wait_for("the hint", lambda: "set `postgres: 18`" in herd.duty("upgrade")["text"])
        assert finished(herd)["state"] == "well"


@pytest.mark.long
def test_the_poolers_greet_clients_with_the_new_version():
    with cluster(pooler=True) as herd:
        def greetings():
            first = herd.ports["member-1"]["pooler_port"]
            return [herd.psql(herd.dsn(more=f"port={port}"), r"\echo :SERVER_VERSION_NUM")[:2] for port in (first, first + 1)]
        wait_for("both poolers", lambda: greetings() == ["15", "15"])
        upgrade(herd)
        wait_for("the new greetings", lambda: greetings() == ["18", "18"])


@pytest.mark.long
def test_a_pgbackrest_that_is_too_old_for_an_upgrade_is_named_on_every_member(repository):
    with programs.using(pgbackrest="oldest"), cluster(members=2, backup=into(repository)) as herd:
        for name in herd.ports:
            herd.leader = lambda name=name: name
            obstacles = wait_for("the outlook", lambda: herd.duty().get("upgrade_to"))
            assert list(obstacles) == ["16", "17", "18", "19"] and "2.45 is too old for PostgreSQL 17" in obstacles["17"]
