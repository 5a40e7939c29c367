"""One import under writes suffers a fault at each of its steps. The link holds a statement of the step meanwhile, and delivers it
afterwards, as a slow network could. The faults take turns; in the long form, each has an import of its own as well."""
import contextlib
import itertools
import json
import pathlib
import re

import pytest

from herdtest import backed_up, imports, paths, soaks
from herdtest.imports import Link, Source, app_dsn, application, import_words
from herdtest.local import kill
from herdtest.waiting import wait_for

# Words of a statement, and how many with these words come before it.
COPYING = (("pg_database_size", 0), ("pg_create_logical_replication_slot", 0), ("REPLICA IDENTITY FULL", 1), ("TO STDOUT", 3),
           ("pg_replication_slot_advance", 0), ("AS bucket", 2))
CUTTING_OVER = (("ALLOW_CONNECTIONS false", 0), ("ALLOW_CONNECTIONS false", 1), ("is prepared", 0), ("lo_get", 2), ("is prepared", 1))
OPENED = ("DROP PUBLICATION", 0)


@pytest.fixture
def cluster():
    with backed_up.cluster(members=3) as herd:
        herd.configure(primary_start_timeout=0)
        yield herd
        print(herd.ctl("logs", "-s", "steward", "-n", "25"))


@pytest.fixture
def link():
    with contextlib.closing(Source(paths.postgres_bin())) as source, contextlib.closing(Link(source)) as relay:
        source.create_shop()
        yield relay


def kill_steward(herd, _):
    former = herd.stewards()
    kill(former)
    wait_for("new stewards", lambda: len(set(herd.stewards()) - set(former)) == 3)


def cut_link(herd, link):
    with link.cut():
        wait_for("a refused or failing import",
                 lambda: herd.duty("import")["state"] == "failing" or operations(herd, "import")[-1]["State"] == "failed")


def restart_source(_, link):
    link.source.control("restart", "-m", "immediate")


def fail_over(herd, _):
    leader = herd.wait_healthy()
    wait_for("a quorum of two", lambda: [row["Role"] for row in herd.members().values()].count("Quorum Standby") == 2)
    kill([herd.postmaster(leader)])
    wait_for("another leader", lambda: any(row["Role"] == "Leader" and name != leader for name, row in herd.members().items()))


def operations(herd, kind):
    return [row for row in json.loads(herd.ctl("operations", "-f", "json")) if row["Kind"] == kind]


def flush_standbys(herd):
    """Otherwise PostgreSQL may promote one without the page of the new unlogged sequence, and no dump could be made."""
    herd.wait_healthy()
    position = herd.sql("checkpoint", "select pg_current_wal_flush_lsn()")
    wait_for("the replay", lambda: herd.sql(f"select count(*) from pg_stat_replication where replay_lsn >= '{position}'") == "2")
    for name in herd.ports:
        herd.psql(herd.dsn(members=[name]), "checkpoint")


def strike(herd, link, fault, step, command):
    """Kills the command, too."""
    with link.holding(*step) as reached:
        client = herd.begin_ctl(*command)
        try:
            reached()
        finally:
            client.kill()
            print(step, client.communicate()[0].splitlines()[-2:])
        fault(herd, link)


FAULTS = [fail_over, kill_steward, restart_source, cut_link]


@pytest.mark.parametrize("faults", [FAULTS, *([fault] for fault in FAULTS if soaks.LONG)],
                         ids=lambda faults: ",".join(fault.__name__ for fault in faults))
def test_a_fault_at_each_step_loses_nothing(cluster, link, faults):
    herd, source, turns = cluster, link.source, itertools.cycle(faults)
    writer = herd.writes(app_dsn(source.port, *(member["port"] for member in herd.ports.values())), patience="2s")
    words = import_words(source, user="postgres", port=link.port)
    with application(source) as errors, imports.never_both_open(source, herd):
        for step in COPYING:
            strike(herd, link, next(turns), step, words)
        herd.ctl("import")
        next(turns)(herd, link)
        for step in CUTTING_OVER:
            herd.ctl("import")
            strike(herd, link, next(turns), step, ("import", "--cutover", "--force"))
            wait_for("the cut-over to fail", lambda: [row["State"] for row in operations(herd, "cutover")] == ["failed"])
            writer.wait_for_a_write()
            assert source.databases()["shop"]
        herd.ctl("import")
        flush_standbys(herd)
        strike(herd, link, last := next(turns), OPENED, ("import", "--cutover", "--force"))
        wait_for("the end of the import", lambda: operations(herd, "import")[-1]["State"] == "done" and not source.slots())
        writer.wait_for_a_write()
    report = writer.finish()
    assert (report["lost"], report["duplicated"], errors) == (0, 0, [])
    remove_publications_as_advised(source, herd)
    # The last fault came after the cut-over. A crash empties unlogged tables, and advances the sequences that were in use.
    crashed = last in (restart_source, fail_over)
    if crashed:
        source.sql("truncate sessions")
        herd.sql("truncate sessions", database="shop")
        assert herd.sql("select nextval('orders_id_seq') > max(id) from orders", database="shop") == "t"
    imports.assert_same_contents(source, herd, but=("SELECT pg_catalog.setval",) if crashed else ())


def remove_publications_as_advised(source, herd):
    source.reopen()
    duty = herd.duty("import")
    if any("still has the import's publications" in finding["text"] for finding in duty["orders"][duty["import"]["id"]]["findings"]):
        guide = pathlib.Path(paths.ROOT, "docs/install/import.md").read_text()
        source.sql(re.search(r"```sql\n(SELECT pg_drop_replication_slot.*?)```", guide, re.DOTALL)[1])


def test_a_standby_that_already_has_a_new_replication_password_continues_the_import():
    with contextlib.closing(Source(paths.postgres_bin())) as source, backed_up.cluster(members=2) as herd:
        def change_password(member):
            file = pathlib.Path(herd.directory, member, "agent.yml")
            file.write_text(file.read_text().replace(pathlib.Path(herd.directory, "replication.password").read_text().strip(), "another"))
            herd.ctl("reload", member, "--force")
        source.create(*imports.SMALL)
        herd.ctl(*import_words(source))
        leader = herd.wait_healthy()
        standby, = set(herd.ports) - {leader}
        change_password(standby)
        herd.ctl("switchover", "--candidate", standby, "--force")
        change_password(leader)
        source.sql("insert into log default values")
        rows = source.sql("select count(*) from log")
        wait_for("the row", lambda: herd.sql("select count(*) from log", database=imports.staging(herd)) == rows, 60)
