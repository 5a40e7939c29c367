"""The gateway as a service of each member: the steward runs it, leaves it alone, and notices when it does not work."""
import contextlib
import json
import os
import pathlib
import shlex
import signal
import socket

import pytest

from herdtest import processes
from herdtest.libpq import Connection
from herdtest.local import LocalHerd, kill, pgherd
from herdtest.waiting import wait_for


def gateway_of(herd, member):
    return herd.duty("gateway", member)


def wait_checked(herd, login="pgherd_pooler_1"):
    for member in herd.ports:
        wait_for(f"a login through the gateway of {member}", lambda member=member: gateway_of(herd, member).get("login") == login, 60)


@pytest.fixture(scope="module")
def herd():
    with contextlib.closing(LocalHerd()) as herd:
        herd.start("--members", "2")
        yield herd


@pytest.mark.journey
def test_the_first_connections_that_up_prints_go_through_the_gateway_and_work_at_once(herd):
    for target in shlex.split(herd.hint("connect"))[1], herd.hint("uri"):
        assert str(herd.ports["member-1"]["gateway_port"]) in target
        assert herd.psql(target, "select pg_is_in_recovery()") == "f"
    assert "tcp_user_timeout" not in herd.said


def test_the_gateway_and_its_secrets_belong_to_postgresqls_user(herd):
    owner = os.stat(os.path.join(herd.directory, "member-1", "data")).st_uid
    assert os.stat(f"/proc/{herd.gateways()['member-1']}").st_uid == owner != 0
    files = [file.stat() for file in pathlib.Path(herd.directory, "member-1", "steward").glob("gateway*")]
    assert {(file.st_uid, file.st_mode & 0o777) for file in files} == {(owner, 0o600)}


def test_a_session_outlives_the_steward_and_changes_of_tls_and_of_the_login(herd):
    before, leader = herd.gateways(), herd.wait_healthy()
    with Connection(herd.dsn("gateway_port", ["member-1"])) as session:
        backend = session.value("select pg_backend_pid()")
        # A login whose password was changed by SQL is replaced by another one.
        herd.ctl("psql", "-c", "alter role pgherd_pooler_1 password 'other'")
        kill(herd.stewards())
        wait_checked(herd, "pgherd_pooler_2")
        assert herd.duty("pooler_login", leader)["login"] == "pgherd_pooler_2"
        herd.configure(pgherd__tls__required=True, pgherd__gateway__drain="1min")
        assert session.value("select pg_backend_pid()") == backend
    herd.configure(pgherd__tls__required=False, pgherd__gateway__drain="3s")
    assert herd.gateways() == before
    assert not os.path.exists(os.path.join(herd.directory, "member-1", "steward", "gateway-pgherd_pooler_1.password"))


def test_a_switchover_is_no_failure_and_a_killed_gateway_comes_back(herd):
    old, log = herd.wait_healthy(), pathlib.Path(herd.directory, "log", "member-1-steward.log")
    seen = len(log.read_text())
    herd.ctl("switchover", "--force")
    wait_for("a login on the new primary", lambda: (duty := gateway_of(herd, "member-1")).get("login") and old not in duty["text"])
    assert not [line for line in log.read_text()[seen:].splitlines() if " gateway: " in line and "cannot" in line]
    kill([herd.gateways()["member-1"]])
    wait_for("a new gateway", lambda: herd.psql(herd.dsn("gateway_port", ["member-1"]), "select 1") == "1", 10)


def test_a_port_that_another_program_has_taken_fails_the_status(herd):
    herd.configure(pgherd__gateway__enabled=False)
    wait_for("the gateways to stop", lambda: not herd.gateways())
    with socket.create_server(("127.0.0.1", herd.ports["member-2"]["gateway_port"])):
        herd.configure(pgherd__gateway__enabled=True)
        wait_for("the failure", lambda: gateway_of(herd, "member-2")["state"] == "failing", 60)
        assert "ctl logs -s gateway" in pgherd("ctl", "--dir", herd.directory, "status", check=False).stdout
        assert "in use" in herd.ctl("logs", "member-2", "-s", "gateway")
    wait_for("its end", lambda: all(gateway_of(herd, member).get("login") for member in herd.ports), 60)


@pytest.mark.long
def test_a_gateway_that_hangs_fails_the_status_within_a_minute(herd):
    gateway = herd.gateways()["member-1"]
    processes.send(gateway, signal.SIGSTOP)
    try:
        wait_for("the failure", lambda: gateway_of(herd, "member-1")["state"] == "failing", 60)
    finally:
        processes.send(gateway, signal.SIGCONT)
    wait_for("its end", lambda: gateway_of(herd, "member-1").get("login"), 30)


def test_a_directory_from_before_the_gateway_keeps_its_ports_and_gets_no_gateway_unasked(herd):
    herd.configure(pgherd__gateway=None)
    herd.run("down", "--dir", herd.directory)
    marker = pathlib.Path(herd.directory, "cluster.json")
    old = json.loads(marker.read_text())
    for member in old["members"]:
        del member["gateway_port"]
    marker.write_text(json.dumps(old))
    spec = pathlib.Path(herd.parent, "cluster.yml")
    spec.write_text("members: 2\n")
    herd.start(str(spec))
    assert all(member.items() < herd.ports[member["name"]].items() for member in old["members"])
    assert "target_session_attrs" in herd.hint("connect") and "gateway" not in herd.ctl("show-config")
    assert not herd.gateways()
