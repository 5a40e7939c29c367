"""A standby's machine is dispensable, although clients use its gateway."""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from herdtest import libpq
from herdtest.machines import rendered_machines, settled_leader
from herdtest.waiting import wait_for


@pytest.fixture(scope="module")
def machines():
    with rendered_machines() as machines:
        yield machines


def connect(machine, port=7432, more=""):
    return machine.host.call(lambda: libpq.Connection(f"{machine.pooler_dsn()} port={port} {more}"))


def test_the_locks_of_a_lost_gateway_or_pooler_are_freed_whatever_their_sessions_were_doing(machines):
    leader = settled_leader(machines)
    lost = next(machine for machine in machines if machine is not leader)
    held = "select count(*) from pg_locks where locktype = 'advisory' and objid > 1 and granted"
    with contextlib.ExitStack() as ends, ThreadPoolExecutor() as threads:
        observer, idle, answered, running, pooled = (ends.enter_context(wait_for("a login", lambda place=place: connect(*place)))
                                                     for place in ([leader], [lost], [lost], [lost], [lost, 6432]))
        observer.value("select pg_advisory_lock(1), 1")
        idle.value("reset all; select pg_advisory_lock(2), 1")
        pooled.value("begin; select pg_advisory_xact_lock(3), 1")
        waits = [threads.submit(answered.value, "select pg_advisory_lock(4), pg_advisory_lock(1)"),
                 threads.submit(running.value, "select pg_advisory_lock(5), pg_sleep(60)")]
        wait_for("the locks", lambda: observer.value(held) == "4")
        lost.host.cut()
        try:
            observer.value("select pg_advisory_unlock(1)")
            wait_for("the lost sessions' end", lambda: observer.value(held) == "0", 20)
        finally:
            lost.host.heal()
        waits[0].exception(60)  # the kernel may still deliver the response before the end of the connection
        assert isinstance(waits[1].exception(60), libpq.Refused)


def test_a_session_that_moves_to_another_machine_gets_the_gateways_keepalives(machines):
    leader = settled_leader(machines)
    with wait_for("a login", lambda: connect(leader)) as client:
        leader.run("pgherd", "ctl", "-c", "/etc/pgherd/agent.yml", "switchover", "--force")
        assert client.value("show tcp_keepalives_idle") == "5"


def test_a_gateway_that_is_cut_off_sends_clients_on_and_recovers(machines):
    leader = settled_leader(machines)
    alone = next(machine for machine in machines if machine is not leader)
    wait_for("a login", lambda: connect(alone)).close()
    try:
        for other in set(machines) - {alone}:
            alone.host.cut_from(other.host)
        for patience in (15, 1):
            began = time.monotonic()
            with pytest.raises(libpq.Refused, match="this gateway cannot reach the primary"):
                connect(alone)
            assert time.monotonic() - began < patience
    finally:
        alone.host.heal()
    wait_for("a login", lambda: connect(alone), 20).close()
