"""Canonical's postgresql-test-app as a client of the charm. $TEST_APP_CHARM names a checkout."""
import contextlib
import json
import os
import signal

import pytest
from alone import Together
from canonical import Canonical

from herdtest import processes

SOURCE = os.environ.get("TEST_APP_CHARM", "")
DATABASE = "postgresql_test_app_database"

pytestmark = pytest.mark.given("TEST_APP_CHARM")


class Application(Canonical):
    def action(self, name, **parameters):
        return self.run({"do": "action", "name": name, "parameters": parameters})

    def sql(self, query, relation="database", dbname=DATABASE, readonly=False):
        return self.action("run-sql", **{"relation-name": relation, "dbname": dbname, "query": query, "readonly": readonly})


@pytest.fixture(scope="module")
def charm():
    with contextlib.closing(Together(3)) as made:
        made.until("active units", made.is_active, 180)
        yield made


@pytest.fixture(scope="module")
def application(charm, tmp_path_factory):
    with contextlib.closing(Application(charm, "postgresql-test-app", SOURCE, (), tmp_path_factory.mktemp("application"))) as made:
        made.relate("database:3", "postgresql-test-app", "database", {}).wait_for("database_created")
        yield made
        made.action("stop-continuous-writes")


def test_its_other_relations_are_served(application):
    for number, endpoint in enumerate(("second-database", "multiple-database-clusters", "aliased-multiple-database-clusters"), 4):
        application.relate(f"database:{number}", "postgresql-test-app", endpoint, {}).wait_for("database_created")
    second = "postgresql_test_app_second_database"
    assert application.sql("select current_database()", "second-database", second) == {"results": json.dumps([[second]])}


def test_it_runs_sql_also_with_tls(application):
    application.sql("create table t as select 1")
    assert application.sql("table t") == {"results": "[[1]]"}
    assert application.action("test-tls", **{"relation-name": "database", "dbname": DATABASE, "readonly": False}) == {"results": "True"}


def test_its_writes_continue_through_a_failover(charm, application):
    def count():
        return application.action("show-continuous-writes")["writes"]
    assert application.action("start-continuous-writes") == {"result": "True"}
    charm.until("some writes", lambda: count() > 20)
    former = charm.primary()
    container = charm.containers[former]
    for pid in processes.descendants(container.pebble.pid):
        processes.send(pid, signal.SIGKILL)
    others = set(charm.containers) - {former}
    charm.until("another primary", lambda: ("active", "Primary") in map(charm.juju.status, others))
    charm.until("active units", charm.is_active, 120)
    application.route()
    before = count()
    charm.until("more writes", lambda: count() > before + 20)
    last = application.action("stop-continuous-writes")["writes"]
    assert application.sql("select count(*), max(number) from continuous_writes") == {"results": json.dumps([[last, last]])}
