"""Whatever the owner of a database does with ordinary rights, the steward serves the others, and enters no database without cause."""
import pathlib

import pytest

from herdtest import libpq, programs
from herdtest.tenants import cluster
from herdtest.waiting import wait_for

# What release 0.1 kept in each database.
FUNCTION = """create schema pgherd;
create function pgherd.login(wanted text) returns table (name name, password text) language sql stable security definer
as 'select rolname, rolpassword from pg_catalog.pg_authid where rolname = wanted and rolcanlogin';"""
PROTECTION = """revoke all on function pgherd.login from public; grant usage on schema pgherd to pgherd_pooler;
grant execute on function pgherd.login to pgherd_pooler"""


@pytest.fixture(scope="module")
def herd():
    databases = {name: {"owner": "shop"} for name in ("busy", "quiet", "shop")}
    with cluster(databases=databases, users={"shop": {}, "report": {"reads": ["quiet", "shop"]}},
                 parameters={"log_connections": "on"}) as herd:
        yield herd.wait_served("shop", "shop")


def add_user(herd, name, **wish):
    herd.configure(**{f"pgherd__users__{name}": {"connections": 5, **wish}})
    wait_for(f"the user {name}", lambda: name in herd.duty("accounts")["users"])


def test_users_cannot_occupy_the_template(herd):
    with pytest.raises(ValueError, match="permission denied"):
        herd.psql(herd.direct("report", "template1"), "select 1")


def test_one_more_user_takes_no_session_in_any_database(herd):
    def sessions():
        log = pathlib.Path(herd.directory, herd.leader(), f"postgresql-{herd.leader()}.log").read_text()
        return log.count("database=quiet application_name=pgherd steward")
    wait_for("the look at the collations", lambda: herd.duty("collations")["databases"])
    before = wait_for("the first visit", sessions)
    add_user(herd, "clerk", writes=["shop"])
    add_user(herd, "second_clerk", reads=["quiet"])
    assert sessions() == before


def test_tables_of_a_user_who_may_create_through_another_role_are_covered(herd):
    add_user(herd, "deputy", roles=["shop"])
    covered = "select count(*) from pg_default_acl where defaclrole = 'deputy'::regrole"
    wait_for("its default privileges", lambda: herd.sql(covered, database="shop") != "0")
    herd.sql("set role deputy; create table notes as select 1 id", database="shop")
    assert herd.psql(herd.direct("report", "shop"), "table notes") == "1"


def test_a_database_that_its_owner_has_locked_holds_up_no_other(herd):
    with libpq.Connection(herd.direct("postgres", "busy")) as session:
        session.value("begin; lock pg_catalog.pg_default_acl; select 1")  # The owner's VACUUM FULL takes this lock.
        herd.sql("create table recent ()", database="shop")  # The steward has to return to it, too.
        herd.configure(pgherd__databases__busy__extensions=["pg_trgm"], pgherd__databases__later={"owner": "shop"},
                       pgherd__users__late={"reads": ["later"]})
        wait_for("the other database", lambda: "late" in herd.duty("accounts")["users"])
        wait_for("the report", lambda: '"busy"' in herd.duty("accounts")["text"])
    wait_for("the extension", lambda: herd.sql("select count(*) from pg_extension where extname = 'pg_trgm'", database="busy") == "1", 90)


def test_the_function_of_an_old_dump_is_removed_if_all_may_call_it(herd):
    herd.sql("create database unlisted")
    herd.sql(FUNCTION, database="unlisted")
    wait_for("its end", lambda: herd.sql("select to_regproc('pgherd.login')", database="unlisted") == "", 180, every=1)


@pytest.mark.programs(pgbouncer=programs.ENDS)
def test_the_function_of_an_earlier_release_goes_when_its_last_pooler_has():
    with cluster(databases={"shop": {"owner": "shop"}}, users={"shop": {}}) as herd:
        herd.wait_served("shop", "shop")
        herd.sql("create role pgherd_pooler_test login password 'x'")
        with libpq.Connection(herd.direct("pgherd_pooler_test", "postgres", "password=x application_name='pgherd pooler member-2'")):
            for database in ("postgres", "shop", "template1"):
                herd.sql(FUNCTION + PROTECTION, database=database)
            herd.configure(postgresql__parameters__work_mem="5MB")
            wait_for("a look", lambda: "member-2" in herd.duty("pooler_login")["text"])
        for database in ("postgres", "shop", "template1"):
            wait_for(database, lambda database=database: herd.sql("select to_regnamespace('pgherd')", database=database) == "", 120)
        herd.wait_served("shop", "shop")


@pytest.mark.programs(postgres="newest")
def test_whoever_has_created_a_role_gets_its_rights_when_the_document_says_so():
    with cluster(pooler=False, users={"boss": {"rights": ["createrole"]}}) as herd:
        wait_for("the role", lambda: herd.psql(herd.direct("boss", "postgres"), "create role auditors; select 1"))
        assert herd.sql("select pg_has_role('boss', 'auditors', 'usage')") == "f"
        herd.configure(pgherd__users__boss__roles=["auditors"])
        wait_for("its rights", lambda: herd.sql("select pg_has_role('boss', 'auditors', 'usage')") == "t", 30)
