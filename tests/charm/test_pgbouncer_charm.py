"""Canonical's pgbouncer-k8s between the charm and its own clients. $PGBOUNCER_CHARM names a checkout."""
import contextlib
import os
import subprocess

import pytest
from alone import Together
from canonical import Canonical

from herdtest import programs
from herdtest.waiting import wait_for

SOURCE = os.environ.get("PGBOUNCER_CHARM", "")
PACKAGES = ("ops-tracing", "lightkube==0.22.0", "pydantic==1.10.26", "psycopg[binary]==3.3.9", "jinja2==3.1.6", "cosl==1.10.2",
            "postgresql-charms-single-kernel==16.3.4", "poetry-core", "cryptography", "jsonschema")

pytestmark = pytest.mark.given("PGBOUNCER_CHARM")


class Client:
    def __init__(self, pooler, number, database, roles="", endpoint="database"):
        self.pooler, self.number, self.database = pooler, number, database
        asked = {"database": database, **({"extra-user-roles": roles} if roles else {})}
        answer = pooler.run({"do": "add_client", "id": number, "endpoint": endpoint, "bag": asked})
        self.warnings = [line for line in answer["warnings"] if not line.startswith(("DEPRECATION", "Invalid Grafana"))]
        assert "password" in answer["bag"], answer
        self.user, self.password = answer["bag"].get("username") or answer["bag"]["user"], answer["bag"]["password"]
        wait_for("PgBouncer to reload", lambda: self.sql("select 1") == "1", 20)

    def sql(self, statement, database=None):
        uri = f"postgresql://{self.user}:{self.password}@127.0.0.1:6432/{database or self.database}"
        done = subprocess.run(self.pooler.host.command(["psql", "-XAtqw", uri, "-c", statement]), capture_output=True, text=True,
                              timeout=60, check=False)
        return (done.stderr if done.returncode else done.stdout).strip()

    def leave(self):
        self.pooler.run({"do": "remove_client", "id": self.number})


@pytest.fixture(scope="module")
def charm():
    with contextlib.closing(Together(2)) as made:
        made.until("active units", made.is_active, 180)
        yield made


@pytest.fixture(scope="module")
def pooler(charm, tmp_path_factory):
    with (programs.using(pgbouncer="newest"),
          contextlib.closing(Canonical(charm, "pgbouncer-k8s", SOURCE, PACKAGES, tmp_path_factory.mktemp("pooler"))) as made):
        made.backend = made.relate("database:3", "pgbouncer-k8s", "backend-database", {})
        made.backend.wait_for("database_created")
        yield made


def test_a_client_is_served_without_a_wait_and_leaves_its_tables_to_the_next(pooler):
    first = Client(pooler, 10, "blog")
    assert first.warnings == []
    assert first.sql("create table posts as select 1 as id") == ""
    wait_for("the table on the standby", lambda: first.sql("select id, pg_is_in_recovery() from posts", "blog_readonly") == "1|t", 20)
    first.leave()
    assert "FATAL" in first.sql("select 1")
    assert Client(pooler, 11, "blog").sql("alter table posts add title text; select id from posts") == "1"


def test_clients_get_the_rights_that_they_ask_for(pooler):
    assert Client(pooler, 12, "shop").sql("create table orders as select 1") == ""
    reader = Client(pooler, 13, "shop", "charmed_read")
    assert reader.sql("table orders") == "1"
    assert "permission denied" in reader.sql("delete from orders")
    assert Client(pooler, 14, "shop", "charmed_dml").sql("update orders set \"?column?\" = 2; table orders") == "2"
    assert Client(pooler, 15, "maker", "createdb").sql("create database made") == ""
    assert "permission denied" in Client(pooler, 16, "other").sql("select 1", "shop")


def test_a_client_of_the_legacy_relation_is_served(pooler):
    legacy = Client(pooler, 17, "legacy", endpoint="db")
    assert legacy.warnings == []
    assert legacy.sql("create table t as select 1 as n; table t") == "1"


def test_a_client_works_after_a_switchover(charm, pooler):
    client = Client(pooler, 18, "moving")
    [standby] = charm.standbys()
    assert charm.juju.action(standby, "promote-to-primary", scope="unit")[1] is None
    charm.until("the other primary", lambda: charm.juju.status(standby) == ("active", "Primary") and charm.is_active())
    pooler.route()
    wait_for("a write", lambda: client.sql("create table t ()") == "", 60)


def test_its_superusers_go_with_the_relation_and_the_data_stays(charm, pooler):
    pooler.backend.leave()
    charm.until("both to be gone", lambda: charm.ask_primary("select count(*) from pg_roles where rolname ~ 'relation_id_3$'") == "0")
    charm.until("active units", charm.is_active)
    assert charm.ask_primary("select count(*) from pg_database where datname in ('blog', 'shop', 'made')") == "3"
