"""The port for writers of PgBouncer, in a standby cluster and at a replica site."""
import contextlib

import pytest

from herdtest import sites
from herdtest.libpq import Connection
from herdtest.local import kill
from herdtest.waiting import wait_for

ASKED = "select pg_is_in_recovery(), inet_server_port()"


def pooled(herd, member, more=""):
    return herd.psql(herd.dsn("pooler_port", [member], f"connect_timeout=3 {more}"), ASKED)


def wait_for_route(herd, leader, in_recovery, more):
    wanted = f"{in_recovery}|{herd.ports[leader]['port']}"
    for member in herd.ports:
        wait_for(f"the pooler of {member} to route to {leader}", lambda member=member: pooled(herd, member, more) == wanted)


def test_it_routes_to_the_standby_leader_and_tells_drivers_the_truth():
    with contextlib.closing(sites.LocalSite()) as herd:
        herd.begin(members=2, pooler=True, gateway=False)
        wait_for_route(herd, herd.leader(), "f", "target_session_attrs=read-write")

        herd.configure(standby_cluster={"restore_command": "false"})
        leader = wait_for("a standby leader", lambda: {row["Role"]: name for name, row in herd.members().items()}["Standby Leader"])
        wait_for_route(herd, leader, "t", "target_session_attrs=standby")
        with pytest.raises(ValueError, match="read-only"):
            pooled(herd, leader, "target_session_attrs=read-write")

        (other,) = set(herd.ports) - {leader}
        herd.wait_healthy()
        kill(herd.stewards())
        herd.ctl("switchover", "--force", "--candidate", other)
        wait_for_route(herd, other, "t", "target_session_attrs=standby")

        herd.wait_healthy()
        with Connection(herd.dsn("pooler_port", [leader])) as client:
            client.command("begin")
            herd.ctl("switchover", "--force", "--candidate", leader)
            wait_for_route(herd, leader, "t", "target_session_attrs=standby")
            assert client.value("select inet_server_port() from pg_sleep(2)") == str(herd.ports[other]["port"])
            client.command("commit")
            assert client.value("select inet_server_port()") == str(herd.ports[leader]["port"])

        herd.configure(standby_cluster=None)
        wait_for_route(herd, leader, "f", "target_session_attrs=read-write")


def test_a_promotion_after_a_demotion_keeps_the_leader_and_its_sessions():
    with contextlib.closing(sites.LocalSite()) as herd:
        herd.begin(members=3, synchronous="quorum", pooler={"mode": "session"}, gateway=False)
        leader = herd.leader()
        herd.configure(standby_cluster={"restore_command": "false"})
        wait_for_route(herd, leader, "t", "target_session_attrs=standby")
        with Connection(herd.dsn("pooler_port", [leader])) as client:
            backend = client.value("select pg_backend_pid()")
            herd.ctl("promote-cluster", "--force")
            wait_for_route(herd, leader, "f", "target_session_attrs=read-write")
            assert client.value("select pg_backend_pid()") == backend


def test_it_stays_closed_if_the_source_has_no_login_for_it():
    with contextlib.closing(sites.LocalSite()) as herd:
        herd.begin(gateway=False)
        herd.configure(standby_cluster={"restore_command": "false"})
        wait_for("a standby leader", lambda: herd.members()["member-1"]["Role"] == "Standby Leader")
        herd.configure(pgherd__pooler__enabled=True)
        herd.wait_report("pooler", "password authentication failed")
        assert herd.duty("pooler")["state"] == "well"
        with pytest.raises(ValueError, match="Connection refused"):
            pooled(herd, "member-1")


def test_it_is_closed_at_a_replica_site():
    with sites.local_pair(pooler=True, gateway=False) as (_, lyon):
        lyon.wait_report("pooler", "off")
        with pytest.raises(ValueError, match="Connection refused"):
            pooled(lyon, "member-1")
