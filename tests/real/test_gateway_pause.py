"""What the gateways do before the pause of a switchover, and that one session does not hold up the others."""
import concurrent.futures
import contextlib
import json
import pathlib
import signal
import socket
import time

import pytest

from herdtest import processes, wire
from herdtest.gateways import cluster
from herdtest.waiting import meanwhile, wait_for


@pytest.fixture(scope="module")
def herd():
    # No stop below ends a transaction, however busy the machine is.
    with cluster(members=3, gateway={"drain": "30s"}) as herd:
        yield herd


@pytest.fixture
def sessions(herd):
    with contextlib.ExitStack() as stack:
        yield lambda *member: stack.enter_context(herd.session(*member))


@contextlib.contextmanager
def held_up_switchover(herd, sessions):
    """It is prepared, and waits for a transaction on another gateway until the block ends. Gives the successor."""
    leader, report = herd.wait_for_voters(), sessions("member-2")
    report.run("begin")
    with concurrent.futures.ThreadPoolExecutor() as threads:
        switchover = threads.submit(herd.ctl, "switchover", "--force")
        try:
            yield wait_for("a spare session", lambda: next((name for name in herd.ports if name != leader and spares(herd, name)), None))
        finally:
            report.run("commit")
        switchover.result()
    assert report.value("select 1") == "1"


def spares(herd, member):
    return herd.psql(f"{herd.dsn()} host=127.0.0.1 port={herd.port(member, 'port')}",
                     "select pid from pg_stat_activity where usename = 'app' and state = 'idle' and application_name <> 'reader'").split()


def test_sessions_are_served_beside_a_long_transaction_and_continue_on_their_spare(herd, sessions):
    client = sessions()
    client.run("set app.tenant = 'before'; listen jobs")
    client.rows(wire.parse("changed", "select 'old'"), wire.parse("closed", "select"), wire.SYNC)
    with held_up_switchover(herd, sessions) as successor:
        prepared = spares(herd, successor)
        client.run("deallocate changed; deallocate closed")
        client.rows(wire.parse("changed", "select 42"), wire.SYNC)
        time.sleep(0.3)  # for the spare to follow
        client.run("set app.tenant = 'after'")
    assert (herd.leader(), [client.value("select pg_backend_pid()")]) == (successor, prepared)
    assert client.run("select current_setting('app.tenant'), statement from pg_prepared_statements") == [("after", "select 42")]
    client.run("notify jobs")
    assert client.notifications == [("jobs", "", True)]


def test_what_happens_after_a_session_was_prepared_counts(herd, sessions):
    sessions().run("create table altered (a int); create table notes (note text)")
    idle, leaver = sessions(), sessions()
    idle.rows(wire.parse("all", "table altered"), wire.SYNC)
    with held_up_switchover(herd, sessions) as successor:
        wait_for("all spares", lambda: len(spares(herd, successor)) == 3)
        herd.sql("set role app; create unlogged table late as select 1; alter table altered add b int", database="app")
        herd.configure(postgresql__parameters__work_mem="77MB", postgresql__parameters__statement_timeout="77s")
        wait_for("the reload", lambda: herd.psql(f"{herd.dsn()} host=127.0.0.1 port={herd.port(successor, 'port')}",
                                                 "show work_mem") == "77MB")
        for pid in spares(herd, successor):
            processes.send(int(pid), signal.SIGTERM)
        leaver.send(wire.query("insert into notes values ('a')"), wire.query("insert into notes values ('b')"))
        leaver.socket.shutdown(socket.SHUT_WR)
        wait_for("both rows", lambda: herd.sql("select count(*) from notes", database="app") == "2", 10)
    changed = idle.run("select setting, source from pg_settings where name in ('work_mem', 'statement_timeout') order by name")
    assert changed == [("77000", "configuration file"), ("78848", "configuration file")]
    with pytest.raises(wire.ServerError, match="57P01.*unlogged"):
        idle.run("table late")
    herd.sql("drop table late", database="app")


def test_a_reader_whose_table_is_locked_puts_off_a_move_that_can_wait(herd, sessions):
    sessions().run("create table locked ()")
    herd.wait_for_voters()
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(herd.session(kind="standby_gateway_port", application_name="reader")) for _ in range(2)]
        for reader in readers:
            wait_for("the table", lambda reader=reader: reader.value("select to_regclass('locked') is not null") == "t")
            reader.rows(*(wire.parse(f"s{number}", "table locked") for number in range(1200)), wire.SYNC)
        migration = stack.enter_context(herd.session(herd.leader(), "port"))
        migration.run("begin; lock table locked")
        herd.sql("checkpoint")  # so that the standbys get the lock
        for reader in readers:
            wait_for("the lock", lambda reader=reader: reader.run("select from pg_locks where mode = 'AccessExclusiveLock'"))
        sessions()
        with held_up_switchover(herd, sessions):
            assert [reader.value("select 1") for reader in readers] == ["1", "1"]


def test_a_session_moves_although_its_spare_has_been_ended(herd, sessions):
    client = sessions()
    client.run("set app.tenant = 'kept'")
    with held_up_switchover(herd, sessions) as successor:
        for pid in spares(herd, successor):
            processes.send(int(pid), signal.SIGTERM)
    assert client.value("show app.tenant") == "kept"


def test_a_switchover_that_is_called_off_leaves_no_spare(herd, sessions):
    client, leader = sessions(), herd.wait_for_voters()
    backend = client.value("select pg_backend_pid()")
    with pytest.raises(Exception, match="paused"), held_up_switchover(herd, sessions) as successor:
        herd.ctl("pause")
        wait_for("no spare", lambda: not spares(herd, successor))
    herd.ctl("resume")
    assert (herd.leader(), client.value("select pg_backend_pid()")) == (leader, backend)


def test_a_transaction_that_needs_a_second_connection_is_not_ended(herd, sessions):
    def work(ended):
        while not ended.is_set():
            outer.run("begin")
            time.sleep(0.02)
            inner.run("select 1")
            outer.run("commit")

    outer, inner = sessions(), sessions()
    with meanwhile(work):
        for _ in range(2):
            herd.switchover()


def test_a_transaction_that_becomes_slow_just_as_all_are_held_holds_up_nobody_else(herd, sessions):
    def is_prepared():
        return any(each["name"] == "member-1" and each["prepared"] for each in json.loads(herd.get("gateway", leader))["gateways"])

    def begins_unnoticed():
        """The gateway is stopped before it finds the transaction slow."""
        wait_for("the preparation", is_prepared)
        slow.run("begin")
        processes.send(gateway, signal.SIGSTOP)
        time.sleep(0.1)  # for a report that is on its way
        if is_prepared():
            return True
        processes.send(gateway, signal.SIGCONT)
        slow.run("commit")
        return False

    leader, gateway = herd.wait_for_voters(), herd.gateways()["member-1"]
    slow, quick, elsewhere = sessions(), sessions(), sessions("member-2")
    log = pathlib.Path(herd.directory, "log", f"{leader}.log")
    seen = len(log.read_text())
    elsewhere.run("begin")
    with concurrent.futures.ThreadPoolExecutor() as threads:
        switchover = threads.submit(herd.ctl, "switchover", "--force")
        try:
            wait_for("an unnoticed transaction", begins_unnoticed)
            elsewhere.run("commit")
            wait_for("the order to hold", lambda: "switchover-waits-for-poolers" in log.read_text()[seen:])
        finally:
            processes.send(gateway, signal.SIGCONT)
        for _ in range(10):
            assert quick.value("select inet_server_port()") == str(herd.port(leader, "port"))
            time.sleep(0.05)
        slow.run("commit")
        switchover.result()
    assert herd.leader() != leader and slow.value("select 1") == quick.value("select 1") == "1"


def test_a_dry_run_names_the_sessions_that_a_switchover_then_ends(herd, sessions):
    leader, sound = herd.wait_for_voters(), sessions()
    herd.sql("set role app; create unlogged table staging ()", database="app")
    herd.sql("create role expired login password 'secret'", "grant connect on database app to expired")
    reasons = {"select pg_advisory_lock(1)": "advisory lock", "create temp table notes ()": "temporary", "table staging": "unlogged"}
    with contextlib.ExitStack() as stack:
        ended = {stack.enter_context(herd.session("member-2", user="expired", application_name="caf\xe9")): "authentication failed"}
        herd.sql("alter role expired password 'other'")
        wait_for("the standbys", lambda: herd.sql("select bool_and(replay_lsn = pg_current_wal_lsn()) from pg_stat_replication") == "t")
        for statement, reason in reasons.items():
            ended[client := sessions()] = reason
            client.run(statement)
        said = herd.ctl("switchover", "--dry-run")
        assert "would move 1 of the gateways' sessions, and end 4" in said
        for client, reason in ended.items():
            [line] = [line for line in said.splitlines() if f" {client.value('select pg_backend_pid()')} |" in line]
            assert reason in line
        assert herd.leader() == leader and "forecast" not in herd.get("gateway")
        wait_for("no spare", lambda: not any(spares(herd, name) for name in herd.ports if name != leader))
        herd.switchover()
        assert sound.value("select 1") == "1"
        for client in ended:
            with pytest.raises((wire.ServerError, ConnectionError)):
                client.run("select")
    herd.sql("drop table staging", database="app")


def test_a_dry_run_waits_for_a_transaction_as_a_switchover_does(herd, sessions):
    herd.wait_for_voters()
    herd.configure(pgherd__gateway__drain="300ms")
    try:
        sessions().run("begin")
        wait_for("the new limit", lambda: "had a transaction open" in herd.ctl("switchover", "--dry-run"))
    finally:
        herd.configure(pgherd__gateway__drain="30s")
