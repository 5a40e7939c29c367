"""A primary whose disk is full, or hangs: writes may fail meanwhile, but nothing acknowledged is lost, and all is well in the end."""
import contextlib
import json
import os
import signal
import subprocess
import time

import pytest

from herdtest import paths, processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for


@pytest.fixture
def cluster(mount):
    cluster = Cluster(lease=SHORT_LEASE, dcs={"synchronous_mode": True})
    try:
        for member in cluster.members:
            mount(member)
        cluster.start()
        yield cluster
    finally:
        cluster.close()


def timeline(cluster):
    return max(status.get("timeline", 1) for status in cluster.statuses().values())


@pytest.mark.parametrize("mount", [lambda member: member.mount_disk("600m")], ids=["large"])
def test_a_primary_whose_disk_is_full_hands_over(cluster):
    old = cluster.wait_healthy()
    writer = cluster.writes()
    time.sleep(1)  # some writes before the fault
    old.fill_disk()
    new = cluster.wait_leader(other_than=old, deadline=60)
    time.sleep(2 * cluster.dcs["ttl"])  # longer than a lease: the lock is not passed around
    assert cluster.leader() is new and timeline(cluster) == 2
    old.free_disk()
    cluster.wait_healthy(90)
    assert cluster.leader() is new
    report = writer.finish()
    assert report["lost"] == 0
    assert report["acknowledged"] > 50


@pytest.mark.parametrize("mount", [lambda member: member.mount_disk("220m")], ids=["small"])
def test_without_room_anywhere_the_primary_stays_and_goes_on_with_the_room(cluster):
    leader = cluster.wait_healthy()
    writer = cluster.writes()
    time.sleep(1)  # some writes before the fault
    standbys = cluster.standbys()
    for member in standbys:
        member.fill_disk()
    wait_for("the standbys to notice it", lambda: all(member.status()["room"] < 32 << 20 for member in standbys), 30)
    leader.fill_disk()
    wait_for("the leader to ask for an operator", lambda: "almost full" in leader.status().get("needs_operator", ""), 30)
    told = subprocess.run(cluster.ctl("status", "--format", "json"), capture_output=True, text=True, timeout=60)
    why = [row["Text"] for row in json.loads(told.stdout) if (row["Member"], row.get("Duty")) == (leader.name, "agent")]
    assert told.returncode != 0 and "almost full" in why[0], told
    time.sleep(2 * cluster.dcs["ttl"])  # longer than a lease: no loop of promotions may have begun
    assert timeline(cluster) == 1
    for member in cluster.members:
        member.free_disk()
    cluster.wait_healthy(90)
    assert cluster.leader() is leader and timeline(cluster) == 1
    report = writer.finish()
    assert report["lost"] == 0
    assert report["acknowledged"] > 50


@pytest.mark.parametrize("mount", [lambda member: member.mount_image("400m")], ids=["image"])
def test_a_primary_whose_disk_hangs_is_replaced(cluster):
    old = cluster.wait_healthy()
    writer = cluster.writes()
    time.sleep(1)  # some writes before the fault
    old.hang_disk()

    # Ten seconds of silence, two for the end of processes that do not end, and a lease.
    new = wait_for("another leader", lambda: (leader := cluster.leader()) and leader is not old and leader, 60)
    assert old.status()["role"] != "primary"
    old.wake_disk()
    cluster.wait_healthy(60)
    assert cluster.leader() is new
    report = writer.finish()
    assert report["lost"] == 0
    assert report["acknowledged"] > 50


def test_the_only_member_gets_the_reserve_in_two_parts_when_its_disk_is_full():
    cluster = Cluster(lease=SHORT_LEASE, names=("a",), store="sqlite", dcs={"pgherd": {"disk": {"reserve": "64MB"}}})
    steward = None
    try:
        member = cluster.members[0]
        member.mount_disk("400m")
        cluster.start()
        with open(os.path.join(member.directory, "steward.log"), "wb") as log:
            steward = subprocess.Popen(member.host.command([paths.PGHERD, "steward", member.config_file]), stdout=log, stderr=log)
        reserve = os.path.join(member.disk, "steward", "disk.reserve")

        def state():
            return json.loads(member.request("GET", "/steward")[1])["disk"]["state"]

        def writes():
            return member.sql("create table if not exists filled (); create table room as select generate_series(1, 100000); drop table room; select 1")
        wait_for("a reserve", lambda: os.path.getsize(reserve) == 64 << 20 and state() == "well")

        member.fill_disk()
        wait_for("a part of the reserve to be released", lambda: os.path.getsize(reserve) == 48 << 20)
        wait_for("PostgreSQL to write again", writes)
        wait_for("the steward to say that something is wrong", lambda: state() == "failing")

        # Not a byte is left, and PostgreSQL needs some to start.
        with open(os.path.join(member.disk, "filler"), "ab", buffering=0) as filler, contextlib.suppress(OSError):
            while filler.write(b"\0" * 4096):
                pass
        with open(os.path.join(member.data_dir, "postmaster.pid")) as lock:
            os.kill(int(lock.readline()), signal.SIGQUIT)
        wait_for("the rest of the reserve to be released", lambda: not os.path.exists(reserve))
        wait_for("PostgreSQL to write after its restart", writes, 60)

        member.free_disk()
        wait_for("a new reserve", lambda: os.path.getsize(reserve) == 64 << 20 and state() == "well")

        subprocess.run(["mount", "-o", f"remount,nr_inodes={(volume := os.statvfs(member.disk)).f_files - volume.f_ffree + 8}", member.disk], check=True)
        wait_for("the lack of inodes to be reported", lambda: "out of inodes" in str(member.request("GET", "/steward")[1]))
    finally:
        if steward:
            processes.end(steward)
        cluster.close()
