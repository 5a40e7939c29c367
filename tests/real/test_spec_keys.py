"""The keys that manifests of other operators need: locales, SQL after creation, role attributes, own metrics, strict commits."""
import urllib.request

import pytest

from herdtest import backed_up, soaks
from herdtest.waiting import wait_for

pytestmark = pytest.mark.programs(postgres=soaks.versions("newest"))


def apply(herd, **document):
    herd.write_document(**document)
    herd.try_ctl("apply", "--force", herd.document)


def test_a_database_gets_its_locale_and_a_later_change_is_reported():
    databases = {"chat": {"encoding": "iso88591", "locale": "C"}, "words": {"icu_locale": "de-DE"}}
    with backed_up.cluster(databases=databases) as herd:
        herd.wait_report("accounts", "2 databases")
        assert herd.sql("select pg_encoding_to_char(encoding), datcollate from pg_database where datname = 'chat'") == "LATIN1|C"
        assert herd.sql("select min(word) from unnest('{Z,ä}'::text[]) word", database="words") == "ä"
        apply(herd, databases={**databases, "chat": {"locale": "C.UTF-8"}, "new": {"locale": "xx_YY"}})
        herd.wait_report("accounts", 'the locale of database "chat" is "C" and cannot be changed')
        herd.wait_report("accounts", "xx_YY")


def test_init_sql_runs_once_and_a_failed_attempt_leaves_nothing():
    def spec(*more):
        first = "set role shop;\ncreate table kinds (name citext); -- the extension is there"
        return {"databases": {"shop": {"owner": "shop", "extensions": ["citext"], "init_sql": [first, *more]}},
                "users": {"shop": {}, "reader": {"reads": ["shop"]}}}

    with backed_up.cluster() as herd:
        apply(herd, **spec("insert into missing values (1)"))
        herd.wait_report("accounts", 'cannot run init_sql in database "shop"')
        assert herd.sql("select to_regclass('kinds')", database="shop") == ""
        assert "shop" not in herd.duty("accounts")["users"]
        apply(herd, **spec("commit", "insert into missing values (1)"))
        herd.wait_report("accounts", "transaction commands")
        assert herd.sql("select to_regclass('kinds')", database="shop") == ""
        apply(herd, **spec("insert into kinds values ('first')"))
        herd.wait_report("accounts", "1 database, 2 users")
        apply(herd, **{**spec("insert into kinds values ('second')"), "users": {"shop": {}, "reader": {"reads": ["shop"]}, "third": {}}})
        herd.wait_report("accounts", "1 database, 3 users")
        assert herd.sql("set role reader; select string_agg(name, ' ') from kinds", database="shop") == "first"
        assert herd.sql("select tableowner from pg_tables where tablename = 'kinds'", database="shop") == "shop"


def test_work_that_a_newer_spec_has_cut_short_is_not_reported_as_done():
    with backed_up.cluster() as herd:
        with herd.session() as blocker:
            blocker.command("begin; lock table pg_database in share mode")
            apply(herd, databases={"shop": {"init_sql": ["select missing"]}})
            wait_for("CREATE DATABASE", lambda: herd.sql("select count(*) > 0 from pg_locks where not granted") == "t")
            apply(herd, databases={"shop": {"init_sql": ["create table late as select 1 as n from pg_sleep(2)"]}}, gateway=False)
            wait_for("that the steward has the new spec", lambda: not herd.gateways())
        herd.wait_report("accounts", "1 database")
        assert herd.sql("table late", database="shop") == "1"


def test_role_attributes_follow_the_spec():
    def users(**attributes):
        return {"staff": {"login": False}, "api": {"roles": ["staff"], **attributes}}

    def shows(expected):
        query = "select rolinherit, rolbypassrls, pg_has_role(oid, 'staff', 'usage') from pg_roles where rolname = 'api'"
        wait_for(expected, lambda: herd.sql(query) == expected)

    with backed_up.cluster(users=users(inherit=False, rights=["bypassrls"])) as herd:
        shows("f|t|f")
        assert herd.sql("select rolcanlogin from pg_roles where rolname = 'staff'") == "f"
        apply(herd, users=users())
        shows("f|f|f")
        apply(herd, users=users(inherit=True))
        shows("t|f|t")
        apply(herd, users=users(inherit=False))
        shows("f|f|f")


def test_own_queries_become_metrics_and_one_that_fails_spoils_no_other():
    queries = {
        "orders": {"database": "shop", "labels": ["state"], "counters": ["total"], "help": "Orders",
                   "sql": "select state, count(*) as total, max(price) as dearest\nfrom orders group by state; "},
        "broken": {"sql": "select nothing"},
        "twice": {"sql": "select generate_series(1, 2) as n"},
        "writes": {"database": "shop", "sql": "select nextval('numbers') as n"}}
    setup = ["create table orders (state text, price int); insert into orders values ('new', 3), ('new', 5), (E'a\"\\n', 1)",
             "create sequence numbers; grant select on orders to public; grant usage on numbers to public"]

    def scrape():
        with urllib.request.urlopen(f"http://127.0.0.1:{herd.ports['member-1']['metrics_port']}/metrics", timeout=20) as answer:
            return answer.read().decode().splitlines()

    with backed_up.cluster(databases={"shop": {"init_sql": setup}}, monitoring={"queries": queries}) as herd:
        lines = wait_for("the query's metrics", lambda: 'pg_query_orders_total{state="new"} 2' in (found := scrape()) and found, 60)
        assert {"# TYPE pg_query_orders_total counter", "# TYPE pg_query_orders_dearest gauge", 'pg_query_orders_dearest{state="new"} 5',
                'pg_query_orders_total{state="a\\"\\n"} 1', "pg_exporter_last_scrape_error 0"} <= set(lines)
        assert [line for line in lines if line.startswith("pg_exporter_query_success")] == [
            f'pg_exporter_query_success{{query="{name}"}} {int(name == "orders")}' for name in sorted(queries)]
        herd.wait_report("metrics", 'query broken failed')
        apply(herd, databases={"shop": {}}, monitoring={"queries": {"broken": {"sql": "select 7 as n"}}})
        wait_for("the corrected query", lambda: "pg_query_broken_n 7" in scrape(), 60)
