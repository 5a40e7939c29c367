"""The pooler tells a host that is lost from a peer that only pauses, on machines as `pgherd render` sets them up."""
import contextlib
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from herdtest import libpq, paths, programs, soaks
from herdtest.machines import rendered_machines, settled_leader
from herdtest.waiting import wait_for

ROWS = 50000
EXPORT = f"copy (select repeat('x', 1000) from generate_series(1, {ROWS})) to stdout"


@pytest.fixture(scope="module", params=soaks.versions("newest"))
def machines(request):
    with programs.using(pgbouncer=request.param), rendered_machines() as machines:
        yield machines


def connect(client, pooler, port=6432):
    return wait_for("a login", lambda: client.host.call(lambda: libpq.Connection(f"{pooler.pooler_dsn()} port={port}")))


def test_errors_at_the_pooler_of_another_member_are_found_in_the_supervisors_log(machines):
    leader = settled_leader(machines)
    other = next(machine for machine in machines if machine is not leader)

    def status_after_an_error():
        """The steward checks a sample of an application's errors, and none from before it has started."""
        with connect(other, other) as client, pytest.raises(libpq.Refused):
            client.value("deallocate pdo_stmt_1")
        return " ".join(leader.run("sh", "-c", "pgherd ctl -c /etc/pgherd/agent.yml status || true").split())

    wait_for("the warning", lambda: "DEALLOCATE fails" in status_after_an_error())


def test_sessions_with_a_lost_client_or_standby_are_closed_and_a_paused_reader_is_not(machines):
    leader = settled_leader(machines)

    def reader_on_a_standby():
        reader = ends.enter_context(connect(leader, leader, 6433))
        address = reader.value("begin; select host(inet_server_addr())")
        return address != leader.host.address and (reader, next(each for each in machines if each.host.address == address))

    with contextlib.ExitStack() as ends, ThreadPoolExecutor() as threads:
        reader, lost = wait_for("a standby", reader_on_a_standby)
        survivor = next(machine for machine in machines if machine not in (leader, lost))
        export = subprocess.Popen(survivor.host.command([paths.psql(), "-Xc", EXPORT, survivor.pooler_dsn()]),
                                  stdout=subprocess.PIPE)
        ends.callback(export.kill)
        export.stdout.readline()
        holder, observer = ends.enter_context(connect(lost, leader)), ends.enter_context(connect(leader, leader))
        observer.value("begin; select pg_advisory_xact_lock(2), 1")
        # Its response is sent after its host is lost, so keepalives do not help.
        blocked = threads.submit(holder.value, "begin; select pg_advisory_xact_lock(1), pg_advisory_xact_lock(2)")
        wait_for("the wait", lambda: observer.value("select count(*) from pg_locks where locktype = 'advisory' and not granted") == "1")
        lost.host.cut()
        try:
            observer.value("commit; select 1")
            assert isinstance(threads.submit(reader.value, "select 1").exception(20), libpq.Refused)
            wait_for("the lost client's lock", lambda: observer.value("select pg_try_advisory_xact_lock(1)") == "t", 10)
        finally:
            lost.host.heal()
        blocked.exception(60)  # the kernel may still deliver the response before the end of the connection
        with pytest.raises(libpq.Refused):
            holder.value("select 1")
        assert export.stdout.read().count(b"\n") == ROWS - 1
