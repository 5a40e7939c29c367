"""Databases and users of the cluster document, on a cluster of `pgherd up`."""
import contextlib
import glob
import json
import os
import subprocess
import time

import pytest

from herdtest import paths
from herdtest.local import LocalHerd, pgherd
from herdtest.waiting import wait_for

# Made by PostgreSQL 15.
VERIFIER = ("SCRAM-SHA-256$4096:tjqtcMHbVqjQ+VmmTjt3pQ==$Aqd1oMBFCACVylBOFIlNj2EZaswyqnnkJ9dDqHzJWKU=:"
            "0HupKgimra8NjUPlOoVHqfZzKQ0pRKvoqDgc2PaUdzc=")
PASSWORD = "pencil"


class Herd(LocalHerd):
    def change(self, care=None, **others):
        """Merges a section `pgherd`, or others, into the configuration."""
        pgherd("ctl", "--dir", self.directory, "edit-config", "--quiet", "--force", "--apply", "-",
               text=json.dumps({"pgherd": care or {}, **others}))

    def leader(self):
        return next((name for name, row in self.members().items() if row["Role"] == "Leader" and row["State"] == "running"), None)

    def psql(self, sql, user="postgres", database="postgres", member=None, host="127.0.0.1"):
        """As the superuser over its passfile, as others with PASSWORD."""
        member = member or wait_for("a leader", self.leader)
        secret = {"PGPASSFILE": os.path.join(self.directory, "pgpass")} if user == "postgres" else {"PGPASSWORD": PASSWORD}
        port = str(self.ports[member]["port"])
        done = subprocess.run([paths.psql(), "-XAtqw", "-v", "ON_ERROR_STOP=1", "-h", host, "-p", port, "-U", user, "-d", database],
                              input=sql, capture_output=True, text=True, timeout=20, env={**os.environ, **secret})
        if done.returncode:
            raise ValueError(done.stderr.strip())
        return done.stdout.strip()

    def refused(self, *arguments, **options):
        """What is said to a statement that is refused; nothing if it is not."""
        try:
            self.psql(*arguments, **options)
        except ValueError as refusal:
            return str(refusal)
        return ""

    def users_in_place(self):
        """Those who can log in by now, as the steward beside the leader says."""
        return self.duty("accounts").get("users", [])

    def steward_log(self):
        """What the steward beside the leader says of its duty."""
        with open(os.path.join(self.directory, "log", f"{self.leader()}-steward.log"), errors="replace") as file:
            return file.read()


@pytest.fixture(scope="module")
def herd():
    with contextlib.closing(Herd()) as herd:
        herd.start("--members", "2")
        yield herd


SHOP = {"databases": {"shop": {"owner": "shop", "extensions": ["pg_trgm"]}},
        "users": {"shop": {"password": VERIFIER}, "clerk": {"password": VERIFIER, "writes": ["shop"]},
                  "report": {"password": VERIFIER, "reads": ["shop"], "roles": ["pg_monitor"]}}}


@pytest.fixture(scope="module")
def shop(herd):
    herd.change(SHOP)
    wait_for("the users to get in", lambda: herd.psql("select 1", "report", "shop"))
    wait_for("the extension", lambda: herd.psql("select count(*) from pg_extension where extname = 'pg_trgm'", database="shop") == "1")
    return herd


def test_a_database_and_its_user_are_there_within_seconds(herd):
    leader = wait_for("a leader", herd.leader)
    began = time.monotonic()
    herd.change({"databases": {"quick": {"owner": "quick"}}, "users": {"quick": {"password": VERIFIER}}})
    wait_for("the user to get in", lambda: herd.psql("select 1", "quick", "quick", member=leader), 10, every=0.02)
    print(f"at work after {time.monotonic() - began:.2f} s")


def test_rights_hold_for_tables_that_anybody_makes_later(shop):
    shop.psql("create table goods (id serial primary key, name text); insert into goods (name) values ('tea')", "shop", "shop")
    shop.psql("create schema extra; create table extra.notes (note text)", "shop", "shop")
    shop.psql("create table first_by_superuser (id int)", database="shop")
    wait_for("access to the superuser's first table", lambda: not shop.refused("table first_by_superuser", "report", "shop"), 20)
    shop.psql("create table by_superuser (id int)", database="shop")
    assert shop.psql("select name from goods", "report", "shop") == "tea"
    assert shop.psql("select count(*) from extra.notes; select count(*) from by_superuser", "report", "shop") == "0\n0"
    assert "permission denied" in shop.refused("insert into goods (name) values ('x')", "report", "shop")
    shop.psql("insert into goods (name) values ('salt'); insert into extra.notes values ('x'); update goods set name = 'pepper' where id = 2",
              "clerk", "shop")
    assert "permission denied" in shop.refused("create table mine (id int)", "clerk", "shop")


@pytest.mark.parametrize("name", ["alone", "with_reader"])
def test_an_owner_restores_its_own_dump(herd, name, tmp_path):
    def tool(*words):
        subprocess.run([*words, "-h", "127.0.0.1", "-p", str(herd.ports[herd.leader()]["port"]), "-U", name, "-d", name],
                       check=True, env={**os.environ, "PGPASSWORD": PASSWORD})

    extensions = ["pg_trgm"] if name == "with_reader" else ["pg_trgm", "pg_buffercache"]
    readers = {"guest": {"reads": [name]}} if name == "with_reader" else {}
    herd.change({"databases": {name: {"owner": name, "extensions": extensions}}, "users": {name: {"password": VERIFIER}, **readers}})
    wait_for("the database", lambda: name in herd.users_in_place())
    herd.psql("create table mine as select 1", name, name)
    if not readers:
        herd.psql("create table foreign_made as select 1", database=name)
        wait_for("access", lambda: not herd.refused("table foreign_made", name, name), 20)
    tool("pg_dump", "-Fc", "-f", tmp_path / "dump")
    herd.psql("drop table mine; drop table if exists foreign_made", database=name)
    tool("pg_restore", "--no-owner", "--single-transaction", *(["--clean", "--if-exists"] if readers else []), tmp_path / "dump")
    assert herd.psql("table mine", name, name) == "1"


def test_strangers_do_not_get_in(shop):
    shop.psql(f"create role stranger login password '{VERIFIER}'")
    assert "permission denied for database" in shop.refused("select 1", "stranger", "shop")
    assert shop.psql("select 1", "stranger", "postgres") == "1"


def test_a_user_with_places_gets_in_only_from_there_on_all_members(shop):
    shop.change({"users": {"clerk": {"from": ["127.0.0.2"]}}})
    for member in shop.ports:
        wait_for("others to be refused", lambda: "reject" in shop.refused("select 1", "clerk", "shop", member=member), 10)
        assert shop.psql("select 1", "report", "shop", member=member) == "1"
    shop.change({"users": {"clerk": {"from": ["127.0.0.0/8"]}}})
    for member in shop.ports:
        wait_for("the user to get in", lambda: shop.psql("select 1", "clerk", "shop", member=member), 10)


def test_rights_are_taken_back_and_what_people_have_given_is_not(shop):
    shop.psql("create role by_hand; grant by_hand to report")
    shop.change({"users": {"report": {"roles": None, "writes": ["shop"]}}})
    groups = "select string_agg(roleid::regrole::text, ' ' order by roleid::regrole::text) from pg_auth_members where member = 'report'::regrole"
    wait_for("the change", lambda: shop.psql(groups) == "by_hand pgherd_shop_reads pgherd_shop_writes")
    shop.change({"users": {"report": {"writes": None}}})
    wait_for("the change", lambda: shop.psql(groups) == "by_hand pgherd_shop_reads")


def test_a_change_during_a_switchover_is_made_by_the_next_leader(shop):
    before = shop.leader()
    shop.psql("create database by_hand; create table kept (id int)")
    with subprocess.Popen([paths.PGHERD, "ctl", "--dir", shop.directory, "switchover", "--force"], stdout=subprocess.DEVNULL) as switchover:
        shop.change({"databases": {"later": {"owner": "shop"}}, "users": {"later": {"password": VERIFIER, "reads": ["later"]}}})
        assert switchover.wait(60) == 0
    wait_for("the user to get in", lambda: shop.psql("select 1", "later", "later"), 30)
    assert shop.leader() != before
    assert shop.psql("select datname from pg_database where datname = 'by_hand'") == "by_hand"


def test_absent_removes_a_user_and_keeps_what_it_owns(shop):
    shop.change({"databases": {"old": {"owner": "former"}}, "users": {"former": {"password": VERIFIER}}})
    wait_for("the user to get in", lambda: shop.psql("select 1", "former", "old"))
    shop.psql("create schema yard; grant all on schema yard to former", database="old")
    shop.psql("create table yard.house (id int primary key); create table yard.door (house int references yard.house)", "former", "old")
    shop.psql("create function acts_as() returns text language sql security definer as 'select current_user::text'", "former", "old")
    shop.change({"databases": {"old": {"owner": "shop"}}, "users": {"former": {"absent": True}, "clerk": {"writes": ["shop", "old"]}}})
    wait_for("the user to go", lambda: shop.psql("select count(*) from pg_roles where rolname = 'former'") == "0")
    assert shop.psql("select acts_as()", "clerk", "old") == "pgherd_old_heirs", "nobody gets the superuser's rights"
    assert shop.psql("insert into yard.house values (1); insert into yard.door values (1) returning house", "clerk", "old") == "1"
    shop.psql("alter table yard.door add note text; drop table yard.door", "shop", "old")
    shop.change({"databases": {"old": {"owner": None, "absent": True}}, "users": {"clerk": {"writes": ["shop"]}}})
    wait_for("the database to go", lambda: shop.psql("select count(*) from pg_database where datname = 'old'") == "0")
    wait_for("its roles to go", lambda: shop.psql("select count(*) from pg_roles where rolname like 'pgherd_old%'") == "0")


def test_a_user_who_cannot_go_holds_nobody_up(shop):
    shop.change({"users": {"stuck": {"password": VERIFIER}}})
    wait_for("the user to get in", lambda: shop.psql("select 1", "stuck"))
    shop.psql("create database closed")
    shop.psql("create table hers (id int); alter table hers owner to stuck", database="closed")
    shop.psql("alter database closed allow_connections false")
    shop.change({"users": {"stuck": {"absent": True}, "next": {"password": VERIFIER}}})
    wait_for("the next user", lambda: "next" in shop.users_in_place())
    wait_for("the reason", lambda: 'database "closed" is not currently accepting connections' in shop.steward_log())
    shop.psql("alter database closed allow_connections true")
    wait_for("the user to go", lambda: shop.psql("select count(*) from pg_roles where rolname = 'stuck'") == "0")


def test_the_steward_works_also_where_sessions_only_read(shop):
    def sessions_only_read(setting):
        shop.change(postgresql={"parameters": {"default_transaction_read_only": setting}})
        wait_for("the setting", lambda: shop.psql("show default_transaction_read_only") == (setting or "off"))
    sessions_only_read("on")
    shop.change({"users": {"reader": {"password": VERIFIER}}})
    wait_for("the user to get in", lambda: shop.psql("select 1", "reader"))
    sessions_only_read(None)


def test_one_wish_that_cannot_be_fulfilled_does_not_hold_up_the_others(shop):
    shop.change({"databases": {"odd": {"extensions": ["no_such_extension"]}}, "users": {"odd": {"password": VERIFIER, "reads": ["odd"]}}})
    wait_for("the user to get in", lambda: shop.psql("select 1", "odd", "odd"))
    wait_for("the reason", lambda: "no_such_extension" in shop.steward_log())
    wait_for("the steward to say that the user is there", lambda: "odd" in shop.users_in_place())
    shop.change({"databases": {"odd": {"extensions": None}}})


def test_neither_passwords_nor_verifiers_are_in_any_log(shop):
    logs = [path for path in glob.glob(os.path.join(shop.directory, "**", "*.log*"), recursive=True) if os.path.isfile(path)]
    assert logs
    for path in logs:
        with open(path, errors="replace") as file:
            text = file.read()
        assert PASSWORD not in text and VERIFIER.split("$")[2] not in text, path
