"""What can happen to a member of a cluster. Each fault strikes when its context is entered, and ends when that is left."""
import contextlib
import http.client
import signal
import threading

from . import processes
from .waiting import wait_for


@contextlib.contextmanager
def postmaster_killed(cluster, member):
    processes.send(member.postmaster, signal.SIGKILL)
    yield


@contextlib.contextmanager
def backend_killed(cluster, member):
    """As by the OOM killer. The postmaster then ends all other sessions."""
    with contextlib.suppress(ValueError):  # the session cannot answer
        member.sql("copy (select) to program 'kill -9 $PPID'")
    yield


@contextlib.contextmanager
def brain_killed(cluster, member):
    processes.send(member.brain, signal.SIGKILL)
    yield


@contextlib.contextmanager
def everything_killed(cluster, member):
    member.kill_all()
    yield
    member.start()


@contextlib.contextmanager
def stopped(pids):
    for pid in pids:
        processes.send(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            processes.send(pid, signal.SIGCONT)


def brain_stopped(cluster, member):
    return stopped([member.brain])


def member_stopped(cluster, member):
    return stopped([member.process.pid, *member.family()])


@contextlib.contextmanager
def network(member, cut):
    cut(member.host)
    try:
        yield
    finally:
        member.host.heal()


@contextlib.contextmanager
def host_lost(cluster, member):
    """Nothing answers any more, and nothing says so."""
    with cut_off(cluster, member), everything_killed(cluster, member):
        yield


def cut_off(cluster, member):
    return network(member, lambda host: host.cut())


def hears_nobody(cluster, member):
    return network(member, lambda host: host.cut_one_way("in"))


def heard_by_nobody(cluster, member):
    return network(member, lambda host: host.cut_one_way("out"))


def link_broken(cluster, member):
    other = cluster.members[cluster.members.index(member) - 1]
    return network(member, lambda host: host.cut_from(other.host))


@contextlib.contextmanager
def store_stopped(cluster, member):
    cluster.etcd.freeze()
    try:
        yield
    finally:
        cluster.etcd.thaw()


def ask_for_switchover(member, leader):
    with contextlib.suppress(OSError, http.client.HTTPException):
        member.request("POST", "/switchover", {"leader": leader.name}, 20)


@contextlib.contextmanager
def switchover(cluster, member):
    if leader := cluster.leader():
        ask_for_switchover(member, leader)
    yield


@contextlib.contextmanager
def switchover_begun(cluster, leader):
    """It is entered when another member has the lock. The answer to the request comes only after the promotion."""
    asking = threading.Thread(target=ask_for_switchover, args=[leader, leader])
    asking.start()
    try:
        others = [member for member in cluster.members if member is not leader]
        wait_for("the lock to change hands", lambda: not asking.is_alive() or any(member.request("GET", "/leader")[0] == 200 for member in others),
                 30, every=0.002)
        yield
    finally:
        asking.join()


FAULTS = [postmaster_killed, brain_killed, everything_killed, brain_stopped, member_stopped, host_lost, cut_off, hears_nobody, heard_by_nobody,
          link_broken, store_stopped, switchover]
