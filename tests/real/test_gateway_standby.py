"""The gateway's port for the primary in a standby cluster, where it leads to the standby leader."""
import contextlib

import pytest

from herdtest import sites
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
        with pytest.raises(Refused, match="terminating connection"):
            pinned.value("select 1")


def test_a_session_that_could_write_ends_with_a_demotion(herd):
    herd.ctl("promote-cluster", "--force")
    with session(herd) as client:
        demote(herd)
        with pytest.raises(Refused, match="no longer accepts writes"):
            client.value("select 1")
