"""`pgherd ctl why` after faults that the test itself has made, so that it knows the true cause of each."""
import base64
import json
import signal
import subprocess
import urllib.request

import pytest

from herdtest import processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for

PATIENCE = 30  # for a lease that runs out, or a primary that is given up


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(lease=SHORT_LEASE)
    try:
        for member in cluster.members:
            member.mount_disk("600m")
        yield cluster.start()
    finally:
        cluster.close()


def why(cluster, *words):
    done = subprocess.run(cluster.ctl("why", "--format", "json", *words), capture_output=True, text=True, timeout=30)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)["changes"]


def another_leads(cluster, old):
    return cluster.wait_leader(other_than=old, deadline=PATIENCE)


def switchover(cluster, leader):
    assert leader.request("POST", "/switchover", {"leader": leader.name})[0] == 200


def restart(cluster, leader):
    # A new primary that still writes its first checkpoint refuses.
    wait_for("a restart", lambda: leader.request("POST", "/restart", {})[0] == 200, 60, every=0.5)


def crash(cluster, leader):
    old = leader.postmaster
    processes.send(old, signal.SIGKILL)
    wait_for("PostgreSQL to be started again", lambda: leader.postmaster != old, 10)


def crash_session(cluster, leader):
    session = next(pid for pid in processes.descendants(leader.postmaster) if "checkpointer" in " ".join(processes.command_line(pid)))
    processes.send(session, signal.SIGKILL)


def end_agent(cluster, leader):
    processes.end(leader.process)
    another_leads(cluster, leader)
    leader.start()


def kill_all(cluster, leader):
    last = why(cluster)[-1]["time"]
    leader.kill_all()
    new = another_leads(cluster, leader)
    wait_for("a cause while nobody can know whether it is dead or cut off",
             lambda: why(cluster)[-1]["time"] > last and why(cluster)[-1]["cause"] == "gone", 10)
    leader.start()
    cluster.wait_healthy()
    assert cluster.leader() is new


def stop_agent(cluster, leader):
    brain = leader.brain
    processes.send(brain, signal.SIGSTOP)
    try:
        another_leads(cluster, leader)
    finally:
        processes.send(brain, signal.SIGCONT)


def cut(cluster, leader):
    leader.host.cut()
    try:
        another_leads(cluster, leader)
    finally:
        leader.host.heal()


def delete_lock(cluster, leader):
    key = base64.b64encode(b"/service/test/leader").decode()

    def ask():
        request = urllib.request.Request(f"http://{cluster.etcd.endpoint}/v3/kv/deleterange", json.dumps({"key": key}).encode())
        with urllib.request.urlopen(request, timeout=5) as answer:
            assert json.load(answer)["deleted"] == "1"
    cluster.client.call(ask)


def hang_postgres(cluster, leader):
    family = [leader.postmaster, *processes.descendants(leader.postmaster)]
    for process in family:
        processes.send(process, signal.SIGSTOP)
    another_leads(cluster, leader)


def freeze_store(cluster, leader):
    cluster.etcd.freeze()
    try:
        wait_for("the primary to stop", lambda: leader.sql("select pg_is_in_recovery()") == "t", PATIENCE)
    finally:
        cluster.etcd.thaw()


def fill_disk(cluster, leader):
    leader.fill_disk()
    another_leads(cluster, leader)
    leader.free_disk()


FAULTS = [(switchover, "switchover"), (restart, "restart"), (crash, "postgres-crashed"), (crash_session, "session-crashed"), (end_agent, "agent-stopped"), (kill_all, "killed"),
          (stop_agent, "agent-hung"), (cut, "cut-off"), (delete_lock, "lock-taken-away"), (hang_postgres, "postgres-hangs"),
          (freeze_store, "store-away"), (fill_disk, "disk-full")]


@pytest.mark.parametrize(("fault", "cause"), FAULTS, ids=[cause for _, cause in FAULTS])
def test_the_true_cause_is_named(cluster, fault, cause):
    old = cluster.wait_healthy()
    before = len(why(cluster, "--since", "1h"))
    fault(cluster, old)
    # A member answers as the primary a moment before its promotion has ended.
    wait_for("the change to be told", lambda: len(why(cluster, "--since", "1h")) > before, 30)
    new = cluster.wait_healthy()
    changes = why(cluster, "--since", "1h")
    told = json.dumps(changes[before:], indent=1)
    assert len(changes) == before + 1, told
    assert (changes[-1]["cause"], changes[-1]["from"], changes[-1]["to"]) == (cause, old.name, new.name), told
    assert old.name in changes[-1]["text"] or cause == "store-away"
    # Poolers and Services learn a moment later who takes writes.
    phases = sum(phase["seconds"] for phase in changes[-1]["phases"] if phase["name"] != "route")
    assert abs(phases - changes[-1]["seconds_without_primary"]) < 0.01 and phases < PATIENCE


def test_people_can_read_it(cluster):
    done = subprocess.run(cluster.ctl("why"), capture_output=True, text=True, timeout=30)
    print(done.stdout)
    assert done.returncode == 0 and "took over from" in done.stdout
