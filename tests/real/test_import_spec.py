"""An import into a cluster whose spec has databases and users of its own."""
import contextlib

import pytest

from herdtest import backed_up, paths
from herdtest.imports import SMALL, Source, check, differences, import_words, refusal, superuser_import
from herdtest.waiting import wait_for

DATABASES = {"shop": {"owner": "app"}, "payroll": {}}
USERS = {"app": {}, "analyst": {"reads": ["shop"]}, "auditors": {"login": False, "reads": ["payroll"]},
         "intern": {"roles": ["auditors"]}}


@pytest.fixture
def sides():
    with contextlib.closing(Source(paths.postgres_bin())) as source, backed_up.cluster(databases=DATABASES, users=USERS) as herd:
        source.create(*SMALL)
        herd.wait_report("accounts", "2 databases")
        yield source, herd


def test_nobody_reaches_another_database_before_that_is_accepted(sides):
    source, herd = sides
    source.sql("create role auditors role reader", "alter role auditors set search_path = public", "grant pg_write_all_data to reader",
               "create role pgherd_shop_reads role reader", "grant select on log to pgherd_shop_reads",
               "grant pg_read_all_data to admin", "create role pgherd_steward", "create role analyst login",
               "grant pgherd_shop_reads to pgherd_steward with admin option",
               "grant pgherd_shop_reads to analyst granted by pgherd_steward")
    gains = {"membership of reader in auditors", "membership of reader in pg_write_all_data", "setting search_path of role auditors",
             "membership of intern in auditors"}
    assert differences(refusal(herd, *import_words(source, "--check"))) == gains
    assert "role pgherd_shop_reads" in check(source, herd, "--database", "shop=store")
    said = herd.ctl(*import_words(source, *(word for name in gains for word in ("--accept", name))))
    assert "not imported: admin in pg_read_all_data, analyst in pgherd_shop_reads" in said
    groups = "select roleid::regrole::text from pg_auth_members where member = 'reader'::regrole order by 1"
    assert herd.sql(groups).split() == ["pgherd_shop_reads", "readers"]
    herd.ctl("import", "--cutover", "--force")
    assert herd.sql(groups).split() == ["auditors", "pg_write_all_data", "pgherd_shop_reads", "readers"]
    grantor = "select grantor::regrole from pg_auth_members where member = 'analyst'::regrole and roleid = 'pgherd_shop_reads'::regrole"
    assert wait_for("the analyst's membership", lambda: herd.sql(grantor)) == "pgherd_steward"


def cancel_without_source(source, herd):
    """Returns once the accounts duty has given the empty database its privileges again."""
    source.control("stop", "-m", "immediate")
    herd.ctl("cancel")
    defaults = "select count(*) from pg_default_acl where defaclrole = 'admin'::regrole"
    wait_for("default privileges for the importing role", lambda: herd.sql(defaults, database="shop") != "0")


def test_a_cancelled_import_leaves_no_role_behind(sides):
    source, herd = sides
    herd.ctl(*import_words(source))
    cancel_without_source(source, herd)
    source.control("start")
    wait_for("the importing role to be dropped", lambda: herd.sql("select to_regrole('admin')") == "", 30)


def test_the_spec_applies_to_a_copy_that_is_opened_after_a_cancellation(sides):
    source, herd = sides
    superuser_import(source, herd)
    cancel_without_source(source, herd)
    herd.ctl("import", "--cutover", "--without-source", "--force")
    source.control("start")
    may_read = "select has_table_privilege('analyst', 'notes', 'select')"
    wait_for("the analyst's privileges", lambda: herd.sql(may_read, database="shop") == "t")
