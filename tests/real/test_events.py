"""GET /events: what happens is heard at once, and nothing of it is missed by who comes back."""
import base64
import concurrent.futures
import contextlib
import http.client
import json
import time

import pytest

from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.member import PASSWORDS
from herdtest.terminal import Terminal


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite")
    try:
        yield cluster.start()
    finally:
        cluster.close()


@contextlib.contextmanager
def events_of(member, last_id=None):
    """The events of a member, one after the other: (id, type, data)."""
    connection = http.client.HTTPConnection(member.host.address, member.rest_port, timeout=30)
    connection.request("GET", "/events", headers={"Last-Event-ID": last_id} if last_id else {})
    answer = connection.getresponse()
    assert (answer.status, answer.getheader("Content-Type")) == (200, "text/event-stream")

    def read():
        event = {}
        for line in answer:
            field, _, value = line.decode().rstrip("\n").partition(": ")
            if field:
                event[field] = value
            elif "data" in event:
                yield event["id"], event["event"], json.loads(event["data"])
                event = {}
            else:
                event = {}
    try:
        yield read()
    finally:
        connection.close()


def hand_over(cluster):
    old, new = cluster.wait_healthy(), cluster.standbys()[0]
    status, text = old.request("POST", "/switchover", {"leader": old.name, "candidate": new.name})
    assert status == 200, text
    return old.name, new.name


def until_leader(events, name):
    """All that comes until `name` leads and runs; with the id of the last one."""
    heard, leads = [], False
    for last_id, kind, data in events:
        heard.append((kind, data))
        leads = leads or (kind == "leader" and data["leader"] == name)
        member = data.get("member")
        if leads and kind == "member" and (member["name"], member["role"], member["state"]) == (name, "leader", "running"):
            return heard, last_id


def test_a_switchover_is_followed_and_one_that_was_missed_is_told_later(cluster):
    watcher = cluster.standbys()[-1]
    with events_of(watcher) as events:
        _, kind, data = next(events)
        assert kind == "cluster" and data["cluster"]["leader"] == cluster.leader().name
        assert {member["name"] for member in data["cluster"]["members"]} == {"a", "b", "c"}
        old, new = hand_over(cluster)
        heard, last_id = until_leader(events, new)
        assert "cluster" not in [kind for kind, _ in heard]
        announced = [(kind, data[kind]) for kind, data in heard if kind in ("handing_over", "leader")]
        # What is over before the watcher looks again is not told.
        assert ("handing_over", old) not in announced[announced.index(("leader", new)):], "it is told before anything stops"
    _, new = hand_over(cluster)
    with events_of(watcher, last_id) as events:
        heard, _ = until_leader(events, new)
        assert "cluster" not in [kind for kind, _ in heard], "it goes on where it was"
    with events_of(next(member for member in cluster.members if member is not watcher), last_id) as events:
        assert next(events)[1] == "cluster", "another agent counts by itself"


@pytest.fixture
def with_poolers():
    """A cluster whose members say that they have poolers, which the test itself plays."""
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite", dcs={"pgherd": {"pooler": {"enabled": True, "drain": "2s"}}})
    try:
        for member in cluster.members:
            with open(member.config_file) as file:
                config = json.load(file)
            config["postgresql"]["proxy_address"] = f"127.0.0.1:{member.port + 1}"
            member.write_configuration(config)
        yield cluster.start()
    finally:
        cluster.close()


def test_a_switchover_waits_until_all_poolers_hold_their_clients(with_poolers):
    cluster = with_poolers
    old = cluster.wait_healthy()
    silent = 0
    for poolers in (["a", "b", "c"], ["a", "b"]):
        with events_of(cluster.standbys()[0]) as events, concurrent.futures.ThreadPoolExecutor() as background:
            begin = time.monotonic()
            done = background.submit(old.request, "POST", "/switchover", {"leader": old.name})
            next(data for _, kind, data in events if kind == "handing_over" and data[kind] == old.name)
            assert cluster.leader() is old, "it leads until the poolers are ready"
            for pooler in poolers:
                assert old.request("POST", "/switchover/ready", {"pooler": pooler})[0] == 200
            assert done.result()[0] == 200
            next(data for _, kind, data in events if kind == "handing_over" and data[kind] is None)
            silent = time.monotonic() - begin
        old = cluster.wait_healthy()
    assert silent >= 3, "a pooler that says nothing gets its time, and a second more"


def test_a_restart_of_the_primary_is_announced(with_poolers):
    leader = with_poolers.wait_healthy()
    with events_of(with_poolers.standbys()[0]) as events, concurrent.futures.ThreadPoolExecutor() as background:
        done = background.submit(leader.request, "POST", "/restart", {})
        next(data for _, kind, data in events if kind == "handing_over" and data[kind] == leader.name)
        for pooler in "abc":
            leader.request("POST", "/switchover/ready", {"pooler": pooler})
        assert done.result()[0] == 200
        next(data for _, kind, data in events if kind == "handing_over" and data[kind] is None)
    begin = time.monotonic()
    assert leader.request("POST", "/restart", {})[0] == 200
    assert time.monotonic() - begin >= 3, "what the poolers said about one stop does not count for the next"
    assert with_poolers.wait_healthy() is leader


def test_a_list_on_a_screen_follows_at_once_also_when_its_member_is_gone(cluster):
    cluster.wait_healthy()
    with Terminal(*cluster.ctl("list", "--watch", "3600")[1:], columns=200) as terminal:
        def wait_for_leader(name):
            def leads(seen):
                picture = seen.rpartition("\033[2J")[2]
                return any(f"| {name} " in line and "Leader" in line and "running" in line for line in picture.splitlines())
            terminal.wait_until(f"the leader {name}", leads, 30)

        wait_for_leader(cluster.leader().name)
        wait_for_leader(hand_over(cluster)[1])
        gone = cluster.members[0]
        gone.kill_all()
        wait_for_leader(cluster.wait_leader(other_than=gone).name)
        gone.start()
        wait_for_leader(hand_over(cluster)[1])


def test_strangers_do_not_see_the_hashes_of_passwords(cluster):
    leader = cluster.wait_healthy()
    stored = leader.sql("select rolpassword from pg_authid where rolname = 'replicator'")
    assert leader.request("PATCH", "/config", {"pgherd": {"users": {"app": {"password": stored}}}})[0] == 200

    def read(path, headers):
        with contextlib.closing(http.client.HTTPConnection(leader.host.address, leader.rest_port, timeout=30)) as connection:
            connection.request("GET", path, headers=headers)
            return next(line.decode() for line in connection.getresponse() if b'"users"' in line)
    stranger = {"X-Forwarded-For": "192.0.2.1"}
    login = {"Authorization": "Basic " + base64.b64encode(f"rest:{PASSWORDS['rest']}".encode()).decode()}
    for path in ("/events", "/config"):
        for origin in ({}, stranger):
            assert stored in read(path, {**origin, **login})
            assert stored[-20:] not in read(path, origin)
    with contextlib.closing(http.client.HTTPConnection(leader.host.address, leader.rest_port, timeout=30)) as connection:
        connection.request("GET", "/events?hashes=required")
        assert connection.getresponse().status == 403

    edited = json.loads(read("/config", {})) | {"maximum_lag_on_failover": 4711}
    assert leader.request("POST", "/config/check", edited)[0] == 200
    status, written = leader.request("PUT", "/config", edited)
    assert (status, json.loads(written)["pgherd"]["users"]["app"]["password"]) == (200, stored)
