"""The gateway's port for the primary in a standby cluster, where it leads to the standby leader."""
import contextlib
import functools
import re
import signal
import subprocess
import threading
import time

import pytest

from herdtest import processes, sites
from herdtest.libpq import Connection, Refused
from herdtest.waiting import wait_for


@pytest.fixture(scope="module")
def cluster():
    with contextlib.closing(sites.LocalSite()) as herd:
        yield herd.begin(members=2, gateway=True)


def demote(herd):
    herd.ctl("demote-cluster", "--force", "--restore-command", "false")
    herd.wait_healthy()


@pytest.fixture
def herd(cluster):
    if cluster.sql("select pg_is_in_recovery()") == "f":
        demote(cluster)
    cluster.wait_healthy()
    return cluster


def session(herd):
    client = Connection(herd.dsn("gateway_port"))
    client.command("set app.tenant = 'a'")
    return client


def server_of(herd, client):
    assert client.value("show app.tenant") == "a"
    return {str(ports["port"]): name for name, ports in herd.ports.items()}[client.value("select inet_server_port()")]


def test_sessions_outlive_a_restart_of_the_standby_leader(herd):
    with session(herd) as client:
        for _ in range(2):  # The second restart finds a session that has moved before.
            herd.ctl("restart", "shop", herd.leader(), "--force")
            assert server_of(herd, client) == herd.leader()


def test_sessions_finish_their_transactions_and_follow_a_switchover(herd):
    former = herd.leader()
    with session(herd) as idle, session(herd) as busy, session(herd) as pinned:
        busy.command("begin")
        pinned.value("select pg_advisory_lock(1)")
        herd.ctl("switchover", "--force")
        leader = herd.wait_healthy()
        assert leader != former
        wait_for("the idle session to move", lambda: server_of(herd, idle) == leader)
        assert server_of(herd, busy) == server_of(herd, pinned) == former
        busy.command("commit")
        wait_for("the other session to move", lambda: server_of(herd, busy) == leader)

        herd.ctl("promote-cluster", "--force")
        idle.command("create table written ()")
        with pytest.raises(Refused, match="advisory lock"):
            pinned.value("select 1")


def seconds_to_keepalive(port):
    """Raises ValueError while data awaits its acknowledgment, because ss then shows the retransmission timer instead."""
    socket = subprocess.check_output(["ss", "-Htno", f"sport = :{port}"], text=True)
    ((minutes, seconds),) = re.findall(r"keepalive,(?:(\d+)min)?(?:(\d+)sec)?", socket)
    return 60 * int(minutes or 0) + int(seconds or 0)


def test_short_tcp_timeouts_apply_only_on_a_former_leader(herd):
    with session(herd) as pinned:
        pinned.value("select pg_advisory_lock(1)")
        port = pinned.value("select inet_client_port()")  # of the gateway's connection to the server
        herd.ctl("switchover", "--force")
        wait_for("short timeouts", lambda: seconds_to_keepalive(port) <= 1, 10)
        herd.wait_healthy()
        herd.ctl("switchover", "--force")
        wait_for("the usual timeouts", lambda: seconds_to_keepalive(port) > 10, 10)


def test_a_transaction_on_a_former_leader_outlives_a_backend_that_does_not_read(herd):
    with session(herd) as client:
        client.command("begin")
        backend = int(client.value("select pg_backend_pid()"))
        herd.ctl("switchover", "--force")
        herd.wait_healthy()
        processes.send(backend, signal.SIGSTOP)
        threading.Timer(8, processes.send, (backend, signal.SIGCONT)).start()  # A reader's connection would be closed after 5 s.
        assert client.value(f"select length('{'x' * 10_000_000}')") == "10000000"


def test_gateways_follow_the_failover_from_a_frozen_standby_leader(herd):
    frozen = herd.leader()
    (other,) = set(herd.ports) - {frozen}
    time.sleep(2)  # A gateway chooses its agent after a second without news.
    family = herd.agent_processes(frozen)
    try:
        for pid in family:
            herd.freeze(pid)
        for member in herd.ports:
            dsn = herd.dsn("gateway_port", [member], "connect_timeout=2")
            wait_for(f"the gateway of {member} to follow",
                     lambda dsn=dsn: herd.psql(dsn, "select inet_server_port()") == str(herd.ports[other]["port"]), 30)
    finally:
        for pid in family:
            processes.send(pid, signal.SIGCONT)


def test_a_session_that_could_write_ends_with_a_demotion(herd):
    herd.ctl("promote-cluster", "--force")
    with session(herd) as client:
        demote(herd)
        with pytest.raises(Refused, match="no longer accepts writes"):
            client.value("select 1")


@contextlib.contextmanager
def switchover_to_a_member_that_is_behind(**gateway):
    """Yields the replica site, its new leader, a session that is ahead of that leader, and a function that resumes the leader's replay."""
    with sites.local_pair(members=2, gateway=gateway) as (paris, lyon), wait_for("the gateway", lambda: session(lyon)) as client:
        (other,) = set(lyon.ports) - {lyon.wait_healthy()}
        replay = int(lyon.psql(lyon.dsn(members=[other]), "select pid from pg_stat_activity where backend_type = 'startup'"))
        resume = functools.partial(processes.send, replay, signal.SIGCONT)
        processes.send(replay, signal.SIGSTOP)
        try:
            paris.sql("create table seen ()")
            wait_for("the table", lambda: client.value("select count(*) from seen") == "0")
            lyon.ctl("switchover", "--force", "--candidate", other)
            time.sleep(1)  # The session's first attempts to move fail meanwhile.
            assert lyon.sql("select to_regclass('seen') is null") == "t"
            yield lyon, other, client, resume
        finally:
            resume()


def test_a_session_waits_for_a_new_leader_that_is_behind():
    with switchover_to_a_member_that_is_behind(drain="20s") as (lyon, leader, client, catch_up):
        catch_up()
        wait_for("the session to move", lambda: server_of(lyon, client) == leader, 10)
        assert client.value("select count(*) from seen") == "0"


def test_a_session_that_has_waited_for_as_long_as_hold_stays_on_the_former_leader():
    with switchover_to_a_member_that_is_behind(drain="20s", hold="1s") as (lyon, leader, client, _):
        assert client.value("select count(*) from seen") == "0"
        assert server_of(lyon, client) != leader
