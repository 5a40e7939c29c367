"""The libraries that sort text change under existing data.

A machine has one C library, so the tests change the version that PostgreSQL has recorded, which leaves the same state. ICU does change,
between Debian's PostgreSQL and the newest one."""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import urllib.request

import pytest

from herdtest import libpq, paths, programs
from herdtest.backed_up import folder
from herdtest.local import LocalHerd, kill
from herdtest.waiting import wait_for

ODD = "o'dd \"one\"\n\\! ü"
TABLES = """
create table words (id int primary key, word text, plain text collate "C", during int4range, document jsonb);
insert into words select n, md5(n::text), n, int4range(n, n + 1), to_jsonb(n::text) from generate_series(1, 100) n;
create unique index by_word on words (word);
create index "By ""expression" on words (length(lower(word)));
create index by_predicate on words (id) where word > 'a';
create index by_document on words (document);
alter table words add constraint no_twins exclude (word with =);
create index by_bytes on words (word text_pattern_ops);
create index by_plain on words (plain);
create index by_range on words using gist (during)"""
AFFECTED = {"by_word", 'By "expression', "by_predicate", "by_document", "no_twins"}


@pytest.fixture(scope="module")
def locales():
    with folder() as place:
        subprocess.run(["localedef", "--no-archive", "-i", "en_US", "-f", "UTF-8", place / "en_US.utf8"], check=True)
        (place / "locale").write_text("#!/bin/sh\necho C.utf8; echo en_US.utf8\n")
        (place / "locale").chmod(0o755)
        yield place


@pytest.fixture
def herd(locales, monkeypatch):
    """Its servers know the locale en_US.utf8, and initdb imports it: it asks the program `locale`, which ignores LOCPATH."""
    monkeypatch.setenv("LOCPATH", str(locales))
    monkeypatch.setenv("PATH", str(locales), prepend=os.pathsep)
    with contextlib.closing(LocalHerd()) as herd:
        yield herd


def told(herd, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{herd.ports[name]['rest_port']}/steward", timeout=5) as answer:
        return json.load(answer)["collations"]


def metrics(herd):
    return dict(re.findall(r"^pgherd_steward_collations_(\w+)\{.*\} (\d+)$", herd.get("metrics"), re.M))


def files_of_indexes(herd, database):
    query = "select json_object_agg(relname, relfilenode) from pg_class where relkind = 'i' and relnamespace = 'public'::regnamespace"
    return json.loads(herd.sql(query, database=database))


def make_database(herd, name):
    quoted = '"' + name.replace('"', '""') + '"'
    herd.sql(f"create database {quoted} template template0 locale 'en_US.utf8'")
    return "'" + name.replace("\\", "\\\\").replace("'", "\\'") + "'"


def pretend_an_older_library(herd, *databases):
    for database in databases:
        herd.sql("update pg_collation set collversion = '2.28' where collprovider = 'c' and collversion is not null", database=database)
    if int(herd.sql("show server_version_num")) >= 150000:
        herd.sql("update pg_database set datcollversion = '2.28' where datcollversion is not null")


def restart(herd):
    herd.stop()
    herd.start(herd.document)
    herd.wait_healthy()


def wait_for_the_complaint(herd):
    return wait_for("the complaint", lambda: (duty := herd.duty("collations"))["state"] == "failing" and duty["script"] and duty)


def repair(herd, duty):
    subprocess.run([paths.psql(), "-Xq", "-f", duty["script"], herd.dsn(members=[herd.leader()])], check=True)
    wait_for("the end of the complaint", lambda: all(told(herd, name)["text"] == "" for name in herd.ports), 120)
    assert metrics(herd) == {"changed": "0", "indexes": "0"} and not os.path.exists(duty["script"])


def check_a_changed_c_library(herd):
    herd.begin(members=2)
    databases = [make_database(herd, name) for name in (ODD, "shop")]
    for database in databases:
        herd.sql(TABLES, database=database)
    herd.sql(TABLES)  # C.UTF-8 has no version
    before = files_of_indexes(herd, databases[0])
    pretend_an_older_library(herd, *databases)
    restart(herd)

    duty = wait_for_the_complaint(herd)
    assert metrics(herd) == {"changed": "2", "indexes": str(2 * len(AFFECTED))}
    status = herd.try_ctl("status")
    assert status.returncode == 1 and 'database "shop" (the default from 2.28 to 2.' in status.stdout and "public.by_word" in status.stdout
    standby = next(name for name in herd.ports if name != herd.leader())
    wait_for("the standby's complaint", lambda: "public.by_word" in told(herd, standby)["text"])
    assert "script" not in told(herd, standby)

    repair(herd, duty)
    assert {name for name, file in files_of_indexes(herd, databases[0]).items() if before[name] != file} == AFFECTED


def test_a_changed_c_library_is_a_complaint_until_the_indexes_are_rebuilt(herd):
    check_a_changed_c_library(herd)


@pytest.mark.long
@pytest.mark.programs(postgres=(14, "newest"))
def test_so_it_is_on_the_oldest_and_the_newest_version(herd):
    check_a_changed_c_library(herd)


@pytest.mark.long
def test_a_database_that_cannot_be_read_hides_no_other(herd):
    herd.begin()
    wait_for("the first look", lambda: herd.duty("collations")["databases"])
    for name in ("busy", "shop"):
        herd.sql(TABLES, database=make_database(herd, name))
    pretend_an_older_library(herd, "busy", "shop")
    with libpq.Connection(herd.dsn(more="dbname=busy")) as session:
        session.value("begin; lock pg_catalog.pg_range; select 1")  # The owner's VACUUM FULL takes this lock.
        kill(herd.stewards())
        text = wait_for_the_complaint(herd)["text"]
        assert 'in database "shop"' in text and 'Could not check collation versions in "busy"' in text
    wait_for("the other one", lambda: 'in database "busy"' in herd.duty("collations")["text"])


def upgrade_to_the_newest(herd):
    wait_for("a look at the old version", lambda: herd.duty("collations")["databases"])
    herd.ctl("upgrade", "--to", programs.version("postgres", "newest"), "--postgres-bin", programs.postgres_bin("newest"), "--force")


@pytest.mark.long
@pytest.mark.programs(postgres=programs.UPGRADABLE)
def test_a_major_upgrade_to_another_icu_is_noticed(herd):
    herd.begin(members=2)
    herd.sql('create table words (word text collate "en-x-icu" primary key)')
    was = herd.sql("select collversion from pg_collation where collname = 'en-x-icu'")
    upgrade_to_the_newest(herd)
    duty = wait_for_the_complaint(herd)
    assert f'pg_catalog."en-x-icu" from {was} to ' in duty["text"] and "public.words_pkey" in duty["text"]
    repair(herd, duty)


@pytest.mark.long
@pytest.mark.programs(postgres=14)
def test_a_major_upgrade_from_14_does_not_end_the_complaint(herd):
    herd.begin()
    herd.sql(TABLES, database=make_database(herd, "shop"))
    pretend_an_older_library(herd, "shop")
    restart(herd)
    wait_for_the_complaint(herd)
    upgrade_to_the_newest(herd)
    wait_for("the former version", lambda: herd.sql("select datcollversion from pg_database where datname = 'shop'") == "2.28")
    wait_for("the new script", lambda: "ALTER DATABASE" in pathlib.Path(herd.duty("collations")["script"]).read_text())
    repair(herd, wait_for_the_complaint(herd))
